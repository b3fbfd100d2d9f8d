import { createReadStream, statSync } from 'node:fs';
import type { DatabaseConnection } from '../../../client/index.ts';
import { printable, QuorateError } from '../../../common/base/index.ts';
import { quoteIdentifier } from '../../../common/sql/index.ts';
import { UsageError } from '../../../settings/index.ts';
import { decodedText, encodingOf, UndecodableFile } from '../../loading/encoding.ts';
import {
  describeKey,
  isForeignKeyViolation,
  withMissingReferences,
} from '../../loading/missing-references.ts';
import { unreadable } from '../../terminal/output.ts';
import { headerOf, layoutFor, type TableColumn } from '../csv/columns.ts';
import { CsvReader, type CsvRow } from '../csv/csv-reader.ts';
import { danglingRow } from '../csv/dangling-row.ts';
import { type CellRules, RowWriter } from '../csv/row-writer.ts';
import { declaredSeparator, hasBlanks, separatorOf } from '../csv/separator.ts';
import type { ShellSession } from '../shell-session.ts';
import type { ShellCommands } from './shell-command.ts';

const USAGE =
  '[--skip N] [--null TEXT] [--decimal-comma] [--no-quotes] [--encoding NAME] FILE TABLE';
/** Number of CSV rows that are read first, to find the header row, any caption lines above it, and the columns. */
const HEAD_ROWS = 20;

interface ImportFlags extends CellRules {
  /** Number of leading rows to skip (--skip). By default, the header and any caption above it are detected. */
  skipped?: number;
  /** Text encoding of the CSV file. Default: the shell's `.encoding`. */
  encoding?: string;
  hasPlainQuotes?: boolean;
  isVerbose?: boolean;
}

type ImportOptions = Readonly<ImportFlags & { path: string; table: string }>;

function parse(words: readonly string[]): ImportOptions {
  const positionals: string[] = [];
  const flags: ImportFlags = {};
  for (let i = 0; i < words.length; i++) {
    const word = words[i].replace(/^--?(?=[a-z])/, '--');
    if (word === '--skip') flags.skipped = Number(words[++i]);
    else if (word === '--null') flags.nullText = words[++i] ?? '';
    else if (word === '--encoding') flags.encoding = encodingOf(words[++i] ?? '');
    else if (word === '--decimal-comma') flags.hasDecimalComma = true;
    else if (word === '--no-quotes') flags.hasPlainQuotes = true;
    else if (word === '--v') flags.isVerbose = true;
    else if (word === '--schema') {
      if (words[++i] !== 'main') throw new UsageError('.import supports only --schema main');
    } else if (word !== '--csv') {
      if (word.startsWith('--'))
        throw new UsageError(`.import has no option ${word}; usage: .import ${USAGE}`);
      positionals.push(word);
    }
  }
  const [path, table] = positionals;
  if (positionals.length !== 2 || !Number.isInteger(flags.skipped ?? 0)) {
    throw new UsageError(`usage: .import ${USAGE}`);
  }
  if (path.startsWith('|'))
    throw new UsageError(
      '.import cannot read from a command (|), because the shell does not run other programs; specify a file',
    );
  return { ...flags, path, table };
}

/** Returns the rows of a file in groups, as they arrive. */
async function* rowGroups(
  session: ShellSession,
  { path, encoding = session.encoding, hasPlainQuotes = false }: ImportOptions,
): AsyncGenerator<CsvRow[], void, undefined> {
  const options = { name: path, encoding };
  let reader: CsvReader | undefined;
  for await (const piece of decodedText(createReadStream(path), options)) {
    session.checkSignal();
    if (piece === '') continue;
    let text = piece;
    if (reader === undefined) {
      const first = /^[^\n]*\n?/.exec(piece)?.[0] ?? '';
      const declared = declaredSeparator(first);
      // Blank out Excel's `sep=;` line, which only declares the separator. Removing it would shift the line numbers.
      if (declared !== undefined) text = `\n${piece.slice(first.length)}`;
      const separator =
        session.output.settings.separator ?? declared ?? separatorOf(piece, hasPlainQuotes);
      const isSpaced = hasBlanks(piece, separator, hasPlainQuotes);
      reader = new CsvReader(separator, { hasBlanks: isSpaced, hasPlainQuotes });
    }
    yield reader.add(text);
  }
  if (reader !== undefined) yield reader.end();
}

