import {
  type AdjustableLimit,
  effectiveLimits,
  LIMITS,
  type Limits,
  limitFlag,
  PAGE_SIZE_BYTES,
} from '../common/base/index.ts';
import type { CommandInput, Options } from './command-input.ts';
import { formatQuantity, KINDS, type Quantity } from './quantity.ts';

/** Help text for each adjustable limit, as in docs/reference/limits.md. */
const HELP = {
  databasePages: 'maximum size of each database; lower it to set a quota',
  databaseNameBytes: "maximum length of a new database's name",
  transactionBytes: 'maximum total size of the pages that one transaction changes',
  singleEntryBytes:
    'maximum size of a transaction while any member runs C dqlite; ignored if --transaction-bytes is set',
  clientMessageBytes: 'maximum size of a statement together with its parameters',
  bufferedResultBytes:
    'maximum size of the result of a RETURNING clause, or of a query in a write transaction',
  statementMemoryBytes: "maximum memory of one statement, besides SQLite's caches",
  temporaryBytes:
    "maximum size of one connection's sorts and temporary tables, beyond four times the size of its database",
  transactionIdleMs: 'how long a transaction can be idle while others are waiting to write',
  transactionTotalMs: 'maximum duration of a transaction',
  writeQueueMs: "how long a write waits for a database's write lock",
  writeQueue: 'maximum number of writes that wait for the write lock of one database',
  connections: 'maximum number of client connections to this node',
  connectionsPerAddress: 'maximum number of client connections from one IP address',
  statementsPerConnection:
    'maximum number of prepared statements on one dqlite protocol connection',
  streamsPerConnection:
    'maximum number of open transactions and dedicated connections on one network connection',
  requestsInFlightPerConnection: 'maximum number of unanswered requests on one connection',
  handshakeMs: 'time limit for the handshake of a new connection',
  messageMs: 'time limit for receiving the rest of a message once it has begun',
  rehearsalBytes:
    'memory for the changes of a dry run of migrations; the rest goes to a temporary file',
  schemaClients: 'maximum number of clients that have registered their migrations',
  gateBytes:
    'maximum memory for responses that are held until their writes commit; above it, new transactions wait',
  unsealedPages:
    'maximum size of the changed pages that are not in the log yet; above it, new transactions wait',
  entryPages:
    'maximum size of the pages in one log entry; a larger transaction is split into several entries',
  sealBytes: 'batch size: the leader writes a log entry once the changed pages reach this size',
  sealWindow: 'maximum number of uncommitted log entries with page changes',
  engineBytes:
    'memory threshold for a SQLite instance; a larger instance is replaced once it is idle',
  logMemoryBytes:
    'how much of the committed log is kept in memory (4MiB if --memory is below 128MiB)',
  logTailBytes:
    'how much of the log is kept after a snapshot so that lagging members can catch up; --snapshot-trailing also limits the number of entries',
  snapshotLogBytes:
    'take a snapshot when the log has grown by this much, or by the size of the last snapshot if that is larger',
  snapshotLogEntries:
    'take a snapshot when the log has grown by this many entries; ignored if --snapshot-threshold is set',
} as const satisfies Record<AdjustableLimit, string>;

/** The limits that decide whether a statement or transaction succeeds. The others adapt a node to its host. */
const SHARED_LIMITS = [
  'databasePages',
  'databaseNameBytes',
  'transactionBytes',
  'singleEntryBytes',
  'clientMessageBytes',
  'bufferedResultBytes',
  'statementMemoryBytes',
  'temporaryBytes',
  'transactionIdleMs',
  'transactionTotalMs',
  'writeQueueMs',
  'writeQueue',
] as const;

const NAMES = Object.keys(HELP) as (keyof typeof HELP)[];

interface LimitUnit extends Pick<Quantity, 'kind' | 'bareUnit'> {
  /** Milliseconds or bytes per unit of the limit. */
  readonly factor: number;
}

/** Returns the unit of a limit, which is the last word of its name; undefined for a count. */
function unitOf(name: string): LimitUnit | undefined {
  if (name.endsWith('Ms')) return { kind: 'duration', bareUnit: 'milliseconds', factor: 1 };
  if (name.endsWith('Bytes')) return { kind: 'size', bareUnit: 'bytes', factor: 1 };
  if (name.endsWith('Pages')) return { kind: 'size', bareUnit: 'pages', factor: PAGE_SIZE_BYTES };
  return undefined;
}

/** The flags of `quorate start` for the `limits` option, such as `--transaction-bytes` for `transactionBytes`. */
export const LIMIT_OPTIONS: Options = Object.fromEntries(NAMES.map(declareLimit));

/** Returns the default of a limit as it is written on the command line. */
export function limitDefault(name: keyof Limits): string {
  const unit = unitOf(name);
  if (unit === undefined) return String(LIMITS[name]);
  return formatQuantity(unit.kind, LIMITS[name] * unit.factor);
}

function declareLimit(name: AdjustableLimit): [option: string, help: string | Quantity] {
  const unit = unitOf(name);
  const help = `${HELP[name]}; default: ${limitDefault(name)}`;
  if (unit === undefined) return [`${limitFlag(name)} N`, help];
  const { kind, bareUnit, factor } = unit;
  return [`${limitFlag(name)} ${KINDS[kind].placeholder}`, { kind, help, bareUnit, min: factor }];
}

export function limitsOf(input: CommandInput): Partial<Limits> {
  const limits: { -readonly [K in keyof Limits]?: number } = {};
  for (const name of NAMES) {
    const option = limitFlag(name).slice(2);
    const unit = unitOf(name);
    const value =
      unit === undefined
        ? input.number(option, 1, Number.MAX_SAFE_INTEGER)
        : input.quantity(option);
    if (value !== undefined) limits[name] = Math.floor(value / (unit?.factor ?? 1));
  }
  return limits;
}

/** Returns the value in effect of each limit in which members must agree, by its flag. */
export function sharedLimits(requested: Partial<Limits>): Readonly<Record<string, number>> {
  // The node logs the limits that it ignores when it starts.
  const limits = { ...LIMITS, ...effectiveLimits(requested, () => undefined) };
  return Object.fromEntries(SHARED_LIMITS.map((name) => [limitFlag(name), limits[name]]));
}
