import { resolve } from 'node:path';
import { BoundedCache, must } from '../../common/base/index.ts';
import { isPlaceholder } from '../../common/platform/index.ts';
import { report } from '../standard-error.ts';
import { checkAttachedFiles } from './attached-files.ts';
import { selectedFile } from './process-settings.ts';
import { type DriverName, realDrivers } from './real-drivers.ts';

type Class = abstract new (...args: never[]) => object;

interface Driver {
  readonly name: DriverName;
  /** The export that is the class of connections; undefined if the module itself is. */
  readonly exported?: string;
  /** Our other exported classes, for which `instanceof` must accept the real driver's objects. */
  readonly classes?: Readonly<Record<string, Class>>;
  /** Returns the file that the constructor's first argument names; undefined for a database in memory. */
  pathOf(given: unknown): string | undefined;
}

/** The methods of the drivers whose first argument is SQL. */
const TAKE_SQL = new Set<PropertyKey>(['prepare', 'exec', 'run', 'get', 'all', 'each', 'map']);
const REPORTED_MAX = 1024;
const reported = new BoundedCache<string, true>(REPORTED_MAX);
/** The real driver's prototype for each of its connections. */
const realPrototypes = new WeakMap<object, object>();

export function isLocal(connection: object): boolean {
  return realPrototypes.has(connection);
}

/**
 * Returns a class of connections that leaves `:memory:` and local files to the real driver, if there is one. Such a
 * connection is the real driver's object with our prototype, so that subclasses and patches of the prototype apply to it.
 */
export function withLocalDatabases<T extends Class>(ours: T, driver: Driver): T {
  forwardMembers(ours.prototype);
  return new Proxy(ours, {
    construct(_target, args, derived) {
      const path = driver.pathOf(args[0]);
      const isOurs =
        path !== undefined && (selectedFile(path) !== undefined || isPlaceholder(path));
      const module = isOurs ? undefined : realDrivers.get(driver.name);
      if (module === undefined) return Reflect.construct(ours, args, derived);
      const real: Class = driver.exported === undefined ? module : Object(module)[driver.exported];
      alsoAccept(real, (value) => realPrototypes.get(value) === real.prototype);
      for (const [name, own] of Object.entries(driver.classes ?? {}))
        alsoAccept(own, (value) => value instanceof Reflect.get(module, name));
      const connection: object = realDrivers.unhooked(() => Reflect.construct(real, args, derived));
      realPrototypes.set(connection, real.prototype);
      for (const [key, member] of membersOf(real.prototype))
        if (!(key in connection)) Object.defineProperty(connection, key, member);
      if (path !== undefined) reportLocal(resolve(path));
      return connection;
    },
  });
}

/** Makes each method and getter call the real driver's, if the connection is local. */
function forwardMembers(prototype: object): void {
  for (const [key, member] of membersOf(prototype)) {
    const kind = member.get === undefined ? 'value' : 'get';
    if (key === 'constructor' || typeof member[kind] !== 'function') continue;
    const forwarding = new Proxy(member[kind], {
      apply(own, connection, args) {
        const real = realPrototypes.get(connection);
        if (real === undefined) return Reflect.apply(own, connection, args);
        if (TAKE_SQL.has(key) && typeof args[0] === 'string') checkAttachedFiles(args[0]);
        const found = Reflect.get(real, key, connection);
        return kind === 'get' ? found : Reflect.apply(found, connection, args);
      },
    });
    Object.defineProperty(prototype, key, { ...member, [kind]: forwarding });
  }
}

/** Returns the members of a prototype, including inherited ones other than those of `Object`. */
function membersOf(prototype: object): Map<PropertyKey, PropertyDescriptor> {
  const parent: object | null = Object.getPrototypeOf(prototype);
  if (parent === null) return new Map();
  const members = membersOf(parent);
  for (const key of Reflect.ownKeys(prototype))
    members.set(key, must(Object.getOwnPropertyDescriptor(prototype, key)));
  return members;
}

/** Extends `instanceof` for a class, but not for its subclasses. */
function alsoAccept(type: Class, accepts: (value: object) => boolean): void {
  if (Object.hasOwn(type, Symbol.hasInstance)) return;
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: Class, value: object): boolean {
      return (
        Function.prototype[Symbol.hasInstance].call(this, value) ||
        (this === type && accepts(value))
      );
    },
  });
}

function reportLocal(path: string): void {
  if (reported.get(path)) return;
  reported.set(path, true);
  report('info', `${path} is a local file and NOT replicated, because it is not in QUORATE_FILES`);
}
