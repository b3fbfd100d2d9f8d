// Runs a program through an API and on SQLite itself: what it is answered, and what is stored in the end, must be equal, or refused with a code.
import { createHash } from 'node:crypto';
import type { Database, Row } from '../../dist/index.js';
import type { Answer, Api, ApiSession } from './api.ts';
import { SCHEMA } from './programs.ts';
import { PlainSqlite, type Result } from './sqlite.ts';

interface Failure {
  readonly code: string;
  readonly message: string;
  readonly outcome?: string | undefined;
}

const PRIMARY: Readonly<Record<number, string>> = {
  1: 'SQLITE_ERROR',
  4: 'SQLITE_ABORT',
  6: 'SQLITE_LOCKED',
  19: 'SQLITE_CONSTRAINT',
  20: 'SQLITE_MISMATCH',
  21: 'SQLITE_MISUSE',
};

/** The error of Quorate below that of an API, whatever wraps it. */
function failureOf(error: unknown): Failure {
  let found: Record<string, unknown> | undefined;
  for (let at = error; typeof at === 'object' && at !== null; at = Reflect.get(at, 'cause')) {
    const each = at as Record<string, unknown>;
    const code = each.originalCode ?? each.code;
    if (typeof code === 'string') found = { ...each, code, message: each.message };
  }
  if (found === undefined) throw error;
  return found as unknown as Failure;
}

/** SQLite would have run it; here it is refused, and nothing of it is in effect. */
export function isRefusal({ code }: Pick<Failure, 'code'>): boolean {
  return !code.startsWith('SQLITE_') && code !== 'INTERNAL';
}

function plain(value: unknown): unknown {
  if (typeof value === 'bigint') return Number(value);
  // A large text would drown the message of a failure.
  if (typeof value === 'string' && value.length > 1_000)
    return `${value.length} characters, ${createHash('md5').update(value).digest('hex')}`;
  return value instanceof Uint8Array ? Buffer.from(value).toString('hex') : value;
}

function rowsOf({ rows, columns = [] }: Answer | Result, byName: boolean): unknown[] {
  return rows.map((row) => {
    if (!Array.isArray(row)) return entriesOf(row as Record<string, unknown>);
    if (!byName) return row.map(plain);
    return entriesOf(Object.fromEntries(columns.map((name, i) => [name, row[i]])));
  });
}

const entriesOf = (row: Readonly<Record<string, unknown>>): unknown[] =>
  Object.entries(row).map(([name, value]) => [name, plain(value)]);

function checkAnswer(answer: Answer, expected: Result): void {
  const byName = answer.rows.some((row) => !Array.isArray(row));
  equal('rows', rowsOf(answer, byName), rowsOf(expected, byName));
  if (answer.columns !== undefined && expected.columns.length > 0) {
    equal('columns', answer.columns, expected.columns);
  }
  if (answer.rowsAffected !== undefined) {
    equal('rows affected', answer.rowsAffected, expected.rowsAffected);
  }
}

function equal(what: string, actual: unknown, expected: unknown): void {
  const [is, shouldBe] = [actual, expected].map((value) => JSON.stringify(value));
  if (is !== shouldBe) throw new Error(`${what}: ${is}, and of SQLite ${shouldBe}`);
}

/** Everything that is stored, as text. */
export async function contentOf(
  run: (sql: string) => Promise<readonly Iterable<unknown>[]> | readonly Iterable<unknown>[],
): Promise<string> {
  const lines: string[] = [];
  const schema = await run(
    "select name, type, sql from sqlite_schema where name not like 'sqlite%' and name not glob '__quorate_*' order by name",
  );
  for (const [name, type, sql] of schema) {
    lines.push(`${sql}`);
    if (type !== 'table') continue;
    const rows = await run(`select * from "${name}" order by 1, 2`);
    lines.push(...rows.map((row) => JSON.stringify([...row].map(plain))));
  }
  return lines.join('\n');
}

const ROLLBACK = /^rollback(?! to)/i;
const COMMIT = /^(?:commit|end)/i;

/** Runs one statement on both. Returns the code of a refusal. */
async function step(
  { isAtomic = false, settlesOutcomes = false }: Api,
  session: ApiSession,
  sqlite: PlainSqlite,
  sql: string,
): Promise<string | undefined> {
  // One that a batch begins ends with it.
  if (isAtomic && sql.startsWith('savepoint')) return undefined;
  const wasInTransaction = Boolean(session.isInTransaction);
  let answer: Answer | undefined;
  let failure: Failure | undefined;
  try {
    answer = await session.run(sql);
  } catch (error) {
    failure = failureOf(error);
    if (isRefusal(failure)) return failure.code;
  }
  let expected: Result | undefined;
  let reason = '';
  try {
    const isWhole = isAtomic || (settlesOutcomes && !sqlite.inTransaction);
    expected = isWhole ? sqlite.runWhole(sql) : sqlite.run(sql);
  } catch (error) {
    reason = String(error);
    const code = PRIMARY[Number(Reflect.get(error as object, 'resultCode')) & 255] ?? '?';
    if (failure !== undefined) {
      if (!failure.code.startsWith(code)) equal('code', failure.code, code);
      // With Knex a transaction is over after a COMMIT that fails. One that a SAVEPOINT has begun is not its own.
      const isOver = wasInTransaction && session.isInTransaction === false;
      if (COMMIT.test(sql) && isOver && sqlite.inTransaction) {
        sqlite.run('rollback');
      }
      return undefined;
    }
  }
  if (failure !== undefined) throw new Error(`${failure.code} ${failure.message}, but it works`);
  if (answer === undefined) throw new Error('no answer');
  // Here a transaction that an error has ended is over when the program takes notice of it.
  if (expected === undefined && ROLLBACK.test(sql) && !sqlite.inTransaction) return undefined;
  if (expected === undefined) throw new Error(`it works, but SQLite says: ${reason}`);
  checkAnswer(answer, expected);
  return undefined;
}

/** Throws an error that tells where API and SQLite differ. `database` has `SCHEMA`; `count` gets the codes of refusals. */
export async function compare(
  api: Api,
  database: Database<Row>,
  statements: readonly string[],
  count: (refusal: string) => void = () => undefined,
): Promise<void> {
  const sqlite = new PlainSqlite(api.sparesOthers);
  for (const sql of SCHEMA) sqlite.run(sql);
  const session = await api.open(database.name);
  const done: string[] = [];
  try {
    for (const sql of statements) {
      const refusal = await step(api, session, sqlite, sql).catch((error) => {
        throw new Error(`${sql}: ${error.message ?? error}`, { cause: error });
      });
      done.push(refusal === undefined ? sql : `-- refused with ${refusal}: ${sql}`);
      if (refusal !== undefined) count(refusal);
    }
    await session.close().catch((error) => {
      const failure = failureOf(error);
      if (!isRefusal(failure)) throw error;
      count(failure.code);
    });
    if (sqlite.inTransaction) sqlite.run('rollback');
    equal(
      'stored',
      await contentOf((sql) => database.query(sql)),
      await contentOf((sql) => sqlite.run(sql).rows),
    );
  } catch (error) {
    await session.close().catch(() => undefined);
    const text = error instanceof Error ? error.message : String(error);
    throw new Error(`${api.name}: ${text}\nafter:\n${done.join(';\n')}`, { cause: error });
  } finally {
    sqlite.close();
  }
}
