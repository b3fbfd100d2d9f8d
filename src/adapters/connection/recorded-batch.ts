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
import { Marker, type MarkerRow } from './marker.ts';

/** Larger results are removed from their marker at once, since SQLite reads all of a row that a search passes. */
const KEPT_BYTES_MAX = 8 * 1024;
/** What a stored value takes apart from its text or blob, and a result apart from its rows. */
const VALUE_BYTES = 8;
const RESULT_BYTES = 24;

/** A write outside a transaction. */
export interface Write {
  readonly statements: readonly (BatchStatement & { readonly sql: string })[];
  readonly options: CallOptions;
}

/**
 * Sends a write and its record in one request to `on`, so that it shares a log entry with other writes. The record
 * keeps the results for the case that the answer is lost. Returns undefined, without any effect, if the write cannot be
 * recorded in this way.
 */
export async function sendRecorded<D extends object>(
  database: Transactional<D>,
  on: Transactional<D>,
  write: Write,
): Promise<ResultSet<D>[] | undefined> {
  const { statements, options } = write;
  const { tracker, random } = databaseHandleOf(database).context;
  const key = hasOnlyCounters(write) ? undefined : randomKey(random);
  // C dqlite would refuse the record too, but only after running the write, and later ones would overtake it.
  if (key !== undefined && tracker.leading?.protocol === 'plain') return undefined;
  return await Marker.use(database, async (marker) => {
    const recording = marker.statementsFor(key);
    let results: ResultSet<D>[];
    try {
      results = await on.batch([...statements, ...recording.statements], 'write', options);
      marker.noteRecorded();
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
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
    if (key !== undefined && bytesOf(results) > KEPT_BYTES_MAX) marker.dropResults(database);
    return results;
  });
}

/** Whether the whole result is the counters, which any leader can record. */
function hasOnlyCounters({ statements }: Write): boolean {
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
function refuse(error: QuorateError, own: number, added: number): undefined {
  const { statementIndex = 0, code, retryable } = error;
  if (code === 'TX_TOO_LARGE') return undefined;
  if (statementIndex < own) throw error;
  // A statement that has met a defect must not run again (M40).
  if (statementIndex < own + added && !retryable && code !== 'INTERNAL') return undefined;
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

/** Estimates the size of stored results. */
function bytesOf(results: readonly ResultSet<object>[]): number {
  let bytes = results.length * RESULT_BYTES;
  for (const { rows } of results) {
    for (const row of rows) {
      for (const value of Object.values(row))
        bytes += VALUE_BYTES + (typeof value === 'string' || isBytes(value) ? value.length : 0);
    }
  }
  return bytes;
}
