import type { DatabaseConnection, Executor } from '../../../client/index.ts';
import { QuorateError, type Value } from '../../../common/base/index.ts';
import { quoteIdentifier } from '../../../common/sql/index.ts';
import { DumpedIndex, type ExternalIndex } from '../../../host/index.ts';
import { computedColumns, fts5Command, keepsNumbers, loadUnchanged } from './external-index.ts';
import { type KeptRowids, mayBeReordered } from './rowids.ts';
import { countRows } from './tables.ts';

const ROWIDS_PER_STATEMENT = 10_000;

/**
 * Fills a full-text index without content of its own, so that it finds the same rows as the index in the dump, whose shadow
 * tables `inserts` fill. Throws NOT_SUPPORTED if that is impossible.
 *
 * If the dump has kept the rowids, the index is loaded unchanged. Otherwise, or if the leader does not allow that, the
 * index is compared with the loaded rows, to find out which of them it had.
 */
export async function loadIndex(
  connection: DatabaseConnection,
  index: ExternalIndex,
  inserts: readonly string[],
  rowids: KeptRowids,
): Promise<void> {
  const { name, content } = index;
  const isKept = await keepsNumbers(connection, index, rowids);
  let refusal = isKept ? await loadUnchanged(connection, name, inserts) : undefined;
  if (isKept && refusal === undefined) return;
  if (content === '') throw notLoaded(name, refusal);
  const computed = await computedColumns(connection, name, content);
  const dumped = new DumpedIndex(index, inserts, computed);
  try {
    if (computed.length === 0) {
      const refill = await refillStatements(connection, index, dumped);
      for (const statement of refill ?? []) await connection.execute(statement);
      if (refill !== undefined) return;
    } else if (!isKept && (await hasSameRowids(connection, index, dumped))) {
      refusal = await loadUnchanged(connection, name, inserts);
      if (refusal === undefined) return;
    }
  } finally {
    dumped.close();
  }
  throw notLoaded(name, refusal);
}

/** `refusal` is why the index was not loaded unchanged; undefined = the dump lacks the rowids. */
function notLoaded(name: string, refusal: QuorateError | undefined): QuorateError {
  const restore = 'load the database file with quorate restore';
  const why =
    refusal === undefined
      ? `refers to rowids that the dump has not kept, so searches could find other rows than in the source. Dump the source with .dump --preserve-rowids, or ${restore}`
      : `cannot be filled from its table, and the leader has refused to load it unchanged (${refusal.message}). That needs an intact index, a leader that runs Quorate, and a certificate instead of a token. Or ${restore}`;
  return new QuorateError('NOT_SUPPORTED', `the full-text index ${name} ${why}`);
}

/** Returns the statements that fill the index from its table; undefined if the words do not show which rows belong in it. */
async function refillStatements(
  connection: Executor,
  index: ExternalIndex,
  dumped: DumpedIndex,
): Promise<string[] | undefined> {
  const { name, content } = index;
  const { rowids } = dumped;
  const rebuild = [fts5Command(name, 'rebuild')];
  // A dump without rowids closes the gaps between the rows, and keeps their order.
  const former = rowsAs(connection, index, dumped, (rowid, position) =>
    Number(rowids[position]) >= Number(rowid) ? rowids[position] : undefined,
  );
  const isComplete = rowids.length === (await countRows(connection, content));
  if (isComplete && (await dumped.matches(former))) return rebuild;
  if (await hasSameRowids(connection, index, dumped)) return indexOnly(index, rowids);
  // The list may lack rows without a word, and have rows that are gone, since a REPLACE fires no delete trigger.
  const all = rowsAs(connection, index, dumped, (rowid) => rowid);
  const order = (await mayBeReordered(connection, content)) ? 'any' : 'same';
  return (await dumped.includes(all, order)) ? rebuild : undefined;
}

/** Whether each rowid in the index still belongs to a row with the same words. */
function hasSameRowids(
  connection: Executor,
  index: ExternalIndex,
  dumped: DumpedIndex,
): Promise<boolean> {
  const listed = new Set(dumped.rowids.map(String));
  return dumped.matches(
    rowsAs(connection, index, dumped, (rowid) => (listed.has(String(rowid)) ? rowid : undefined)),
  );
}

/** Yields the loaded rows under the rowids that they may have had in the source; undefined leaves a row out. */
async function* rowsAs(
  connection: Executor,
  { content, key }: ExternalIndex,
  { columns }: DumpedIndex,
  rowidOf: (rowid: Value, position: number) => Value | undefined,
): AsyncGenerator<Value[]> {
  // FTS5 reads any value as the bytes of a string, which need not be valid UTF-8.
  const values = columns.map((column) => `CAST(${quoteIdentifier(column)} AS BLOB)`);
  const query = `SELECT ${[quoteIdentifier(key), ...values].join(',')} FROM ${quoteIdentifier(content)} ORDER BY 1`;
  let position = 0;
  for await (const row of connection.stream(query, [], { integers: 'bigint' })) {
    const [own, ...rest] = Array.from<Value>(row);
    const rowid = rowidOf(own, position++);
    if (rowid !== undefined) yield [rowid, ...rest];
  }
}

function indexOnly(
  { name, content, key, columns }: ExternalIndex,
  rowids: readonly Value[],
): string[] {
  const [id, list] = [quoteIdentifier(key), columns.map(quoteIdentifier).join(',')];
  const copy = `INSERT INTO ${quoteIdentifier(name)}(rowid,${list}) SELECT ${id},${list} FROM ${quoteIdentifier(content)}`;
  const statements = [fts5Command(name, 'delete-all')];
  for (let at = 0; at < rowids.length; at += ROWIDS_PER_STATEMENT) {
    statements.push(
      `${copy} WHERE ${id} IN (${rowids.slice(at, at + ROWIDS_PER_STATEMENT).join(',')})`,
    );
  }
  return statements;
}
