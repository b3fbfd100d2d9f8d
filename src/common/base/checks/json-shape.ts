import type { QuorateError } from '../errors/error.ts';

/** Checks a parsed JSON value and returns it typed. `name` is the value's path, for error messages. */
export type Shape<T> = (value: unknown, name: string) => T;
export type Shaped<S> = S extends Shape<infer T> ? T : never;

type Shapes = Readonly<Record<string, Shape<unknown>>>;
export type ShapedObject<S extends Shapes> = { readonly [K in keyof S]: Shaped<S[K]> };

type Variant<T extends string, S extends Readonly<Record<string, Shapes>>> = {
  [K in keyof S]: Readonly<Record<T, K>> & ShapedObject<S[K]>;
}[keyof S];

class WrongShape extends Error {}

function wrong(name: string, expected: string): WrongShape {
  return new WrongShape(`${name === '' ? 'the JSON value' : name} must be ${expected}`);
}

/** Parses JSON. If it is invalid or does not match `shape`, throws the error that `refuse` builds from the reason. */
export function readJson<T>(
  json: string,
  shape: Shape<T>,
  refuse: (why: string, cause: unknown) => QuorateError,
): T {
  try {
    return shape(JSON.parse(json), '');
  } catch (error) {
    if (error instanceof SyntaxError) throw refuse('it is not valid JSON', error);
    throw error instanceof WrongShape ? refuse(error.message, error) : error;
  }
}

export function text(charactersMin = 0, charactersMax = Number.POSITIVE_INFINITY): Shape<string> {
  return (value, name) => {
    if (typeof value !== 'string' || value.length < charactersMin) throw wrong(name, 'a string');
    if (value.length <= charactersMax) return value;
    throw wrong(name, `a string of at most ${charactersMax} characters`);
  };
}

export const flag: Shape<boolean> = (value, name) => {
  if (typeof value === 'boolean') return value;
  throw wrong(name, 'true or false');
};

export const decimal: Shape<number> = (value, name) => {
  if (typeof value === 'number') return value;
  throw wrong(name, 'a number');
};

/** Accepts a non-negative safe integer. */
export const count: Shape<number> = (value, name) => {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return value;
  throw wrong(name, 'a whole number, 0 or more');
};

export function oneOf<const T extends string>(...words: readonly T[]): Shape<T> {
  return (value, name) => {
    const found = words.find((word) => word === value);
    if (found !== undefined) return found;
    throw wrong(name, words.join(' or '));
  };
}

export function listOf<T>(shape: Shape<T>): Shape<readonly T[]> {
  return (value, name) => {
    if (!Array.isArray(value)) throw wrong(name, 'an array');
    return value.map((item: unknown, i) => shape(item, `${name}[${i}]`));
  };
}

/** Returns a validator for a JSON object with any keys, whose values must all pass the validator `shape`. */
export function recordOf<T>(shape: Shape<T>): Shape<Readonly<Record<string, T>>> {
  return (value, name) => {
    const pairs = Object.entries(fieldsOf(value, name));
    return Object.fromEntries(pairs.map(([key, item]) => [key, shape(item, `${name}.${key}`)]));
  };
}

/** Returns a validator for an object with these fields. It drops unknown fields, which other versions may write. */
export function objectOf<S extends Shapes>(shapes: S): Shape<ShapedObject<S>> {
  return (value, name) => {
    const fields = fieldsOf(value, name);
    const prefix = name === '' ? '' : `${name}.`;
    const pairs = Object.entries(shapes).map(([key, shape]) => {
      return [key, shape(fields[key], `${prefix}${key}`)];
    });
    // The cast is safe because each field's value was returned by the validator for that field's type.
    return Object.fromEntries(pairs) as ShapedObject<S>;
  };
}

/** Returns a validator for a tagged union: the value of the field `tag` selects which other fields are required. */
export function variantOf<T extends string, S extends Readonly<Record<string, Shapes>>>(
  tag: T,
  variants: S,
): Shape<Variant<T, S>> {
  const words = Object.keys(variants);
  return (value, name) => {
    const word = oneOf(...words)(fieldsOf(value, name)[tag], tag);
    const found: object = { [tag]: word, ...objectOf(variants[word] ?? {})(value, name) };
    // The cast is safe because the fields were validated for the member of the union that the tag selects.
    return found as Variant<T, S>;
  };
}

export function optional<T>(shape: Shape<T>): Shape<T | undefined>;
export function optional<T>(shape: Shape<T>, otherwise: T): Shape<T>;
export function optional<T>(shape: Shape<T>, otherwise?: T): Shape<T | undefined> {
  return (value, name) => (value === undefined ? otherwise : shape(value, name));
}

function fieldsOf(value: unknown, name: string): Readonly<Record<string, unknown>> {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return { ...value };
  throw wrong(name, 'an object');
}
