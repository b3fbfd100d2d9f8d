/** Returns an object that is like the given one, except for the members in `own`. */
export function overriding<T extends object>(original: T, own: Partial<NoInfer<T>>): T {
  return new Proxy(original, {
    get: (target, name) => {
      const value: unknown = Reflect.get(own, name) ?? Reflect.get(target, name, target);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}
