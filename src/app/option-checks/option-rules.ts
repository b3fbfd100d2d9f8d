import {
  A_FUNCTION,
  BOOLEAN,
  checkOption,
  isPeriod,
  LIMITS,
  type OptionRule,
  type OptionRules,
  oneWord,
} from '../../common/base/index.ts';
import type { HttpOptions } from '../../http/public.ts';
import { DECLARATIONS } from '../node-options/declarations.ts';
import {
  ADDRESS,
  atLeast,
  COUNT,
  checkObject,
  ID,
  invalid,
  isNonEmptyString,
  isObject,
  KEY,
  POSITIVE,
  SIGNAL,
  TEXT,
} from '../node-options/value-rules.ts';
import type {
  AnyNodeOptions,
  BackupSchedule,
  NodeCredentials,
  RestoreOptions,
  S3Options,
  StartOptions,
  TemporaryNodeOptions,
} from '../options.ts';
import { checkTlsOptions } from './tls-rules.ts';

const isToken = (value: unknown): boolean => typeof value === 'string' && /^[!-~]+$/.test(value);
const isHttpUrl = (value: unknown): boolean =>
  typeof value === 'string' && /^https?:\/\/[^/?#]+[^?#]*$/i.test(value) && URL.canParse(value);

/** Bounds the durations that go to Node's own timers, some of them doubled. Those fire at once beyond 2^31 ms. */
const TIMER: OptionRule = ['at most 1000000000', (value) => Number(value ?? 0) <= 1e9];

const TEMPORARY: OptionRules<TemporaryNodeOptions> = {
  temporary: DECLARATIONS.temporary.rule,
  address: DECLARATIONS.address.rule,
  join: DECLARATIONS.join.rule,
  id: DECLARATIONS.id.rule,
  roles: DECLARATIONS.roles.rule,
  electionTimeoutMs: DECLARATIONS.electionTimeoutMs.rule,
  heartbeatMs: DECLARATIONS.heartbeatMs.rule,
  snapshot: DECLARATIONS.snapshot.rule,
  dqliteReads: DECLARATIONS.dqliteReads.rule,
  rows: DECLARATIONS.rows.rule,
  limits: DECLARATIONS.limits.rule,
  signal: DECLARATIONS.signal.rule,
  log: DECLARATIONS.log.rule,
};

/** The order in which a message lists the valid options. Those that are not named here follow. */
const LISTED_FIRST = (
  'dir address join id roles electionTimeoutMs heartbeatMs snapshot dqliteReads rows limits signal log peers ' +
  'raftLogFormat moved bind start failureDomain weight encryptionKey encrypt threads readers memoryBytes http backup'
).split(' ');
const OPTIONS = Object.fromEntries(
  Object.entries(DECLARATIONS)
    .toSorted(([one], [other]) => positionOf(one) - positionOf(other))
    .map(([name, { rule }]) => [name, rule]),
);

const RESTORE: OptionRules<RestoreOptions> = {
  dir: TEXT,
  address: ADDRESS,
  id: ID,
  databases: [
    'an object that maps database names to files, such as { app: FILE }',
    (value) =>
      isObject(value) &&
      Object.keys(value).length > 0 &&
      Object.values(value).every(isNonEmptyString),
  ],
  encryptionKey: KEY,
  allowUnusable: BOOLEAN,
  signal: SIGNAL,
  progress: A_FUNCTION,
};

const HTTP: OptionRules<HttpOptions> = {
  address: ADDRESS,
  tokens: [
    'a non-empty array of tokens, each a string of printable ASCII characters without spaces',
    (value) => Array.isArray(value) && value.length > 0 && value.every(isToken),
  ],
  dashboard: oneWord('read', 'write', 'off'),
  consistency: oneWord('linearizable', 'lease'),
  database: TEXT,
  url: ["a URL: 'http://HOST:PORT'", isHttpUrl],
};
const CREDENTIALS: OptionRules<NodeCredentials> = {
  tls: DECLARATIONS.tls.rule,
  tokens: HTTP.tokens,
};
const INTERVAL = atLeast(1_000, 'a number of milliseconds, 1000 or more');
const BACKUP: OptionRules<BackupSchedule> = {
  everyMs: [`${INTERVAL[0]}, or 'auto'`, (value) => value === 'auto' || INTERVAL[1](value)],
  to: ["a directory or 's3://BUCKET/PREFIX'", isNonEmptyString],
  keep: [
    `${POSITIVE[0]}, a period such as '30d', or 'all'`,
    (value) => value === 'all' || isPeriod(value) || POSITIVE[1](value),
  ],
  log: BOOLEAN,
  encryptionKey: KEY,
  s3: ['{ endpoint, region, accessKeyId, secretAccessKey }', isObject],
};
const S3: OptionRules<S3Options> = {
  endpoint: ["a URL: 'https://HOST'", isHttpUrl],
  region: TEXT,
  accessKeyId: TEXT,
  secretAccessKey: TEXT,
  sessionToken: TEXT,
};
const ROLES = { voters: POSITIVE, standbys: COUNT };
const SNAPSHOT = { threshold: POSITIVE, trailing: COUNT };
const LIMIT_RULES = Object.fromEntries(Object.keys(LIMITS).map((name) => [name, POSITIVE]));

/**
 * Checks the types of the options at run time, since JavaScript programs and configuration files may pass any value.
 * Throws QuorateError INVALID_ARGUMENT with the option and its expected form. Unknown names are refused too, because a
 * misspelt option would silently have no effect.
 */
export function checkOptionTypes(options: AnyNodeOptions): void {
  if (isObject(options) && options.temporary === true) checkTemporary(options);
  else
    checkObject(
      '',
      options,
      OPTIONS,
      isObject(options) && options.replica ? [] : ['dir', 'address'],
    );
  const { roles, snapshot, limits, tls, http, backup }: Omit<StartOptions, 'dir' | 'address'> =
    options;
  if (roles !== 'manual') checkObject('roles.', roles ?? {}, ROLES);
  checkObject('snapshot.', snapshot ?? {}, SNAPSHOT);
  if (tls !== undefined) checkTlsOptions(tls);
  if (http !== undefined) checkObject('http.', http, HTTP, ['address']);
  if (backup !== undefined) checkObject('backup.', backup, BACKUP, ['everyMs', 'to']);
  if (backup?.everyMs === 'auto' && backup.log === false) {
    throw invalid(
      "backup.everyMs: 'auto' relies on the archived log, and could lose a week of writes without it: remove backup.log: false, or set an interval such as 3_600_000",
    );
  }
  if (backup?.s3 !== undefined) checkObject('backup.s3.', backup.s3, S3);
  // Refuse `undefined` as a value in the option `limits`, because it would overwrite that limit's default.
  checkObject('limits.', limits ?? {}, LIMIT_RULES, Object.keys(limits ?? {}));
  checkOption('electionTimeoutMs', options.electionTimeoutMs, TIMER);
  checkOption('limits.handshakeMs', limits?.handshakeMs, TIMER);
}

function checkTemporary(options: TemporaryNodeOptions): void {
  const given = Object.entries(options).filter(([, value]) => value !== undefined);
  const other = given.find(([name]) => Object.hasOwn(OPTIONS, name) && !(name in TEMPORARY));
  if (other !== undefined) {
    const known = Object.keys(TEMPORARY).join(', ');
    throw invalid(
      `a temporary node keeps its data in memory and does not support the option ${other[0]}; its options are ${known}`,
    );
  }
  checkObject('', Object.fromEntries(given), TEMPORARY);
}

/** Checks the argument of `updateCredentials`. */
export function checkCredentialOptions(credentials: NodeCredentials): void {
  checkObject('credentials.', credentials, CREDENTIALS);
  if (credentials.tls !== undefined) checkTlsOptions(credentials.tls);
}

/** Checks the options of `restoreCluster`. */
export function checkRestoreOptions(options: RestoreOptions): void {
  checkObject('', options, RESTORE, ['dir', 'address', 'databases']);
}

function positionOf(option: string): number {
  return LISTED_FIRST.includes(option) ? LISTED_FIRST.indexOf(option) : LISTED_FIRST.length;
}
