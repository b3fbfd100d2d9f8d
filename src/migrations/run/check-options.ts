import type { SchemaOptions, SchemaPolicy } from '../../client/index.ts';
import {
  A_FUNCTION,
  ANYTHING,
  checkOption,
  type OptionRule,
  type OptionRules,
  oneWord,
  refuseUnknownOptions,
} from '../../common/base/index.ts';

function object<T>(rules: OptionRules<T>): OptionRule {
  const names = Object.keys(rules).join(', ');
  return [`an object with ${names}`, (value) => typeof value === 'object' && value !== null];
}

const HOOKS: OptionRules<NonNullable<SchemaOptions['hooks']>> = {
  beforeAll: A_FUNCTION,
  afterAll: A_FUNCTION,
  onReady: A_FUNCTION,
};
const THEN: readonly unknown[] = ['alert', 'exclude', 'fail-start'];
const LATE: OptionRule = [
  "{ waitMs, then: 'alert', 'exclude' or 'fail-start' }",
  (value) => {
    const { waitMs, then } = Object(value);
    return typeof waitMs === 'number' && waitMs >= 0 && THEN.includes(then);
  },
];
const POLICY: OptionRules<SchemaPolicy> = {
  lagging: LATE,
  absent: LATE,
  finalize: oneWord('auto', 'manual'),
  undeclaredSessions: oneWord('allow', 'read-only', 'refuse'),
};
const OPTIONS: OptionRules<SchemaOptions> = {
  // Accept any value here, because `openSchema` validates `migrations` itself, with a more helpful error message.
  migrations: ANYTHING,
  mode: oneWord('coordinate', 'wait', 'require'),
  release: ['a string', (value) => typeof value === 'string'],
  databases: [
    "a pattern with *, such as 'customer-*'",
    (value) => typeof value === 'string' && value.includes('*'),
  ],
  onEvent: A_FUNCTION,
  hooks: object(HOOKS),
  policy: object(POLICY),
};

/**
 * Throws INVALID_ARGUMENT for unknown options and invalid values, which plain JavaScript callers can pass and which could
 * make the instance wait forever.
 */
export function checkSchemaOptions(options: SchemaOptions): void {
  const check = (place: string, rules: Record<string, OptionRule>, given: object = {}): void => {
    refuseUnknownOptions(place, given, Object.keys(rules));
    for (const [name, value] of Object.entries(given)) {
      if (value !== undefined) checkOption(`${place}.${name}`, value, rules[name]);
    }
  };
  check('schema', OPTIONS, options);
  check('schema.hooks', HOOKS, options.hooks);
  check('schema.policy', POLICY, options.policy);
}
