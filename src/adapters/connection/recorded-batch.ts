import {
  type BatchStatement,
  type CallOptions,
  databaseHandleOf,
  type ResultSet,
  storedResults,
  type Transactional,
} from '../../client/index.ts';
import { assert, isBytes, QuorateError, type Random } from '../../common/base/index.ts';
import { classify } from '../../common/sql/index.ts';
import { RESULTS_KEY_BYTES } from '../../common/wire/index.ts';
import { withDetails } from './failover.ts';
import { areLarge } from './large-results.ts';
import { CHECK_RESULTS, Marker, type MarkerRow } from './marker.ts';
import { REFUSED } from './write-order.ts';

/** The connections whose node has said that it lacks `CHECK_RESULTS`, as 0.9.0 does. Delete this in 0.11.0. */
const withoutRounds = new WeakSet<object>();

export function lacksRounds(leader: object | undefined): boolean {
  return leader !== undefined && withoutRounds.has(leader);
}

/** A write outside a transaction. */
export interface Write {
  readonly statements: readonly (BatchStatement & { readonly sql: string })[];
  readonly options: CallOptions;
}

/**
 * Sends a write and its record in one request to `on`, so that it shares a log entry with other writes. The record
 * keeps the results for the case that the answer is lost. In a `round`, the leader may refuse that. Returns undefined,
 * without any effect, if the write cannot be recorded for another reason.
 */
export async function sendRecorded<D extends object>(
  database: Transactional<D>,
  on: Transactional<D>,
  write: Write,
  round: bigint | undefined,
): Promise<ResultSet<D>[] | typeof REFUSED | undefined> {
  const { statements, options } = write;
  const { tracker, random } = databaseHandleOf(database).context;
  const { leading } = tracker;
  const key = hasOnlyCounters(write) ? undefined : randomKey(random);
  return await Marker.use(database, async (marker) => {
    const recording = marker.statementsFor(key, round);
    let results: ResultSet<D>[];
    try {
      results = await on.batch([...statements, ...recording.statements], 'write', options);
      marker.noteRecorded();
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      const isOlder = error.message.includes(`no such function: ${CHECK_RESULTS}`);
      if (isOlder && leading !== undefined && leading === tracker.leading)
        withoutRounds.add(leading);
      if (error.outcome !== 'unknown')
        return refuse(error, statements.length, recording.statements.length);
      const row = await marker.settle(database, error);
      // The rows have the form that the caller's options ask for.
      results = (
        key === undefined
          ? [resultFromCounters(statements[0].sql, row)]
          : resultsFromRow(database, write, key, row, recording.position)
      ) as ResultSet<D>[];
    }
    results.length = statements.length;
    // Only a leader of 0.9.0 stores large results. Delete this in 0.11.0.
    if (round === undefined && areLarge(results)) marker.dropResults(database);
    return results;
  });
}

/** Whether the whole result is the counters, which any leader can record. */
export function hasOnlyCounters({ statements }: Write): boolean {
  return statements.length === 1 && !classify(statements[0].sql).hasReturning();
}

/** The results are stored encrypted, and the key is dropped after the call. So deleted rows do not live on in a marker. */
function randomKey(random: Random): Uint8Array {
  const key = new Uint8Array(RESULTS_KEY_BYTES);
  for (let at = 0; at < key.length; at += 4) {
    const word = random.uint32();
    for (let i = 0; i < 4; i++) key[at + i] = word >>> (i * 8);
  }
  return key;
}

/** Throws the error of a batch, unless it may be due to the statements that were added to the application's `own`. */
function refuse(error: QuorateError, own: number, added: number): typeof REFUSED | undefined {
  const { statementIndex = 0, code, retryable } = error;
  if (code === 'TX_TOO_LARGE') return undefined;
  if (statementIndex < own) throw error;
  // A statement that has met a defect must not run again (M40).
  if (statementIndex < own + added && !retryable && code !== 'INTERNAL') {
    // A leader that lacks the function names it too, and likewise refuses the whole round.
    return error.message.includes(CHECK_RESULTS) ? REFUSED : undefined;
  }
  throw withDetails(error, { statementIndex: undefined });
}

function resultFromCounters(sql: string, { read, changes, rowid }: MarkerRow): ResultSet<object> {
  const [own, total] = String(changes).split(' ');
  // After other statements, `changes()` is left over from an earlier one.
  const rowsAffected = classify(sql).isDml ? Number(own) : 0;
  return Object.assign(read, {
    columns: [],
    columnTypes: [],
    rows: [],
    rowsAffected,
    lastInsertRowid: rowsAffected > 0 && typeof rowid === 'bigint' ? rowid : undefined,
    totalChanges: BigInt(total),
  });
}

/** `position` is the number of the marker's statements that have run before its record. */
function resultsFromRow(
  database: Transactional<object>,
  { statements, options }: Write,
  key: Uint8Array,
  { read, changes }: MarkerRow,
  position: number,
): ResultSet[] {
  const { defaults } = databaseHandleOf(database);
  const integers = options.integers ?? defaults.integers;
  const rows = options.rows ?? defaults.rows;
  assert(isBytes(changes), 'the marker of a committed write has no results');
  // The client may have put statements of its own first.
  return storedResults(changes, key, { integers, rows }, read).slice(-statements.length - position);
}
