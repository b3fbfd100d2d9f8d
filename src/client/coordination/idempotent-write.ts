import { QuorateError, type Value } from '../../common/base/index.ts';
import { digestOf } from '../../common/migration-rules/index.ts';
import { classify, NOW_MS } from '../../common/sql/index.ts';
import { NO_RESULT, type StatementResult } from '../../common/wire/index.ts';
import type { Call } from '../call.ts';
import { errorOfAllAttempts, invalidArgument, notExecuted } from '../call-errors.ts';
import type { StatementText } from '../links/link.ts';
import { withContext } from '../links/statement-context.ts';
import { rowFactory, StatementResultSet } from '../rows/results.ts';
import { packInFirstForm } from '../stored/coordination/packed-statement.ts';
import type {
  Args,
  CallOptions,
  Integers,
  ResultSet,
  RowForm,
  Transaction,
  Transactional,
} from '../types/index.ts';
import { CHECK_LOCK, isTransient, withTables } from './internal-tables.ts';
import { type Packed, packValue, unpackValue } from './packed-value.ts';

/** The newest `KEYS_MIN` idempotency keys are always kept, regardless of their age. At most `KEYS_MAX` are kept. */
const KEYS_MIN = 10_000;
const KEYS_MAX = 1_000_000;
const KEY_RETENTION_MS = 24 * 3_600_000;
const RETRY_MS = 50;
const KEY_LENGTH_MAX = 255;

const TABLES = [
  `create table if not exists __quorate_key (
    number integer primary key, key text not null unique, write text not null, answer text not null, at_ms integer not null
  )`,
  `create trigger if not exists __quorate_key_limit after insert on __quorate_key begin
    delete from __quorate_key where number in (select number from __quorate_key order by number limit 4)
    and (number <= new.number - ${KEYS_MAX} or (number <= new.number - ${KEYS_MIN} and at_ms < new.at_ms - ${KEY_RETENTION_MS}));
  end`,
];
const FIND_KEY = 'select write, answer from __quorate_key where key = ?';
const STORE_KEY = `insert into __quorate_key (key, write, answer, at_ms) values (?, ?, ?, ${NOW_MS})`;
/** Stores an idempotency key with its write's `changes()` and `last_insert_rowid()`, as the JSON of `StoredResult`. */
const STORE_KEY_WITH_COUNTERS = STORE_KEY.replace(
  '?, ?, ?',
  `?, ?, json_array(json_object('columns', json_array(), 'columnTypes', json_array(), 'rows', json_array(),
    'rowsAffected', changes(), 'lastInsertRowid', cast(last_insert_rowid() as text)))`,
);

/** Whether a statement returns no rows, only the counters `rowsAffected` and `lastInsertRowid`. */
function returnsOnlyCounters(sql: string): boolean {
  const statement = classify(sql);
  return statement.isDml && !statement.hasReturning();
}

/** The part of a statement's result that is stored as JSON with the idempotency key, to be returned on a retry. */
interface StoredResult extends Omit<StatementResult, 'lastInsertRowid'> {
  readonly rows: Packed[][];
  readonly lastInsertRowid: string;
}

/** An empty result, which stands in for that of the statement that checks whether a lock is still held (`CHECK_LOCK`). */
const CHECK_LOCK_RESULT: StoredResult = { ...NO_RESULT, rows: [], lastInsertRowid: '0' };

/** The results of a write that has an idempotency key, and the node that executed the write. */
interface WriteResults {
  readonly results: readonly StoredResult[];
  readonly executedBy: ResultSet['executedBy'];
}

/**
 * Runs a write at most once for its idempotency key. The result is stored with the key in the write's own transaction,
 * and later attempts return that result. So an attempt with an unknown outcome can be retried until the deadline of
 * `call`. Throws KEY_REUSED if the key was used for a different write.
 */
export async function idempotentWrite(
  database: Transactional,
  key: string,
  texts: readonly StatementText[],
  call: Call,
  signal: AbortSignal | undefined,
): Promise<WriteResults> {
  if (typeof key !== 'string' || key === '' || key.length > KEY_LENGTH_MAX) {
    throw invalidArgument(
      `key (the idempotency key) must be a string of 1 to ${KEY_LENGTH_MAX} characters`,
    );
  }
  // A hash of the statements detects a key that is reused for a different write. It omits the check that a lock is held
  // (`CHECK_LOCK`), since the lock's next holder repeats the same write with another lock token.
  const lockCheck = texts[0].sql === CHECK_LOCK ? texts[0] : undefined;
  const statements = lockCheck === undefined ? texts : texts.slice(1);
  const write = digestOf(JSON.stringify(statements.map(packStatement)));
  const earlier = digestOf(JSON.stringify(texts.map(packInFirstForm)));
  const inTransaction = async (tx: Transaction): Promise<WriteResults> => {
    if (lockCheck !== undefined) await tx.execute(statementOf(lockCheck));
    return (
      (await findStoredResults(tx, key, [write, earlier])) ??
      (await runAndStoreResults(tx, key, write, statements))
    );
  };
  // An idempotency key is usually new, so first send the write and the key as one batch, in one round trip. If that
  // fails, perhaps because the key exists, fall back to an interactive transaction that looks the key up.
  let usesBatch =
    texts.length === 1 && lockCheck === undefined && returnsOnlyCounters(texts[0].sql);
  let inDoubt: QuorateError | undefined;
  for (;;) {
    const options = { signal, timeoutMs: call.remainingMs, isInternal: true };
    const attempt = (): Promise<WriteResults> =>
      usesBatch
        ? runAsBatch(database, key, write, texts[0], options)
        : database.transaction(inTransaction, options);
    try {
      const { results, executedBy } = await withTables(database, TABLES, attempt);
      return {
        results: lockCheck === undefined ? results : [CHECK_LOCK_RESULT, ...results],
        executedBy,
      };
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      // If the key belongs to another write, no attempt of this one can commit.
      if (error.code === 'KEY_REUSED') throw error;
      // A statement that has met a defect may have stopped its node, and must not reach the next one (M40).
      const triesLookup = usesBatch && error.code !== 'INTERNAL';
      if (!triesLookup && !isTransient(error)) throw errorOfAllAttempts(error, inDoubt);
      if (error.outcome === 'unknown') inDoubt ??= error;
      if (call.ended !== undefined) throw inDoubt ?? notExecuted(error, true);
    }
    if (!usesBatch) await call.sleep(RETRY_MS).catch(() => undefined);
    if (call.ended !== undefined) throw inDoubt ?? notExecuted(call.ended, true);
    usesBatch = false;
  }
}

