/** Replaces a function of Node, unless the runtime lacks it, as Bun and Deno may. `original` keeps the caller's `this`. */
export function wrap<Args extends unknown[], Result = unknown>(
  owner: object,
  method: string,
  around: (original: (...args: Args) => Result, ...args: Args) => Result,
): void {
  const original: unknown = Reflect.get(owner, method);
  if (typeof original !== 'function') return;
  const apply = (_target: unknown, self: unknown, args: Args): Result =>
    around((...changed) => Reflect.apply(original, self, changed), ...args);
  Reflect.set(owner, method, new Proxy(original, { apply }));
}
