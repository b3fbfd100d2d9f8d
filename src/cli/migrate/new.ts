import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { checkWithoutCluster, migrationFiles } from '../../app/index.ts';
import { codeOf, printable, QuorateError } from '../../common/base/index.ts';
import { splitStatements } from '../../common/sql/index.ts';
import { changeColumns, type FolderFormat, readFolder } from '../../migrations/index.ts';
import { type CommandInput, UsageError } from '../../settings/index.ts';
import type { Command } from '../command.ts';
import { findingLines } from './display/plan-lines.ts';
import { isNewFormat, NEW_FORMATS, type NewFile, newFile } from './new-file.ts';
import { declaredMigrations, FOLDER_OPTIONS, formatOf } from './source.ts';

const KINDS = ['expand', 'contract', 'breaking'];

export const newCommand: Command = {
  name: 'new',
  summary: 'create a new migration file',
  usage: 'quorate migrate new NAME -m DIRECTORY [options]',
  description:
    'Writes a file with the next number, in the format that the directory already uses. ' +
    'Creates the directory if necessary, and never overwrites a file. If you give neither --sql nor --change, ' +
    'write the statements into the file before you use the directory.',
  options: {
    '-m, --migrations DIRECTORY': 'the migrations directory',
    ...FOLDER_OPTIONS,
    '--kind KIND': `${KINDS.join(', ')}; default: judged by what the statements do`,
    '--sql TEXT': 'the SQL statements of the migration',
    '--change TEXT':
      'change the type or shape of columns while older instances are running; for a rename, use --sql',
    '--json': 'print JSON',
  },
  examples: [
    'quorate migrate new add_email -m migrations',
    "quorate migrate new add_email -m migrations --sql 'alter table user add email text'",
    "quorate migrate new name -m migrations --sql 'alter table user rename column full_name to name'",
    "quorate migrate new cents -m migrations --change 'item.usd to cents int set cents = round(usd * 100), usd = cents / 100.0'",
  ],
  maxArguments: 1,
  run: runNew,
};

async function runNew(input: CommandInput): Promise<number> {
  const [name = ''] = input.positionals;
  if (!/[\p{L}\p{N}]/u.test(name))
    throw new UsageError('give the migration a name, for example add_email');
  const kind = input.text('kind');
  const sql = input.text('sql');
  if (sql !== undefined && splitStatements(sql).length === 0) {
    throw new UsageError('--sql contains no statement');
  }
  if (kind !== undefined && !KINDS.includes(kind)) {
    throw new UsageError(
      `--kind must be one of ${KINDS.join(', ')}; backfills are declared in code`,
    );
  }
  const change = input.text('change');
  if (change !== undefined) {
    if (sql !== undefined || kind !== undefined) {
      throw new UsageError(
        '--change generates its own statements and kinds, so it cannot be combined with --sql or --kind',
      );
    }
    changeColumns(name, change);
  }
  const directory = input.required('migrations');
  const names = await namesIn(directory);
  const wanted = formatOf(input) ?? (await formatIn(directory, names, input.has('gaps')));
  if (!isNewFormat(wanted)) {
    const owner = `${printable(directory)} has the format ${wanted}, so new migrations must be created with drizzle-kit generate`;
    const reason =
      wanted === 'modules'
        ? 'migrations that are JavaScript modules must be created with their own tool'
        : owner;
    const why = `${reason}; this command supports the formats ${NEW_FORMATS.join(', ')}`;
    throw new QuorateError('MIGRATION_FOLDER', why);
  }
  const file = newFile(wanted, names, { name, kind, sql, change, nowMs: Date.now() });
  const path = await writeNewFile(directory, file);
  console.log(input.has('json') ? JSON.stringify({ path }) : printable(path));
  if (sql !== undefined || change !== undefined) await printFindings(input, path);
  return 0;
}

/**
 * Prints the findings of `migrate check` for the new file. Errors in reading the directory are ignored here; the next
 * command that needs the directory reports them.
 */
async function printFindings(input: CommandInput, path: string): Promise<void> {
  const declared = await declaredMigrations(input).catch(() => []);
  const findings = checkWithoutCluster(declared).filter(
    ({ level, migration }) => level !== 'info' && path.includes(migration),
  );
  for (const line of findingLines(findings)) console.error(line);
}

/** Lists the names in a directory. Returns an empty list if the directory does not exist. */
async function namesIn(directory: string): Promise<string[]> {
  try {
    return await readdir(directory);
  } catch (cause) {
    if (codeOf(cause) === 'ENOENT') return [];
    throw unusable(directory, 'cannot be read as a directory', cause);
  }
}

/** Detects which tool's layout (Flyway, Prisma, …) the directory uses, since a new file must use the same one. */
async function formatIn(directory: string, names: string[], gaps: boolean): Promise<FolderFormat> {
  if (names.every((name) => name.startsWith('.'))) return 'plain';
  if (names.includes('migration_lock.toml')) return 'prisma';
  return (await readFolder(migrationFiles, directory, { gaps })).format;
}

/** Writes a new file. Resolves to its path. Throws MIGRATION_FOLDER. */
export async function writeNewFile(directory: string, { path, text }: NewFile): Promise<string> {
  const file = join(directory, path);
  try {
    await mkdir(dirname(file), { recursive: true });
    await writeFile(file, text, { flag: 'wx' });
    return file;
  } catch (cause) {
    const exists = codeOf(cause) === 'EEXIST';
    const what = exists ? 'already exists, and was not overwritten' : 'cannot be written';
    throw unusable(file, what, cause);
  }
}

function unusable(path: string, what: string, cause: unknown): QuorateError {
  return new QuorateError('MIGRATION_FOLDER', `${printable(path)} ${what}`, { cause });
}
