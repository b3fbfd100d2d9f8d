import type { DatabaseConnection } from '../../../client/index.ts';
import { printable, QuorateError } from '../../../common/base/index.ts';
import { PG_DUMP_ADVICE, PG_DUMP_TITLE } from '../../../common/sql/index.ts';
import { UsageError } from '../../../settings/index.ts';
import { UndecodableFile } from '../../loading/encoding.ts';
import {
  describeKey,
  isForeignKeyViolation,
  withMissingReferences,
} from '../../loading/missing-references.ts';
import { unreadable } from '../../terminal/output.ts';
import type { ProgressLine } from '../../terminal/progress-line.ts';
import { columnsOf, creationOf, isView, type TableColumn } from './columns.ts';
import { requireKey } from './conflicts.ts';
import { openCsv } from './csv-rows.ts';
import { danglingRow } from './dangling-row.ts';
import { FileText } from './file-text.ts';
import { type Insert, Inserts } from './inserts.ts';
import { isJson, openJson } from './json-rows.ts';
import { type FileImport, nameOf, STANDARD_INPUT } from './options.ts';
import { counted, type FileRows } from './rows.ts';
import { type ImportTarget, ImportTransactions } from './transactions.ts';

/** The errors of a transaction that is too large, or too long for a token. */
const TOO_MUCH = /\btransaction(?:TotalMs|Bytes)\b|\bsingleEntryBytes\b/;

export interface ImportContext extends ImportTarget {
  readonly progress: ProgressLine;
}

interface Imported {
  readonly rows: number;
  /** What the user should know besides. */
  readonly notes: readonly string[];
}

/** A file that is matched with its table. */
interface Source {
  readonly rows: FileRows;
  readonly inserts: Inserts;
}

/**
 * Imports a CSV or JSON file, and creates its table if that is missing. Prints what it has skipped, and resolves to the
 * number of rows that were inserted or updated. Each error says what is stored of the file.
 */
export async function importFile(file: FileImport, context: ImportContext): Promise<number> {
  const { progress, signal } = context;
  const transactions = new ImportTransactions(file, context);
  const text = new FileText(file);
  const close = (): void => text.close();
  signal?.addEventListener('abort', close);
  try {
    const storing = store(file, text, transactions, context);
    const { rows, notes } = await storing.finally(() => progress.clear());
    for (const note of notes) console.error(printable(`${nameOf(file)}: ${note}`));
    return rows;
  } catch (error) {
    await transactions.rollBack();
    const failure = withFile(error, file, signal);
    throw failure === undefined ? error : transactions.withOutcome(failure);
  } finally {
    signal?.removeEventListener('abort', close);
    close();
  }
}

async function store(
  file: FileImport,
  text: FileText,
  transactions: ImportTransactions,
  { progress, signal }: ImportContext,
): Promise<Imported> {
  // Reading begins at once, since a stream that nobody reads has no listener for its errors.
  if (PG_DUMP_TITLE.test(await text.head(1)))
    throw new UndecodableFile(`${nameOf(file)} is neither CSV nor JSON. ${PG_DUMP_ADVICE}`);
  const table = await transactions.run((connection) => columnsOf(connection, file.table));
  const hasNoCount = await transactions.run((connection) => isView(connection, file.table));
  const source = await open(file, text, table);
  const { columns, newColumns } = source.rows;
  if (file.onConflict !== undefined)
    await transactions.run((connection) => requireKey(connection, file.table, columns));
  await transactions.begin(newColumns && creationOf(file.table, newColumns));
  try {
    await overlapped(converted(source), async (inserts) => {
      signal?.throwIfAborted();
      await transactions.add(inserts);
      progress.show(() => counted(transactions.rows, 'row'));
    });
    signal?.throwIfAborted();
    await transactions.commit();
  } catch (error) {
    if (source.rows.infersNulls && isNullRefused(error)) throw withNullRemedy(error);
    // Only a deferred key fails with SQLite's own error. The others have their line already.
    throw isForeignKeyViolation(error)
      ? await withLine(error, file, text.canReread, table, transactions.connection)
      : error;
  }
  const rows = hasNoCount ? transactions.rows : transactions.storedRows;
  const notes = [...source.rows.notes(), ...source.inserts.notes()];
  if (transactions.rows === 0) notes.push('the file contains no data rows');
  if (rows < transactions.rows) {
    const cause =
      file.onConflict === undefined ? "the table's ON CONFLICT or a trigger" : '--on-conflict';
    notes.push(`skipped ${counted(transactions.rows - rows, 'row')} because of ${cause}`);
  }
  return { rows, notes };
}

