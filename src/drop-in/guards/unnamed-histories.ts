import { inspect } from 'node:util';
import { boundArguments } from '../../adapters/index.ts';
import type { Args, CallOptions, Database, Transaction } from '../../client/index.ts';
import { isDate } from '../../common/base/index.ts';
import { classify, foldCase, wordsOf } from '../../common/sql/index.ts';
import type { Activity } from '../activity.ts';
import { tablesReadBy } from './migration-history.ts';
import { keyOf, latestRecord } from './migration-records.ts';

/** A migrator runs early, so only this many queries and commits of a thread are watched. */
const WATCHED_MAX = 64;
/** A longer result is no history. */
const ROWS_MAX = 1_000;
/** From here on, a number may be a time since 1970. */
const TIME_MIN = 1e9;
const TIME_TEXT = /^\d{4}-\d\d-\d\d[T ]\d\d:/;

interface Read {
  readonly sql: string;
  readonly values: readonly unknown[];
  /** The latest record before the query ran. */
  readonly latest: number;
}

export interface Write {
  readonly sql: string;
  readonly args: Args | undefined;
}

/** A write that may enter its transaction's migration in a history. */
interface Entry {
  readonly key: string;
  readonly since: number;
  /** Whether it changes what the program's query of that table returns. */
  readonly isNew: boolean;
}

/** Recognises a history of migrations by how a thread uses it, whatever its name. DESIGN.md has the rule. */
export class UnnamedHistories {
  /** The last query of each table. */
  readonly #reads = new Map<string, Read>();
  readonly #activity: Activity;
  #watched = 0;

  constructor(activity: Activity) {
    this.#activity = activity;
  }

  /** Two equal requests to a server could pass for a repeated migration. */
  get isWatching(): boolean {
    return this.#watched < WATCHED_MAX && !this.#activity.isServing;
  }

  async beforeQuery(
    database: Database,
    sql: string,
    values: readonly unknown[],
    inTransaction: boolean,
  ): Promise<void> {
    this.#watched++;
    const tables = tablesReadBy(sql);
    // What a transaction has read is still true at its commit.
    if (inTransaction) for (const table of tables) this.#reads.delete(table);
    else if (tables.length === 1)
      this.#reads.set(tables[0], { sql, values, latest: await latestRecord(database) });
  }

  /** Returns the possible entries among the writes of a transaction that is about to commit. */
  async entriesOf(
    writes: readonly Write[],
    transaction: Transaction<object>,
    database: Database,
  ): Promise<Entry[]> {
    if (!this.isWatching) return [];
    this.#watched++;
    const entries: Entry[] = [];
    for (const [table, read] of this.#reads) {
      const entry = writes.find(({ sql }) => tableOf(sql) === table);
      const migration = writes.find(
        ({ sql, args }) => tableOf(sql) !== table && Object.values(args ?? []).length === 0,
      );
      if (entry === undefined || migration === undefined || classify(entry.sql).kind === 'delete')
        continue;
      const before = await rowsOf(read, database, { consistency: 'linearizable' });
      const after = await rowsOf(read, transaction);
      if (before === undefined || after === undefined) continue;
      const values = Object.values(entry.args ?? []).filter((value) => !mayBeTime(value));
      entries.push({
        key: keyOf(`${migration.sql};${entry.sql}`, values),
        since: read.latest,
        isNew: before !== after,
      });
    }
    return entries;
  }
}

function tableOf(sql: string): string {
  return foldCase(classify(sql).target?.name ?? '');
}

/** Returns the distinct rows of a query as a string; undefined if it has too many, or no longer runs. */
async function rowsOf(
  { sql, values }: Read,
  on: Database | Transaction<object>,
  options: Pick<CallOptions, 'consistency'> = {},
): Promise<string | undefined> {
  const limited = `SELECT * FROM (${sql.slice(0, wordsOf(sql).at(-1)?.end)}) LIMIT ${ROWS_MAX}`;
  // If the leader is lost, the transaction's next statement says so.
  const rows = await on
    .query<object>(limited, boundArguments(sql, values), { ...options, rows: 'plain' })
    .catch(() => undefined);
  if (rows === undefined || rows.length === ROWS_MAX) return undefined;
  return [...new Set(rows.map(contentOf))].sort().join();
}

/** Two entries for one migration differ in their id and time, which count only if the row has nothing else. */
function contentOf(row: object): string {
  const all = Object.entries(row);
  const content = all.filter(([column, value]) => column !== 'id' && !mayBeTime(value));
  return inspect(content.length > 0 ? content : all);
}

function mayBeTime(value: unknown): boolean {
  if (typeof value === 'string') return TIME_TEXT.test(value);
  return isDate(value) || (typeof value === 'number' && value >= TIME_MIN);
}
