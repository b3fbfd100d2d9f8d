/*
 * A bundler may put several copies of this package into one process, and hand one copy's objects to another: a default
 * build of Next.js has three. Copies of one version act as one. Different versions share nothing, since their internals
 * differ.
 */
import { QuorateError } from './errors/error.ts';
import { VERSION } from './version.ts';

/** The property by which an instance of a shared class tells every version which one has made it. */
const MADE_BY = Symbol.for('quorate.version');

/** Returns a symbol that is the same in all copies of this version. */
export function sharedSymbol(name: string): symbol {
  return Symbol.for(`quorate.${VERSION}.${name}`);
}

/**
 * Returns module state that all copies of this version share. The first copy creates it. Objects in it may come from any
 * copy, so only their own methods can read their `#private` members.
 */
export function sharedValue<T>(name: string, create: () => T): T {
  return valueOfAllVersions(`${VERSION}.${name}`, create);
}

/** Like `sharedValue`, but other versions get the value too. So its name and its shape must never change. */
export function valueOfAllVersions<T>(name: string, create: () => T): T {
  const key = Symbol.for(`quorate.${name}`);
  if (!Reflect.has(globalThis, key)) Reflect.set(globalThis, key, create());
  return Reflect.get(globalThis, key);
}

/** Makes `instanceof` accept the instances from other copies. It needs `name`, since a minifier renames classes. */
export function shareClass(type: { readonly prototype: object }, name: string): void {
  const brand = sharedSymbol(name);
  Object.defineProperties(type.prototype, {
    [brand]: { value: true },
    [MADE_BY]: { value: VERSION },
  });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: typeof type, value: unknown): boolean {
      if (typeof value !== 'object' || value === null) return false;
      // A subclass inherits this method, and must match only its own instances.
      if (this !== type) return Object.prototype.isPrototypeOf.call(this.prototype, value);
      return brand in value;
    },
  });
}

/** Throws INVALID_ARGUMENT for an instance of a shared class that another version has made. */
export function refuseOtherVersion(value: unknown, what: string): void {
  const version: unknown = Reflect.get(Object(value), MADE_BY);
  if (version === undefined || version === VERSION) return;
  throw new QuorateError(
    'INVALID_ARGUMENT',
    `Quorate ${VERSION} was given ${what} from Quorate ${version}. Install only one version (npm ls quorate lists them), and restart the process`,
  );
}
