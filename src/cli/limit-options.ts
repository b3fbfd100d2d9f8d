import { type AdjustableLimit, LIMITS, type Limits, limitFlag } from '../common/base/index.ts';
import type { CommandInput, Options } from './command.ts';

/** Help text for each adjustable limit, as in docs/limits.md. */
const HELP = {
  databasePages: 'quota of each database, in pages of 4 KiB',
  databaseNameBytes: 'the name of a new database',
  transactionBytes: 'pages that one transaction may change',
  singleEntryBytes:
    'the same while a member runs an older release or C dqlite, unless the former is set',
  clientMessageBytes: 'one message of a client: statement and parameters',
  bufferedResultBytes: 'rows of RETURNING, or of a query in a write transaction',
  transactionIdleMs: 'an open transaction in which nothing happens',
  transactionTotalMs: 'a transaction in all',
  writeQueueMs: 'waiting for the turn to write',
  writeQueue: 'writes that wait for their turn, per database',
  connections: 'connections to this node',
  connectionsPerAddress: 'connections from one address',
  statementsPerConnection: 'prepared statements of a connection (dqlite protocol)',
  streamsPerConnection: 'transactions open on a connection',
  requestsInFlightPerConnection: 'unanswered requests of a connection',
  handshakeMs: 'a handshake',
  messageMs: 'the arrival of a message that has begun',
  rehearsalBytes: 'what a dry run of migrations may write',
  schemaClients: 'clients that are registered for migrations',
  gateBytes: 'answers that wait for their commitment',
  unsealedPages: 'changed pages of 4 KiB that are in no log entry yet',
  entryPages: 'pages of a transaction in one log entry; a larger one takes several',
  sealBytes: 'changes that become a log entry without waiting for more',
  sealWindow: 'log entries on their way at a time',
  engineBytes: 'memory of an instance of SQLite, which is replaced above it',
  logMemoryBytes: 'committed log kept in memory, 4 MiB with less --memory than 128MiB',
  logTailBytes:
    'log kept behind a snapshot for members that lag, at most --snapshot-trailing entries',
  snapshotLogBytes: 'log after which a snapshot is taken, unless the last one was larger',
  snapshotLogEntries: 'the same in entries, unless --snapshot-threshold is set',
} as const satisfies Record<AdjustableLimit, string>;

const NAMES = Object.keys(HELP) as (keyof typeof HELP)[];

/** The flags of `quorate start` for the `limits` option, such as `--transaction-bytes` for `transactionBytes`. */
export const LIMIT_OPTIONS: Options = Object.fromEntries(
  NAMES.map((name) => {
    return [`${limitFlag(name)} ${unitOf(name)}`, `limit: ${HELP[name]}; default ${LIMITS[name]}`];
  }),
);

export function limitsOf(input: CommandInput): Partial<Limits> {
  const limits: { -readonly [K in keyof Limits]?: number } = {};
  for (const name of NAMES) {
    const value = input.number(limitFlag(name).slice(2), 1, Number.MAX_SAFE_INTEGER);
    if (value !== undefined) limits[name] = value;
  }
  return limits;
}

function unitOf(name: string): string {
  if (name.endsWith('Ms')) return 'MS';
  return name.endsWith('Bytes') ? 'BYTES' : 'N';
}