async function runAsBatch(
  database: Transactional,
  key: string,
  write: string,
  text: StatementText,
  options: CallOptions,
): Promise<WriteResults> {
  const statements = [statementOf(text), { sql: STORE_KEY_WITH_COUNTERS, args: [key, write] }];
  const [result] = await database.batch(statements, 'write', options);
  return { results: [pack(result)], executedBy: result.executedBy };
}

/** Returns the result stored for an idempotency key; undefined if the key is unused. Throws KEY_REUSED. */
async function findStoredResults(
  transaction: Transaction,
  key: string,
  digests: readonly unknown[],
): Promise<WriteResults | undefined> {
  const { rows, executedBy } = await transaction.execute(FIND_KEY, [key], { rows: 'indexed' });
  if (rows.length === 0) return undefined;
  const [{ write, answer }] = rows;
  if (digests.includes(write)) return { results: JSON.parse(String(answer)), executedBy };
  const text = `the idempotency key ${key} was already used for a committed write with different statements or values. If this call is a retry, that write has taken effect, so do not send it again. Otherwise use a new key for each write`;
  throw new QuorateError('KEY_REUSED', text, { outcome: 'rolled-back' });
}

/**
 * Runs the statements and stores their results with the idempotency key, in one transaction. So a retry finds either
 * both the changes and the key, or neither (ONCE).
 */
async function runAndStoreResults(
  transaction: Transaction,
  key: string,
  write: string,
  texts: readonly StatementText[],
): Promise<WriteResults> {
  const options = { rows: 'indexed', integers: 'bigint' } as const;
  const statements = texts.map(statementOf);
  const done =
    statements.length === 1
      ? [await transaction.execute(statements[0].sql, statements[0].args, options)]
      : await transaction.batch(statements, 'write', options);
  const answer = JSON.stringify(done.map(pack));
  const { executedBy } = await transaction.execute(STORE_KEY, [key, write, answer]);
  return { results: JSON.parse(answer), executedBy };
}

function statementOf({ sql, parameters }: StatementText): { sql: string; args: Args } {
  const { kind, values, context } = parameters;
  const args = kind === 'positional' ? values : Object.fromEntries(values);
  // A Date has become a string by now, and must still be checked.
  const hasDefaultDate = context?.hasDefaultDate === true;
  return { sql, args: hasDefaultDate ? withContext(args, { hasDefaultDate }) : args };
}

/** Normalises a statement for hashing, ignoring the order of named parameters and whether an integer is a bigint. */
function packStatement({ sql, parameters: { kind, values } }: StatementText): unknown {
  if (kind === 'positional') return [sql, values.map(packEqual)];
  const named = values.map(([name, value]) => [name, packEqual(value)] as const);
  return [sql, named.sort(([a], [b]) => (a < b ? -1 : 1))];
}

function packEqual(value: Value): Packed {
  const number = Number(value);
  return packValue(typeof value === 'bigint' && Number.isSafeInteger(number) ? number : value);
}

function pack(result: ResultSet): StoredResult {
  const { columns, columnTypes, rowsAffected, lastInsertRowid = 0n } = result;
  const rows = result.rows.map((row) => [...row].map(packValue));
  return { columns, columnTypes, rows, rowsAffected, lastInsertRowid: `${lastInsertRowid}` };
}

/** Rebuilds a write's stored result, with the row format and integer type that the caller has asked for. */
export function unpack(
  kept: StoredResult,
  form: RowForm,
  integers: Integers,
  end: Pick<ResultSet, 'index' | 'executedBy'>,
): ResultSet {
  const row = rowFactory(kept.columns, form);
  const rows = kept.rows.map((values) => row(values.map((value) => unpackValue(value, integers))));
  const result = { ...kept, lastInsertRowid: BigInt(kept.lastInsertRowid) };
  return new StatementResultSet(result, rows, form, end);
}
