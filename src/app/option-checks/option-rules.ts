import { isClusterToken } from '../../client/index.ts';
import {
  A_FUNCTION,
  BOOLEAN,
  checkOption,
  isBytes,
  LIMITS,
  type OptionRule,
  type OptionRules,
  oneWord,
  QuorateError,
  shownValue,
} from '../../common/base/index.ts';
import type { TlsOptions } from '../../common/platform/index.ts';
import type { HttpOptions } from '../../http/public.ts';
import type {
  BackupSchedule,
  NodeCredentials,
  NodeOptions,
  RestoreOptions,
  S3Options,
  StartOptions,
  TemporaryNodeOptions,
} from '../options.ts';
import { PAGE_MEMORY_MIN } from '../threads/page-memory.ts';

const isNonEmptyString = (value: unknown): boolean => typeof value === 'string' && value !== '';
const isId = (value: unknown): boolean =>
  typeof value === 'bigint' && value > 0n && value < 1n << 64n;

const isToken = (value: unknown): boolean => typeof value === 'string' && /^[!-~]+$/.test(value);
const isHttpUrl = (value: unknown): boolean =>
  typeof value === 'string' && /^https?:\/\/[^/?#]+[^?#]*$/i.test(value) && URL.canParse(value);

const TEXT: OptionRule = ['a non-empty string', isNonEmptyString];
const ADDRESS: OptionRule = ["a string of the form 'HOST:PORT'", isNonEmptyString];
const ADDRESSES: OptionRule = [
  "an array of addresses: ['HOST:PORT']",
  (value) => Array.isArray(value) && value.every(isNonEmptyString),
];
const COUNT: OptionRule = atLeast(0, 'a whole number, 0 or more');
const POSITIVE: OptionRule = atLeast(1, 'a whole number, 1 or more');
/** Bounds the durations that go to Node's own timers, some of them doubled. Those fire at once beyond 2^31 ms. */
const TIMER: OptionRule = ['at most 1000000000', (value) => Number(value ?? 0) <= 1e9];
const KEY: OptionRule = [
  'the contents of a key file, as a string',
  (value) => typeof value === 'string',
];

/** Options of every node, temporary or not. */
const COMMON = {
  address: ADDRESS,
  join: ADDRESSES,
  id: ['a bigint from 1n to 2n ** 64n - 1n', isId],
  roles: ["'manual' or { voters, standbys }", (value) => value === 'manual' || isObject(value)],
  electionTimeoutMs: POSITIVE,
  heartbeatMs: POSITIVE,
  snapshot: ['{ threshold, trailing }', isObject],
  dqliteReads: oneWord('linearizable', 'lease'),
  rows: oneWord('indexed', 'plain'),
  limits: ['an object whose keys are limits listed in docs/reference/limits.md', isObject],
  signal: ['an AbortSignal', (value) => typeof Object(value).throwIfAborted === 'function'],
  log: A_FUNCTION,
} satisfies Record<string, OptionRule>;

const TEMPORARY: OptionRules<TemporaryNodeOptions> = { temporary: BOOLEAN, ...COMMON };

const OPTIONS: OptionRules<NodeOptions> = {
  dir: TEXT,
  ...COMMON,
  peers: ADDRESSES,
  raftLogFormat: ['1 or 2', (value) => value === 1 || value === 2],
  moved: BOOLEAN,
  bind: ADDRESS,
  start: oneWord('auto', 'bootstrap', 'wait'),
  failureDomain: COUNT,
  weight: COUNT,
  encryptionKey: KEY,
  encrypt: BOOLEAN,
  threads: BOOLEAN,
  readers: POSITIVE,
  memoryBytes: atLeast(PAGE_MEMORY_MIN, `a number of bytes, ${PAGE_MEMORY_MIN} (32 MiB) or more`),
  http: ["{ address: 'HOST:PORT' }", isObject],
  backup: ["{ everyMs, to: DIRECTORY or 's3://BUCKET/PREFIX' }", isObject],
  tls: ['{ cert, key, ca }', isObject],
  acceptTokens: BOOLEAN,
  insecure: BOOLEAN,
  temporary: BOOLEAN,
};

const RESTORE: OptionRules<RestoreOptions> = {
  dir: TEXT,
  address: ADDRESS,
  id: COMMON.id,
  databases: [
    'an object that maps database names to files, such as { app: FILE }',
    (value) =>
      isObject(value) &&
      Object.keys(value).length > 0 &&
      Object.values(value).every(isNonEmptyString),
  ],
  encryptionKey: KEY,
  allowUnusable: BOOLEAN,
  signal: COMMON.signal,
  progress: A_FUNCTION,
};

const PEM: OptionRule = [
  'PEM data, as a string or a Buffer',
  (value) => isNonEmptyString(value) || isBytes(value),
];
const TLS: OptionRules<TlsOptions> = { cert: PEM, key: PEM, ca: PEM };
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
const CREDENTIALS: OptionRules<NodeCredentials> = { tls: OPTIONS.tls, tokens: HTTP.tokens };
const BACKUP: OptionRules<BackupSchedule> = {
  everyMs: atLeast(1_000, 'a number of milliseconds, 1000 or more'),
  to: ["a directory or 's3://BUCKET/PREFIX'", isNonEmptyString],
  keep: POSITIVE,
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
export function checkOptionTypes(options: NodeOptions | TemporaryNodeOptions): void {
  if (isObject(options) && options.temporary === true) checkTemporary(options);
  else checkObject('', options, OPTIONS, ['dir', 'address']);
  const { roles, snapshot, limits, tls, http, backup }: Omit<StartOptions, 'dir' | 'address'> =
    options;
  if (roles !== 'manual') checkObject('roles.', roles ?? {}, ROLES);
  checkObject('snapshot.', snapshot ?? {}, SNAPSHOT);
  if (tls !== undefined) checkTlsOptions(tls);
  if (http !== undefined) checkObject('http.', http, HTTP, ['address']);
  if (backup !== undefined) checkObject('backup.', backup, BACKUP, ['everyMs', 'to']);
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

function checkTlsOptions(tls: unknown): void {
  checkObject('tls.', tls, TLS, ['cert', 'key']);
}

/** Checks the options `tls` and `token` of `connect`. No message quotes the token. */
export function checkClientCredentials(tls: unknown, token: unknown): void {
  const { cert, key, ca }: Partial<TlsOptions> = isObject(tls) ? tls : {};
  const hasCertificate = cert !== undefined || key !== undefined;
  if (token === undefined) {
    if (ca !== undefined && !hasCertificate)
      throw invalid(
        'the option token is missing: pass a token, or a certificate in tls.cert and tls.key',
      );
    if (tls !== undefined) checkTlsOptions(tls);
    return;
  }
  if (typeof token !== 'string' || !isClusterToken(token.trim()))
    throw invalid(
      'the token is malformed: it must be the whole string that "quorate token add" has printed, which begins with quorate_',
    );
  if (tls === undefined)
    throw invalid(
      "a token is never sent without TLS: pass the cluster's certificate or its CA as tls: { ca }",
    );
  if (hasCertificate) checkTlsOptions(tls);
  else checkObject('tls.', tls, TLS, ['ca']);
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

function checkObject(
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

function atLeast(least: number, form: string): OptionRule {
  return [form, (value) => Number.isSafeInteger(value) && Number(value) >= least];
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function kindOf(value: unknown): string {
  if (Array.isArray(value)) return 'an array';
  return typeof value === 'string' ? 'a string' : `of type ${typeof value}`;
}

function invalid(message: string): QuorateError {
  return new QuorateError('INVALID_ARGUMENT', message);
}
