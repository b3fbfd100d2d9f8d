import process from 'node:process';

type Emit = (this: unknown, ...args: unknown[]) => unknown;

/**
 * Calls `run` when the program has finished with the event 'exit', during which it may still use its database. A
 * listener of ours would run before those that are added later. And packages such as signal-exit replace `process.emit`
 * to run their handlers after all listeners, so each replacement is wrapped too, and only the outermost call counts.
 */
export function afterExit(run: () => void): void {
  const wrappers = new WeakSet<Emit>();
  let depth = 0;
  const wrapped = (emit: Emit): Emit => {
    if (wrappers.has(emit)) return emit;
    // A proxy keeps the properties by which a package recognises its own function.
    const wrapper = new Proxy(emit, {
      apply(target, self, args) {
        if (args[0] !== 'exit') return Reflect.apply(target, self, args);
        depth++;
        try {
          return Reflect.apply(target, self, args);
        } finally {
          if (--depth === 0) run();
        }
      },
    });
    wrappers.add(wrapper);
    return wrapper;
  };
  let current = wrapped(process.emit as Emit);
  Object.defineProperty(process, 'emit', {
    configurable: true,
    enumerable: true,
    get: () => current,
    set(emit: Emit) {
      current = wrapped(emit);
    },
  });
}
