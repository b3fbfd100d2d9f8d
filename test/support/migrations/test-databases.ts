import process from 'node:process';
import { expect, vi } from 'vitest';
import { quoteIdentifier } from '../../../src/common/sql/index.ts';
import {
  type Database,
  type OpenOptions,
  openDatabase,
  type PlainRow,
} from '../../../src/index.ts';
import { directoryForTest } from '../temporary-directory.ts';

/**
 * The columns of Quorate's own tables that say who has applied a migration, and when. Their values differ in length from
 * run to run, and so can the number of pages, and the page on which a later table begins.
 */
const OF_THE_RUN = new Set([
  'run_id',
  'by_participant',
  'started_ms',
  'finished_ms',
  'at_ms',
  'by_operator',
  'token',
  'pages',
]);

export interface TestDatabase {
  /** The same for two databases only if one is a copy of the other. */
  readonly run: unknown;
  /** The header, the schema, and the rows of all tables but that of the running instances. */
  readonly content: Readonly<Record<string, unknown>>;
}

/** Makes `openDatabase` work as in the tests of a project that has run none so far. Returns its directory. */
export function enterNewProject(): string {
  const directory = directoryForTest('project');
  vi.stubEnv('NODE_ENV', 'test');
  vi.spyOn(process, 'cwd').mockReturnValue(directory);
  vi.spyOn(console, 'error').mockImplementation(() => undefined);
  return directory;
}

/** Opens a test's database, and returns what it has. */
export async function openedBy(options: OpenOptions): Promise<TestDatabase> {
  await using database = await openDatabase({ ...options, rows: 'plain' });
  const runs = await database.query('select run_id from __quorate_schema_history order by seq');
  return { run: runs.at(-1)?.run_id, content: await contentOf(database) };
}

export async function contentOf(database: Database<PlainRow>): Promise<TestDatabase['content']> {
  const content: Record<string, unknown> = {
    header: await database.query('select * from pragma_user_version, pragma_application_id'),
  };
  const tables = await database.query(
    `select name, wr from pragma_table_list
      where schema = 'main' and type in ('table', 'shadow') and name <> '__quorate_schema_member'`,
  );
  for (const { name, wr } of tables) {
    const table = String(name);
    const all = `select ${wr ? '' : '_rowid_ as _rowid_,'} * from ${quoteIdentifier(table)}`;
    const isOfRun = (column: string): boolean =>
      table === 'sqlite_schema'
        ? column === 'rootpage'
        : table.startsWith('__quorate_') && OF_THE_RUN.has(column);
    content[table] = (await database.query(all)).map((row) =>
      Object.entries(row).filter(([column]) => !isOfRun(column)),
    );
  }
  return content;
}

/**
 * Opens a test's database twice, and once more in another project, where the migrations must run. Returns what has
 * happened the second time, after checking that a failure or a copy is the same as in that replay.
 */
export async function compareWithReplay(
  options: OpenOptions,
): Promise<'copied' | 'replayed' | 'refused'> {
  const attempt = (): Promise<TestDatabase | string> => openedBy(options).catch(String);
  enterNewProject();
  const [first, second] = [await attempt(), await attempt()];
  if (typeof first === 'string' || typeof second === 'string') {
    expect(second).toEqual(first);
    return 'refused';
  }
  if (second.run !== first.run) return 'replayed';
  enterNewProject();
  const replay = await openedBy(options);
  expect(replay.run).not.toBe(first.run);
  expect(second.content).toEqual(replay.content);
  return 'copied';
}
