import {
  A_FUNCTION,
  type OptionRule,
  oneWord,
  QuorateError,
  shownValue,
} from '../common/base/index.ts';
import { TASK_SCOPES } from '../common/migration-rules/index.ts';

/*
 * JavaScript can pass any value. The leader would refuse a malformed migration only during a deployment, and as a bad
 * request, which the instance sends again and again. Values outside the types that do what they say are accepted:
 * `checks: false`, `pauseMs: '100'`, or a function without a `revision`.
 */

/** Rules by the path of an option, such as 'checks.before'. */
type Rules = Readonly<Record<string, OptionRule>>;

/** The leader's limit for names and messages. */
const CHARACTERS_MAX = 1024;

const isText = (value: unknown): value is string => typeof value === 'string';
const isShort = (value: unknown): boolean => isText(value) && value.length <= CHARACTERS_MAX;
const isObject = (value: unknown): boolean =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
const isListOf = (value: unknown, holds: (item: unknown) => boolean): boolean =>
  Array.isArray(value) && value.every((item) => holds(item));

function optional([form, holds]: OptionRule): OptionRule {
  return [form, (value) => value === undefined || holds(value)];
}

function nullable([form, holds]: OptionRule): OptionRule {
  return [form, (value) => value === undefined || value === null || holds(value)];
}

function wholeNumber(least: number): OptionRule {
  const holds = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) >= least;
  return [`a whole number, ${least} or more`, holds];
}

function isCheck(value: unknown): boolean {
  const { sql, message = '' } = Object(value);
  return isText(sql) && sql !== '' && isShort(message);
}

const TEXT: OptionRule = ['a string', isText];
const NAME: OptionRule = [
  `a string of 1 to ${CHARACTERS_MAX} characters`,
  (value) => isShort(value) && value !== '',
];
const SQL: OptionRule = ['a string of SQL', (value) => isText(value) && value !== ''];
const TEXTS: OptionRule = ['an array of strings', (value) => isListOf(value, isText)];
const ARRAY: OptionRule = ['an array', Array.isArray];
const OBJECT: OptionRule = ['an object', isObject];
const BEFORE_AND_AFTER: OptionRule = ['{ before, after }', (value) => !value || isObject(value)];
const CHECKS = nullable([
  `an array of { sql, message }, whose messages have at most ${CHARACTERS_MAX} characters`,
  (value) => isListOf(value, isCheck),
]);

const COMMON: Rules = {
  name: NAME,
  after: optional(TEXTS),
  mayLoseRows: optional([
    'an array of table names, or true',
    (value) => value === true || isListOf(value, isText),
  ]),
  checks: BEFORE_AND_AFTER,
  'checks.before': CHECKS,
  'checks.after': CHECKS,
  hooks: BEFORE_AND_AFTER,
  'hooks.before': optional(A_FUNCTION),
  'hooks.after': optional(A_FUNCTION),
  stallMs: optional(wholeNumber(0)),
  soakMs: optional([
    'a whole number, 0 or more',
    (value) => wholeNumber(0)[1](Math.ceil(Number(value))),
  ]),
};

/** The rules for each kind of entry, by its `step`. */
const ENTRIES: ReadonlyMap<unknown, Rules> = new Map<string, Rules>([
  ['sql', { ...COMMON, sql: TEXT }],
  [
    'batch',
    {
      ...COMMON,
      table: NAME,
      key: NAME,
      rows: wholeNumber(1),
      run: SQL,
      verify: optional(SQL),
      pauseMs: optional(['a number of milliseconds', (value) => Number.isFinite(Number(value))]),
    },
  ],
  [
    'code',
    {
      ...COMMON,
      run: A_FUNCTION,
      recreate: optional(TEXTS),
      idleMs: optional(['a number of milliseconds, 0 or more', (value) => Number(value) >= 0]),
    },
  ],
  ['task', { name: NAME, once: oneWord(...TASK_SCOPES), run: A_FUNCTION }],
]);

/** The rules for the arguments of the functions that generate migrations, or collect them. */
const ARGUMENTS = {
  changeColumns: { name: NAME, change: TEXT },
  rebuildTable: {
    table: TEXT,
    create: TEXT,
    copy: optional(OBJECT),
    drops: optional(TEXTS),
    indexes: optional(TEXTS),
  },
  defineMigrations: {
    namespace: optional(TEXT),
    entries: ARRAY,
    repeatable: nullable(ARRAY),
    servesFrom: optional(TEXT),
    base: optional(OBJECT),
    'base.release': ['a string', (value) => !value || isShort(value)],
    'base.formerly': nullable(ARRAY),
  },
} satisfies Record<string, Rules>;

/** Returns a migration or task if it is well-formed. Throws BAD_MIGRATIONS. `place` names it if it has no name. */
export function checkedEntry<T>(entry: T, place = 'a migration'): T {
  const { step, name } = Object(entry);
  const rules = ENTRIES.get(step);
  if (rules === undefined) {
    const why = Array.isArray(entry)
      ? 'is an array: spread it, as in [...changeColumns(…)]'
      : `must come from sqlMigration, batchMigration, codeMigration, rebuildTable or nodeTask, but is ${shownValue(entry)}`;
    throw new QuorateError('BAD_MIGRATIONS', `${place} ${why}`);
  }
  check(isText(name) && name !== '' ? name : place, entry, rules);
  return entry;
}

/** Throws BAD_MIGRATIONS if the arguments of a function are malformed. `name` is that of the migration, if any. */
export function checkArguments(of: keyof typeof ARGUMENTS, given: unknown, name?: unknown): void {
  check(isText(name) && name !== '' ? name : of, given, ARGUMENTS[of]);
}

/** Returns the form that an option of a function must have, if `value` does not have it. */
export function requiredForm(option: string, value: unknown): string | undefined {
  const rules = Object.entries(ENTRIES.get('code') ?? {});
  const broken = rules.find(
    ([path, [, holds]]) =>
      path.split('.')[0] === option && !holds(valueAt({ [option]: value }, path)),
  );
  if (broken === undefined) return undefined;
  const [path, [form]] = broken;
  return `${path} must be ${form}`;
}

function valueAt(given: unknown, path: string): unknown {
  return path.split('.').reduce((owner, key) => Object(owner)[key], given);
}

function check(subject: string, given: unknown, rules: Rules): void {
  for (const [path, [form, holds]] of Object.entries(rules)) {
    const value = valueAt(given, path);
    if (holds(value)) continue;
    const why = `${path} of ${subject} must be ${form}, not ${shownValue(value)}`;
    throw new QuorateError('BAD_MIGRATIONS', why);
  }
}
