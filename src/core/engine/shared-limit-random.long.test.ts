import sqlite3, { type Database } from '@sqlite.org/sqlite-wasm';
import { expect, test } from 'vitest';
import { rows, testEngine } from '../../../test/support/engine-pair.ts';
import { picker } from '../../../test/support/picker.ts';
import { TemporaryDisk } from '../../../test/support/temporary-disk.ts';
import { codeOf, messageOf, must, SeededRandom } from '../../common/base/index.ts';
import { PageStore, SlotArena } from '../pages/index.ts';
import type { Connection } from './connections/connection.ts';
import type { Statement } from './statements/statement.ts';

/* Sessions of two databases run random statements under small limits, each beside a plain SQLite without limits. */

const library = await sqlite3();
const LIMIT_KIB = 1024;
const LIMIT_BYTES = LIMIT_KIB * 1024;
const OVERSIZED_KIB = 16 * LIMIT_KIB;
const LIMIT_ERROR = /^SQLITE_FULL .*temporaryBytes|^SQLITE_NOMEM .*statementMemoryBytes/;
const SEEDS = Array.from({ length: 8 }, (_, at) => at + 1);
const STEPS = 100;

/** Returns a subquery whose rows have about this size together. */
const series = (kib: number): string =>
  `(with recursive n(x) as (select 1 union all select x + 1 from n where x < ${kib / 4})
    select x, x || hex(zeroblob(2000)) as b from n)`;

/** Statements that need about `kib` of memory or files. Each session has a stored table of its own. */
const STATEMENTS: readonly ((kib: number, table: string, step: number) => string)[] = [
  (kib) => `select x from ${series(kib)} order by b`,
  (kib) => `select length(b) from (select distinct b from ${series(kib)})`,
  (kib) => `select length(hex(zeroblob(${kib * 400} + x))) from ${series(8)}`,
  (kib) => `insert into scratch select * from ${series(kib)}`,
  (kib, _, step) => `create temp table c${step} as select * from ${series(kib)}`,
  (kib, _, step) => `create temp view v${step} as select '${'x'.repeat(kib * 400)}'`,
  // These two fail after they have written a row.
  (kib, table) =>
    `insert into ${table} select 1 union all select count(distinct b) from ${series(kib)}`,
  (kib, table) =>
    `insert into ${table} select length(hex(zeroblob((x - 1) * ${kib * 400}))) from ${series(8)}`,
];

class Session {
  readonly table: string;
  readonly #connection: Connection;
  /** Another connection to the same database. */
  readonly #witness: Connection;
  readonly #oracle: Database = new library.oo1.DB(':memory:', 'c');
  /** A query that waits for its client, with its first row unread. */
  #paused: Statement | undefined;

  constructor(open: () => Connection, table: string) {
    this.table = table;
    this.#connection = open();
    this.#witness = open();
    for (const each of [this.#connection, this.#witness]) each.pinPolicy = 'head';
    const schema = `create table ${table} (x); create temp table scratch (x, b)`;
    this.#connection.execute(schema);
    this.#oracle.exec(schema);
  }

  /** Runs a write, or leaves a query unfinished. Returns 'done', or the code of a limit's error. */
  start(sql: string): string | undefined {
    let statement: Statement | undefined;
    try {
      statement = must(this.#connection.prepare(sql));
      if (statement.step()) {
        statement.pause();
        this.#paused = statement;
        return 'done';
      }
    } catch (error) {
      return limitOf(error);
    } finally {
      if (this.#paused === undefined) statement?.release();
    }
    this.#oracle.exec(sql);
    return 'done';
  }

  /** Reads the rest of an unfinished query, and then compares the session's stored table. */
  finish(): void {
    if (this.#paused !== undefined) this.#readRest(this.#paused);
    this.#paused = undefined;
    this.#compare(this.#witness, `select x from ${this.table}`);
  }

  /** Reading temporary tables can spill their cached pages. So first the database grows, which raises the limit. */
  compareTemporaryTables(): void {
    this.#witness.execute(
      `create table if not exists ballast as select * from ${series(2 * LIMIT_KIB)}`,
    );
    this.#compare(
      this.#connection,
      'select name from temp.sqlite_schema union all select x from scratch',
    );
    this.#compare(this.#connection, 'pragma temp.integrity_check');
  }

  #compare(connection: Connection, sql: string): void {
    expect(rows(connection, sql)).toEqual(this.#oracle.selectArrays(sql));
  }

  #readRest(query: Statement): void {
    const values = [query.value(0)];
    try {
      query.resume();
      while (query.step()) values.push(query.value(0));
    } catch (error) {
      limitOf(error);
      return;
    } finally {
      query.release();
    }
    expect(values).toEqual(this.#oracle.selectValues(query.sql));
  }

  close(): void {
    this.#connection.close();
    this.#witness.close();
    this.#oracle.close();
  }
}

function limitOf(error: unknown): string | undefined {
  expect(`${codeOf(error)} ${messageOf(error)}`).toMatch(LIMIT_ERROR);
  return codeOf(error);
}

test.each(SEEDS)(
  'statements under shared limits agree with SQLite or fail whole, seed %i (E12)',
  (seed) => {
    const random = new SeededRandom(seed);
    const pick = picker(random);
    const disk = new TemporaryDisk();
    const engine = testEngine({
      limits: { temporaryBytes: LIMIT_BYTES, statementMemoryBytes: LIMIT_BYTES },
      cacheBytes: 2 * LIMIT_BYTES,
      temporaryFile: () => disk.file(),
    });
    const [quiet, ...busy] = [0, 1, 2].map(() => new PageStore(new SlotArena()));
    const open = (store: PageStore, table: string) =>
      new Session(() => engine.open(store, { cachePages: 16 }), table);
    const bystander = open(quiet, 't');
    const sessions = Array.from({ length: 6 }, (_, at) => open(pick(busy), `s${at}`));
    const outcomes = new Set<string | undefined>();
    for (let step = 0; step < STEPS; step++) {
      const session = pick(sessions);
      if (random.float() < 0.15) {
        session.close();
        sessions[sessions.indexOf(session)] = open(pick(busy), `t${step}`);
        continue;
      }
      session.finish();
      const kib = pick([8, LIMIT_KIB / 4, LIMIT_KIB / 2, LIMIT_KIB, OVERSIZED_KIB]);
      outcomes.add(session.start(pick(STATEMENTS)(kib, session.table, step)));
      expect(engine.chargedBytes.files).toBeLessThanOrEqual(2.25 * LIMIT_BYTES);
      expect(bystander.start(pick(STATEMENTS)(1, 't', step))).toBe('done');
      bystander.finish();
    }
    expect(outcomes).toEqual(new Set(['done', 'SQLITE_FULL', 'SQLITE_NOMEM']));
    for (const session of sessions) session.finish();
    for (const session of [bystander, ...sessions]) {
      session.compareTemporaryTables();
      session.close();
    }
    expect({ ...engine.chargedBytes, open: disk.open }).toEqual({ memory: 0, files: 0, open: 0 });
  },
);
