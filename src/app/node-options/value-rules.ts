/* Rules for values that several options take, and the check of an object by such rules. */
import { checkOption, type OptionRule, QuorateError, shownValue } from '../../common/base/index.ts';

export const isNonEmptyString = (value: unknown): boolean =>
  typeof value === 'string' && value !== '';

export const TEXT: OptionRule = ['a non-empty string', isNonEmptyString];
export const ADDRESS: OptionRule = ["a string of the form 'HOST:PORT'", isNonEmptyString];
export const ADDRESSES: OptionRule = [
  "an array of addresses: ['HOST:PORT']",
  (value) => Array.isArray(value) && value.every(isNonEmptyString),
];
export const COUNT: OptionRule = atLeast(0, 'a whole number, 0 or more');
export const POSITIVE: OptionRule = atLeast(1, 'a whole number, 1 or more');
export const KEY: OptionRule = [
  'the contents of a key file, as a string',
  (value) => typeof value === 'string',
];
export const ID: OptionRule = [
  'a bigint from 1n to 2n ** 64n - 1n',
  (value) => typeof value === 'bigint' && value > 0n && value < 1n << 64n,
];
export const SIGNAL: OptionRule = [
  'an AbortSignal',
  (value) => typeof Object(value).throwIfAborted === 'function',
];

export function atLeast(least: number, form: string): OptionRule {
  return [form, (value) => Number.isSafeInteger(value) && Number(value) >= least];
}

export function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Checks each property of an object by its rule, and refuses unknown ones. Throws INVALID_ARGUMENT. */
export function checkObject(
  prefix: string,
  values: unknown,
  rules: Readonly<Record<string, OptionRule>>,
  required: readonly string[] = [],
): void {
  // Error messages do not quote values of the tls, http and S3 options, which may be keys or tokens.
  const secret = ['tls.', 'http.', 'backup.s3.', 'credentials.'].includes(prefix);
  if (!isObject(values)) {
    const name = prefix === '' ? 'the options' : prefix.slice(0, -1);
    throw invalid(`${name} must be an object, not ${secret ? kindOf(values) : shownValue(values)}`);
  }
  for (const name of required) {
    if (!(name in values))
      throw invalid(`the option ${prefix}${name} is missing: it must be ${rules[name]?.[0]}`);
  }
  for (const [name, value] of Object.entries(values)) {
    const rule = Object.hasOwn(rules, name) ? rules[name] : undefined;
    if (rule === undefined) {
      const known = Object.keys(rules).join(', ');
      throw invalid(`there is no option ${prefix}${name}; the valid options are ${known}`);
    }
    if (value === undefined && !required.includes(name)) continue;
    const isSecret = secret || ['tls', 'encryptionKey'].includes(name);
    checkOption(prefix + name, value, rule, isSecret ? kindOf : shownValue);
  }
}

function kindOf(value: unknown): string {
  if (Array.isArray(value)) return 'an array';
  return typeof value === 'string' ? 'a string' : `of type ${typeof value}`;
}

export function invalid(message: string): QuorateError {
  return new QuorateError('INVALID_ARGUMENT', message);
}
