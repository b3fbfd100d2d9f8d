import { copyOfBytes, isInt64, isPlainObject, type Value } from '../../common/base/index.ts';

/* Checks of arguments. The messages are those of the package, because programs and their tests match them. */

type Options = Readonly<Record<string, unknown>>;

export function checkString(value: unknown): asserts value is string {
  if (typeof value !== 'string') throw new TypeError('Expected first argument to be a string');
}

export function optionsOf(value: unknown, position: 'first' | 'second'): Options {
  if (typeof (value ?? {}) === 'object') return (value ?? {}) as Options;
  throw new TypeError(`Expected ${position} argument to be an options object`);
}

export function booleanOption(options: Options, name: string): boolean {
  const value = name in options ? options[name] : false;
  if (typeof value === 'boolean') return value;
  throw new TypeError(`Expected the "${name}" option to be a boolean`);
}

export function functionOption(
  options: Options,
  name: string,
): ((argument: unknown) => unknown) | undefined {
  const value = options[name] ?? undefined;
  if (value === undefined) return undefined;
  if (typeof value === 'function') return (argument) => value(argument);
  throw new TypeError(`Expected the "${name}" option to be a function`);
}

/** Returns the argument of a method such as `pluck`, which switches something on unless it is given `false`. */
export function switchOf(args: readonly unknown[]): boolean {
  const isOn = args.length === 0 ? true : args[0];
  if (typeof isOn === 'boolean') return isOn;
  throw new TypeError('Expected first argument to be a boolean');
}

/**
 * Returns a value for each parameter. Values and arrays of values fill the parameters without a name, and one plain
 * object fills all others.
 */
export function boundValues(
  names: readonly (string | undefined)[],
  args: readonly unknown[],
): Value[] {
  const values = new Array<Value>(names.length);
  let next = -1;
  let count = 0;
  let hasObject = false;
  const bindNext = (value: unknown): void => {
    const converted = toValue(value);
    do next++;
    while (names[next] !== undefined);
    if (next >= names.length) throw new RangeError('Too many parameter values were provided');
    values[next] = converted;
    count++;
  };
  for (const arg of args) {
    if (Array.isArray(arg)) for (const value of arg) bindNext(value);
    else if (Object(arg) !== arg || ArrayBuffer.isView(arg)) bindNext(arg);
    else if (isPlainObject(arg)) {
      if (hasObject)
        throw new TypeError('You cannot specify named parameters in two different objects');
      hasObject = true;
      count += bindNamed(names, arg, values);
    } else if (names.some(Boolean)) {
      throw new TypeError('Named parameters can only be passed within plain objects');
    } else bindNext(arg);
  }
  if (count === names.length) return values;
  if (!hasObject && names.some(Boolean)) throw new TypeError('Missing named parameters');
  throw new RangeError('Too few parameter values were provided');
}

/** Returns the number of values that it has bound. */
function bindNamed(names: readonly (string | undefined)[], from: Options, values: Value[]): number {
  let count = 0;
  for (const [at, name] of names.entries()) {
    if (name === undefined) continue;
    const key = name.slice(1);
    if (!Object.hasOwn(from, key)) throw new RangeError(`Missing named parameter "${key}"`);
    values[at] = toValue(from[key]);
    count++;
  }
  return count;
}

function toValue(value: unknown): Value {
  if (typeof value === 'string') return value;
  if (typeof value === 'number') return Number.isNaN(value) ? null : value;
  if (value === null || value === undefined) return null;
  // Sending the view itself to another thread would copy all of its buffer.
  if (ArrayBuffer.isView(value)) return copyOfBytes(value);
  if (typeof value !== 'bigint') {
    throw new TypeError('SQLite3 can only bind numbers, strings, bigints, buffers, and null');
  }
  if (isInt64(value)) return value;
  throw new RangeError('The bound string, buffer, or bigint is too big');
}
