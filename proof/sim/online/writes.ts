import type { Database, Transactional } from '../../../src/client/index.ts';
import { type Random, randomBelow } from '../../../src/common/base/index.ts';
import { quoteText } from '../../../src/common/sql/index.ts';
import { checkOutcomes, type Outcome } from '../checkers/index.ts';
import { outcomeOf, refuse } from '../workloads/expected-errors.ts';
import { isClosed, isFenced } from '../workloads/schema-copy.ts';
import { type Actor, CALL_MS } from '../workloads/workload.ts';
import { COLUMNS, drawNote, drawRow, OWNERS, pick, ROWS, SINGLE_ROWS } from './plan.ts';

const OPTIONS = { timeoutMs: CALL_MS };
const PIPELINE_LENGTH = 3;
/** Too long for the application's thread, so the transaction moves to the SQL thread. */
const LARGE = `SELECT length('${'x'.repeat(70_000)}')`;

const PATHS = [
  'single',
  'single in dqlite',
  'batch',
  'batch of a release',
  'transaction',
  'transaction of a release',
  'large transaction',
  'rolled back',
  'pipelined',
  'concurrent',
  'connection',
  'dqlite',
] as const;
type Path = (typeof PATHS)[number];

/** A statement that runs alone, and so cannot add itself to the journal. No other write touches its row. */
interface Single {
  readonly sql: string;
  /** A query that returns a row if the statement has taken effect. */
  readonly probe: string;
}

/** Writes to `article` on every path. Each transaction also stores its statements in `journal`, in the order of commits. */
export class Writes {
  readonly #told = new Map<number, Outcome>();
  readonly #singles = new Map<number, Single>();
  #lastToken = 0;

