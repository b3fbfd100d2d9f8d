import type { Connection, DoubleQuotes, Statement } from '../../engine/index.ts';
import { guess } from '../statement/placement.ts';

/**
 * How a statement may run outside the SQL thread. `short`: to its end. `query`: with a time limit. `long`: with a time
 * limit, after saving earlier writes (an interrupted write makes SQLite roll them back). `elsewhere`: not at all.
 */
export type Verdict = 'short' | 'query' | 'long' | 'elsewhere';

const VERDICTS_MAX = 1000;

/** SQLite opcodes that indicate a loop or scan, whose run time can grow with the size of the database. */
const LOOPS: ReadonlySet<string> = new Set(
  (
    'Next Prev SorterNext SorterSort Sort Rewind Last VNext VUpdate VFilter VOpen RowSetRead RowSetTest Clear Destroy Count ' +
    'IntegrityCk DecrJumpZero IfPos Yield InitCoroutine Gosub'
  ).split(' '),
);
/** Opcodes with a lasting effect on the connection or its schema. */
const STATEFUL: ReadonlySet<string> = new Set(
  'AutoCommit Savepoint Vacuum ParseSchema CreateBtree SetCookie LoadAnalysis'.split(' '),
);
/** Conflict handling that ends the transaction (OE_Rollback), or keeps half of a statement's changes (OE_Fail). */
const CONFLICTS: ReadonlySet<number> = new Set([1, 3]);

/** Caches how to run each SQL text that a connection has seen. Valid while the schema stays the same. */
export class Verdicts {
  readonly #known = new Map<string, Verdict>();
  #schema: number | undefined;

  /** Clears the cache if the schema has changed, since a new trigger changes the bytecode of a statement. */
  begin(schema: number): void {
    if (schema !== this.#schema) this.#known.clear();
    this.#schema = schema;
  }

  of(connection: Connection, sql: string, quotes: DoubleQuotes, statement: Statement): Verdict {
    const known = this.#known.get(sql);
    if (known !== undefined) return known;
    const verdict = judge(connection, sql, quotes, statement);
    if (this.#known.size >= VERDICTS_MAX) this.#known.clear();
    this.#known.set(sql, verdict);
    return verdict;
  }
}

function judge(
  connection: Connection,
  sql: string,
  quotes: DoubleQuotes,
  statement: Statement,
): Verdict {
  // The SQL thread must run scripts of several statements, and anything but an INSERT, UPDATE, DELETE or query.
  if (statement.sql.length !== sql.length || statement.definesSchema) return 'elsewhere';
  if (statement.readonly) return statement.hasColumns ? 'query' : 'elsewhere';
  if (!guess(sql).isDml) return 'elsewhere';
  const program = connection.prepare(`EXPLAIN ${sql}`, quotes);
  if (program === undefined) return 'elsewhere';
  let verdict: Verdict = 'short';
  try {
    while (program.step()) {
      const operation = program.text(1);
      // Deferred foreign keys need the SQL thread: a temporary violation would fail this thread's internal COMMITs.
      const isDeferred = operation === 'FkCounter' && program.integer(2) !== 0;
      const isConflict = operation.startsWith('Halt') && CONFLICTS.has(Number(program.integer(3)));
      // A virtual table resolves conflicts itself, so the conflict mode is an operand of VUpdate.
      const isOfModule = operation === 'VUpdate' && CONFLICTS.has(Number(program.integer(6)));
      if (isDeferred || isConflict || isOfModule || STATEFUL.has(operation)) return 'elsewhere';
      if (LOOPS.has(operation)) verdict = 'long';
    }
  } finally {
    program.release();
  }
  return verdict;
}