/** Imports a file atomically: in a savepoint if a transaction is already open, otherwise in a new transaction. */
async function storeAtomically(session: ShellSession, options: ImportOptions): Promise<RowWriter> {
  const connection = await session.connection();
  const isNested = connection.inTransaction;
  await connection.execute(isNested ? 'SAVEPOINT quorate_import' : 'BEGIN IMMEDIATE');
  try {
    const writer = await store(session, connection, options);
    await connection
      .execute(isNested ? 'RELEASE quorate_import' : 'COMMIT')
      .catch(async (error: unknown) => {
        throw isForeignKeyViolation(error)
          ? await withLine(session, options, writer, error)
          : error;
      });
    return writer;
  } catch (error) {
    const undo = isNested ? ['ROLLBACK TO quorate_import', 'RELEASE quorate_import'] : ['ROLLBACK'];
    // The rollback fails if SQLite has already rolled the transaction back by itself, which is harmless.
    for (const sql of undo) await connection.execute(sql).catch(() => undefined);
    throw error;
  }
}

/** Extends the foreign key error of a failed COMMIT with the line and column at fault, or else with the stored rows. */
async function withLine(
  session: ShellSession,
  options: ImportOptions,
  { layout }: RowWriter,
  error: QuorateError,
): Promise<QuorateError> {
  const connection = await session.connection();
  // A pipe cannot be read again, and the search fails for a table without rowids.
  const found = statSync(options.path).isFile()
    ? await danglingRow(connection, options.table, layout, rowGroups(session, options)).catch(
        () => undefined,
      )
    : undefined;
  if (found === undefined) return await withMissingReferences(connection, error);
  const message = `line ${found.line}: ${error.message}: ${describeKey(found.key)}`;
  return new QuorateError(error.code, message, { cause: error, outcome: 'rolled-back' });
}

/** Starts an import: creates the table if it is missing, and returns a `RowWriter` with the first rows queued. */
async function begin(
  connection: DatabaseConnection,
  options: ImportOptions,
  head: readonly CsvRow[],
): Promise<RowWriter> {
  const { skipped } = options;
  const columns = await connection.query<TableColumn & { name: string }>(
    // Leave out hidden columns of virtual tables, as `SELECT *` does.
    'SELECT name, type, hidden > 1 AS isGenerated FROM pragma_table_xinfo(?) WHERE hidden <> 1',
    [options.table],
  );
  const isNew = columns.length === 0;
  const layout = isNew ? headerOf(head, skipped) : layoutFor(columns, head, skipped);
  if (isNew) {
    const made = layout.columns.map(({ name }) => `${quoteIdentifier(name)} TEXT`).join(', ');
    await connection.execute(`CREATE TABLE ${quoteIdentifier(options.table)}(${made})`);
  }
  const writer = new RowWriter(connection, options.table, layout, options);
  for (const row of layout.rows) await writer.add(row);
  return writer;
}

async function importFile(session: ShellSession, words: readonly string[]): Promise<void> {
  const options = parse(words);
  const { separator } = session.output.settings;
  if (separator !== undefined && separator.length !== 1) {
    throw new UsageError(
      `.import needs a single-character separator, but .separator is set to "${separator}"; type .mode csv to reset it`,
    );
  }
  const writer = await storeAtomically(session, options)
    .catch((error: unknown) => Promise.reject(notImported(error, options.path)))
    .finally(() => session.output.progress.clear());
  for (const note of writer.notes()) console.error(printable(`${options.path}: ${note}`));
  if (options.isVerbose) session.output.line(`${writer.rows} rows`);
}

async function store(
  session: ShellSession,
  connection: DatabaseConnection,
  options: ImportOptions,
): Promise<RowWriter> {
  const head: CsvRow[] = [];
  let writer: RowWriter | undefined;
  for await (const rows of rowGroups(session, options)) {
    if (writer === undefined) {
      for (const row of rows) head.push(row);
      const isEnough = head.length >= HEAD_ROWS + (options.skipped ?? 0);
      if (isEnough) writer = await begin(connection, options, head);
    } else {
      for (const row of rows) await writer.add(row);
      session.output.progress.show(() => `${writer?.rows} rows`);
    }
  }
  writer ??= await begin(connection, options, head);
  await writer.end();
  return writer;
}

function notImported(error: unknown, path: string): unknown {
  if (!(error instanceof QuorateError)) return unreadable(path, error) ?? error;
  const where = error instanceof UndecodableFile ? '' : `${path} `;
  const { outcome, retryable } = error;
  const message = `${where}${error.message}${outcome === 'unknown' ? '' : '; nothing was imported'}`;
  return new QuorateError(error.code, message, { outcome, retryable, cause: error });
}

export const IMPORT_COMMAND: ShellCommands = {
  [`.import ${USAGE}`]: {
    help: 'import a CSV file into a table, and create the table if it does not exist',
    run: importFile,
  },
};
