import { LIMITS, type Limits } from './limits.ts';

const PROTOCOL = 'all members of a cluster must use the same value';
const REPLICATION = 'it is internal to replication';

/** The limits that no option changes, each with the reason or with what to set instead. */
export const FIXED_LIMITS = {
  valueBytes:
    'every member must be able to read every stored value; clientMessageBytes limits what clients send',
  resultRowBytes: 'a row is sent as one message',
  likePatternBytes: 'a longer pattern could overflow the stack',
  concurrentTransactions:
    'each keeps a version of its database readable, and the number of those is fixed',
  concurrentBytes: 'it is part of the client protocol',
  schemaStallMs: 'set stallMs on the migration instead',
  schemaLeaseMs: 'clients renew their leases at a fixed rate',
  addressBytes: PROTOCOL,
  members: PROTOCOL,
  smallDatabasePages:
    'it is the largest database that C dqlite can store; set databasePages for a quota',
  raftHeaderBytes: PROTOCOL,
  raftPayloadBytes: PROTOCOL,
  appendEntriesBytes: REPLICATION,
  appendEntriesCount: REPLICATION,
  replicationWindowBytes: REPLICATION,
  rowsBatchBytes: 'it is part of the client protocol',
  rowsBatchesAhead: 'it is part of the client protocol',
  electionTimeoutMinMs: 'read leases depend on it; set electionTimeoutMs instead',
  leaseMs: PROTOCOL,
} as const satisfies { readonly [Name in keyof Limits]?: string };

/** The name of a limit that the option `limits` changes. */
export type AdjustableLimit = Exclude<keyof Limits, keyof typeof FIXED_LIMITS>;

/** Limits whose default is the most that the formats allow, so that an option can only lower them. */
const CEILINGS: readonly AdjustableLimit[] = ['databasePages', 'databaseNameBytes'];

/** Returns those of the `requested` limits that take effect, and calls `warn` for each of the others. */
export function effectiveLimits(
  requested: Partial<Limits>,
  warn: (message: string) => void,
): Partial<Limits> {
  const reasons: { readonly [Name in keyof Limits]?: string } = FIXED_LIMITS;
  const effective: { -readonly [Name in keyof Limits]?: number } = {};
  for (const name of Object.keys(LIMITS) as (keyof Limits)[]) {
    const value = requested[name];
    if (value === undefined) continue;
    const defaultValue = LIMITS[name];
    if (reasons[name] !== undefined) {
      if (value !== defaultValue)
        warn(`limits.${name} is ignored and stays ${defaultValue}: ${reasons[name]}`);
    } else if (value > defaultValue && CEILINGS.some((each) => each === name)) {
      warn(`limits.${name} is ignored and stays ${defaultValue}: it can only be lowered`);
    } else effective[name] = value;
  }
  return effective;
}