async function open(
  file: FileImport,
  text: FileText,
  table: readonly TableColumn[],
): Promise<Source> {
  const openRows = (await isJson(text, file)) ? openJson : openCsv;
  const rows = await openRows(text, file, table);
  return { rows, inserts: new Inserts(file, rows.newColumns ?? table, rows.hasTypes) };
}

async function* converted({ rows, inserts }: Source): AsyncGenerator<Insert[], void, undefined> {
  for await (const group of rows.groups()) yield group.map((row) => inserts.convert(row));
}

/** Calls `use` for one item after another, and produces the next meanwhile. The error of the earlier item wins. */
async function overlapped<T>(
  items: AsyncIterable<T>,
  use: (item: T) => Promise<void>,
): Promise<void> {
  let using: Promise<void> | undefined;
  try {
    for await (const item of items) {
      await using;
      using = use(item);
      using.catch(() => undefined);
    }
  } finally {
    await using;
  }
}

function isNullRefused(error: unknown): error is QuorateError {
  const cause = error instanceof QuorateError ? error.cause : undefined;
  return cause instanceof QuorateError && cause.extendedCode === 'SQLITE_CONSTRAINT_NOTNULL';
}

function withNullRemedy(error: QuorateError): QuorateError {
  const message = `${error.message}. Empty cells were read as NULL, because the file writes empty strings as "". To keep them as empty strings, pass --null with a text that no cell has, such as --null NULL`;
  return new QuorateError(error.code, message, { cause: error, outcome: error.outcome });
}

/** Extends the foreign key error of a failed COMMIT with the line and column at fault, or else with the stored rows. */
async function withLine(
  error: QuorateError,
  file: FileImport,
  canReread: boolean,
  table: readonly TableColumn[],
  connection: DatabaseConnection,
): Promise<QuorateError> {
  const search = async (text: FileText): ReturnType<typeof danglingRow> => {
    try {
      return await danglingRow(connection, file.table, converted(await open(file, text, table)));
    } finally {
      text.close();
    }
  };
  // The search fails for a table without rowids.
  const found = canReread ? await search(new FileText(file)).catch(() => undefined) : undefined;
  if (found === undefined) return await withMissingReferences(connection, error);
  const message = `line ${found.line}: ${error.message}: ${describeKey(found.key)}`;
  return new QuorateError(error.code, message, { cause: error });
}

/** Returns the error with the name of the file; undefined for a defect. */
function withFile(
  error: unknown,
  file: FileImport,
  signal: AbortSignal | undefined,
): QuorateError | undefined {
  const name = nameOf(file);
  const outcome = error instanceof QuorateError ? error.outcome : undefined;
  if (signal?.aborted) return new QuorateError('INTERRUPTED', 'stopped by Ctrl-C', { outcome });
  if (!(error instanceof QuorateError)) return unreadable(name, error);
  if (error instanceof UndecodableFile || error instanceof UsageError) return error;
  const place = /^(?:at )?line \d/.test(error.message) ? `${name} ` : `${name}: `;
  const remedy = TOO_MUCH.test(error.message) ? remedyForTooMuch(file) : '';
  const details = { outcome, retryable: error.retryable, cause: error };
  return new QuorateError(error.code, place + error.message + remedy, details);
}

/** A batch stays open while it waits for rows, so no size of batch helps with a pipe that stalls. */
function remedyForTooMuch({ batchRows, path }: FileImport): string {
  const option = batchRows === undefined ? '--batch' : 'a smaller --batch';
  const pause = path === STANDARD_INPUT ? '. If the input pauses, save it to a file first' : '';
  return `. To commit in smaller parts, use ${option}${pause}`;
}
