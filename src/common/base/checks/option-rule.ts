import { QuorateError } from '../errors/error.ts';

/** An option's valid values in words, and a test for them. Bounds that depend on other options are not covered. */
export type OptionRule = readonly [form: string, holds: (value: unknown) => boolean];
export type OptionRules<T> = { readonly [K in keyof Required<T>]: OptionRule };

export const BOOLEAN: OptionRule = ['true or false', (value) => typeof value === 'boolean'];
export const A_FUNCTION: OptionRule = ['a function', (value) => typeof value === 'function'];
/** For an argument whose properties are read. A number or the like has none of them, and so counts as an empty object. */
export const AN_OBJECT: OptionRule = [
  'an object',
  (value) => value !== undefined && value !== null,
];
export const ANYTHING: OptionRule = ['anything', () => true];

/** Returns a rule that accepts only the given strings. */
export function oneWord(...words: readonly string[]): OptionRule {
  const form = words.map((word) => `'${word}'`).join(' or ');
  return [form, (value) => words.some((word) => word === value)];
}

/** Throws INVALID_ARGUMENT unless an option's value is valid. JavaScript and settings files can pass any value. */
export function checkOption(
  name: string,
  value: unknown,
  [form, holds]: OptionRule,
  show: (value: unknown) => string = shownValue,
): void {
  if (holds(value)) return;
  throw new QuorateError('INVALID_ARGUMENT', `${name} must be ${form}, not ${show(value)}`);
}

/**
 * Throws INVALID_ARGUMENT if `options` has a property that is not among `names`, since a misspelt option would silently
 * have no effect. `owner` says what takes the options, such as 'lock()'.
 */
export function refuseUnknownOptions(
  owner: string,
  options: object | undefined,
  names: readonly string[],
): void {
  const unknown = Object.keys(options ?? {}).find((name) => !names.includes(name));
  if (unknown !== undefined) throw unknownOption(owner, unknown, names);
}

export function unknownOption(owner: string, name: string, names: readonly string[]): QuorateError {
  const text = `${owner} has no option ${name}; the valid options are ${names.join(', ')}`;
  return new QuorateError('INVALID_ARGUMENT', text);
}

export function shownValue(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(shownValue).join(', ')}]`;
  if (typeof value === 'bigint') return `${value}n`;
  return typeof value === 'object' && value !== null ? 'an object' : String(value);
}
