// Several statements in one call: a script ends with the first that fails, and a batch takes everything back then.
import type { Database, QuorateError, Row } from '../../dist/index.js';
import { contentOf, isRefusal } from './comparison.ts';
import { SCHEMA } from './programs.ts';
import { PlainSqlite } from './sqlite.ts';

export type Way = 'db.executeMultiple' | 'connection.executeMultiple' | 'db.batch' | 'tx.batch';
export const WAYS: readonly Way[] = [
  'db.executeMultiple',
  'connection.executeMultiple',
  'db.batch',
  'tx.batch',
];

async function send(database: Database<Row>, way: Way, texts: readonly string[]): Promise<void> {
  if (way === 'db.executeMultiple') await database.executeMultiple(texts.join(';\n'));
  else if (way === 'db.batch') await database.batch(texts);
  else if (way === 'tx.batch') await database.transaction((tx) => tx.batch(texts));
  else {
    const connection = await database.connection();
    try {
      await connection.executeMultiple(texts.join(';\n'));
    } finally {
      await connection.close();
    }
  }
}

function expect(sqlite: PlainSqlite, sql: string, fails: boolean): void {
  let reason: unknown;
  try {
    sqlite.run(sql);
  } catch (error) {
    reason = error;
  }
  if (fails === (reason !== undefined)) return;
  throw new Error(`${sql}: SQLite says ${reason ?? 'that it works'}`);
}

/** Throws an error that tells where the call and SQLite differ. `database` has `SCHEMA`. */
export async function compareTexts(
  database: Database<Row>,
  way: Way,
  texts: readonly string[],
  count: (refusal: string) => void = () => undefined,
): Promise<void> {
  const sqlite = new PlainSqlite();
  for (const sql of SCHEMA) sqlite.run(sql);
  const isScript = way.endsWith('Multiple');
  const failure = await send(database, way, texts).then(
    () => undefined,
    (error: QuorateError) => error,
  );
  const isRefused = failure !== undefined && isRefusal(failure);
  if (isRefused) count(failure.code);
  // What fails and is none of them is the COMMIT.
  const all = isScript ? texts : ['begin', ...texts, 'commit'];
  // A script that leaves a transaction open has run to its end.
  const failed = failure?.statementIndex ?? texts.length;
  const end = failure === undefined ? all.length : failed + (isScript ? 0 : 1);
  try {
    for (const sql of all.slice(0, end)) if (!isRefused || isScript) expect(sqlite, sql, false);
    if (failure !== undefined && !isRefused) expect(sqlite, all[end], true);
    if (sqlite.inTransaction) sqlite.run('rollback');
    const stored = await contentOf((sql) => database.query(sql));
    const should = await contentOf((sql) => sqlite.run(sql).rows);
    if (stored !== should) throw new Error(`stored\n${stored}\nand of SQLite\n${should}`);
  } catch (error) {
    const said = failure === undefined ? 'it works' : `${failure.code} ${failure.message}`;
    const text = error instanceof Error ? error.message : String(error);
    throw new Error(`${way}: ${said} at ${end}, ${text}\nof\n${texts.join(';\n')}`, {
      cause: error,
    });
  } finally {
    sqlite.close();
  }
}
