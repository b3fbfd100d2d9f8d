import type { Connection } from '../../../src/common/base/index.ts';

/** Returns a connection that is like the given one, except for the members in `own`. */
export function overriding(connection: Connection, own: Partial<Connection>): Connection {
  return new Proxy(connection, {
    get: (target, name) => {
      const value: unknown = Reflect.get(own, name) ?? Reflect.get(target, name, target);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}