  get acknowledged(): number {
    return [...this.#told.values()].filter((outcome) => outcome === 'ok').length;
  }

  /** `release` is the handle of an instance that declares its migrations. */
  async step(actor: Actor, release: Database): Promise<void> {
    const path = pick(actor.random, PATHS);
    const length = path === 'pipelined' ? PIPELINE_LENGTH : 1;
    await Promise.all(Array.from({ length }, () => this.#write(actor, release, path)));
  }

  async #write(actor: Actor, release: Database, path: Path): Promise<void> {
    const token = ++this.#lastToken;
    let statements: readonly string[];
    if (path.startsWith('single')) {
      if (this.#singles.size === SINGLE_ROWS) return;
      const single = drawSingle(actor.random, -1 - this.#singles.size);
      this.#singles.set(token, single);
      statements = [single.sql];
    } else {
      const own = [...drawChange(actor.random), ...drawChange(actor.random)];
      const entry = `INSERT INTO journal (token, sql) VALUES (${token}, ${quoteText(own.join(';'))})`;
      statements = [...own, entry];
    }
    const outcome = await send(actor, release, path, statements).catch((error: unknown) => {
      if (isClosed(error)) return 'unknown';
      return isFenced(error) ? 'failed' : outcomeOf(error);
    });
    this.#told.set(token, outcome);
  }

  /** Returns the SQL of the writes that took effect, in order. Throws Violation if a client was told otherwise. */
  async committed(database: Database): Promise<string[]> {
    const journal = await database.query('SELECT token, sql FROM journal ORDER BY position');
    const found = journal.map(({ token, sql }) => ({ token: Number(token), sql: String(sql) }));
    const singles = [...this.#singles];
    const probes = await database.batch(
      ['SELECT 1', ...singles.map(([, { probe }]) => probe)],
      'read',
    );
    for (const [i, [token, { sql }]] of singles.entries()) {
      if (probes[i + 1].rows.length > 0) found.push({ token, sql });
    }
    const tokens = found.map(({ token }) => token);
    refuse('online', checkOutcomes(this.#told, tokens));
    return found.map(({ sql }) => sql);
  }
}

function drawSingle(random: Random, id: number): Single {
  const row = `SELECT 1 FROM article WHERE id = ${id}`;
  if (id % 2 !== 0) {
    return { sql: `INSERT INTO article (${COLUMNS}) VALUES ${drawRow(random, id)}`, probe: row };
  }
  return random.float() < 0.3
    ? { sql: `DELETE FROM article WHERE id = ${id}`, probe: `SELECT 1 WHERE NOT EXISTS (${row})` }
    : {
        sql: `UPDATE article SET qty = -1, note = ${drawNote(random)} WHERE id = ${id}`,
        probe: `${row} AND qty = -1`,
      };
}

/** Returns statements that never fail. Several delete rows that they do not name, by REPLACE or a foreign key. */
function drawChange(random: Random): string[] {
  const [id, other] = [randomBelow(random, ROWS), randomBelow(random, ROWS + 100)];
  const owner = randomBelow(random, OWNERS);
  const into = `INTO article (${COLUMNS}) VALUES`;
  return pick(random, [
    [`INSERT OR IGNORE ${into} ${drawRow(random, other)}`],
    [`INSERT OR REPLACE ${into} ${drawRow(random, other, `C${id}`)}`],
    [
      `INSERT ${into} ${drawRow(random, id, `u${random.uint32()}`)} ON CONFLICT (id) DO UPDATE SET note = excluded.note`,
    ],
    [`UPDATE article SET note = ${drawNote(random)} WHERE id = ${id}`],
    [`UPDATE article SET qty = (qty + 1) % 9 WHERE id BETWEEN ${id} AND ${id + 5}`],
    [`UPDATE OR REPLACE article SET code = 'c${other}' WHERE id = ${id}`],
    [`UPDATE OR IGNORE article SET id = ${other} WHERE id = ${id}`],
    [`DELETE FROM article WHERE id = ${id}`],
    [
      `DELETE FROM owner WHERE id = ${owner} AND ${id % 4} = 0`,
      `INSERT OR IGNORE INTO owner VALUES (${owner})`,
    ],
  ]);
}

async function send(
  actor: Actor,
  release: Database,
  path: Path,
  statements: readonly string[],
): Promise<Outcome> {
  const { database, pipelined = database } = actor;
  switch (path) {
    case 'single':
      await database.execute(statements[0], [], OPTIONS);
      return 'ok';
    case 'batch':
    case 'batch of a release':
      await (path === 'batch' ? database : release).batch([...statements], 'write', OPTIONS);
      return 'ok';
    case 'single in dqlite':
      return inDqlite(actor, statements);
    case 'dqlite':
      return inDqlite(actor, ['BEGIN', ...statements, 'COMMIT']);
    case 'transaction':
      return inTransaction(actor, database, 'deferred', statements);
    case 'transaction of a release':
      return inTransaction(actor, release, 'write', statements);
    case 'large transaction':
      return inTransaction(actor, database, 'write', statements.toSpliced(1, 0, LARGE));
    case 'rolled back':
      return inTransaction(actor, database, 'write', statements, false);
    case 'pipelined':
      return inTransaction(actor, pipelined, 'write', statements);
    case 'concurrent':
      return inTransaction(actor, database, 'concurrent', statements);
    case 'connection': {
      const connection = await database.connection(OPTIONS);
      return inTransaction(actor, connection, 'write', statements).finally(() =>
        connection.close(),
      );
    }
  }
}

async function inTransaction(
  actor: Actor,
  handle: Transactional,
  mode: 'write' | 'deferred' | 'concurrent',
  statements: readonly string[],
  commits = true,
): Promise<Outcome> {
  const transaction = await handle.transaction(mode, OPTIONS);
  try {
    for (const sql of statements) await transaction.execute(sql);
    // A draft that waits may span a batch, or the switch.
    if (mode === 'concurrent' && actor.random.float() < 0.5) await actor.pause();
    await (commits ? transaction.commit() : transaction.rollback());
    return commits ? 'ok' : 'failed';
  } finally {
    transaction.close();
  }
}

/** Only the last of the statements commits. */
async function inDqlite(actor: Actor, statements: readonly string[]): Promise<Outcome> {
  const session = await actor.plainSession?.();
  if (session === undefined) return 'failed';
  try {
    for (const sql of statements.slice(0, -1)) {
      if ((await session.execute(sql, CALL_MS)) !== 'ok') return 'failed';
    }
    return await session.execute(statements[statements.length - 1], CALL_MS);
  } finally {
    session.close();
  }
}
