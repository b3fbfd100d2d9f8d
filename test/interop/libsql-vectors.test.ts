import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  type Database,
  type DatabaseConnection,
  type QuorateNode,
  startNode,
} from '../../dist/index.js';
import { seedsOr } from '../support/seeds.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { installLibsql, type Libsql } from './libsql.ts';
import { interoperabilityRequired } from './peers.ts';
import { type GeneratedIndex, VectorScript } from './vector-scripts.ts';

/*
 * Runs seeded statements on Quorate and on real libSQL. Both must accept and refuse the same ones, and keep the same
 * rows. docs/reference/libsql-differences.md lists the differences, which the generator avoids. More seeds: QUORATE_RUNS=1000.
 */

const SEEDS = seedsOr(12);
const STEPS = 60;

const root = directoryForFile('libsql-vectors');
const libsql = await installLibsql(root);

type Rows = unknown[][];
type Place = Pick<Database, 'execute'>;

function inMemory(): Libsql {
  if (typeof libsql === 'string') throw new Error(libsql);
  return libsql(':memory:');
}

/** Returns 'ok' or the message of the failure. */
async function outcome(run: () => unknown): Promise<string> {
  try {
    await run();
    return 'ok';
  } catch (error) {
    return (error as Error).message;
  }
}

/** One database in both systems. */
class Twins {
  readonly #script: VectorScript;
  readonly #ours: Database;
  /** A second connection, which meets the schema changes of the others. */
  readonly #held: DatabaseConnection;
  readonly #theirs = inMemory();
  readonly #indexes: GeneratedIndex[] = [];

  constructor(script: VectorScript, ours: Database, held: DatabaseConnection) {
    this.#script = script;
    this.#ours = ours;
    this.#held = held;
  }

  async run(): Promise<void> {
    const script = this.#script;
    for (const sql of script.schema()) await this.#both(sql, this.#ours);
    for (let i = 0; i < 3; i++) await this.#createIndex();
    for (let i = 0; i < STEPS; i++) {
      await this.#step();
      await this.#compareRows();
    }
    for (const index of this.#indexes) await this.#compareSearch(index);
    expect(await this.#ourRows('pragma integrity_check')).toEqual([['ok']]);
    this.#theirs.close();
  }

  async #step(): Promise<void> {
    const script = this.#script;
    const luck = script.below(20);
    if (luck === 0) await this.#createIndex();
    else if (luck === 1) await this.#dropIndex();
    else if (luck === 2) await this.#refuseIndex();
    else if (luck === 3) await this.#transaction();
    else if (luck === 4) await this.#undoneDefinition();
    else if (luck === 5) await this.#compareSearch(this.#indexes.at(-1));
    else await this.#both(script.write(), this.#anyPlace());
  }

  #anyPlace(): Place {
    const batch: Place = { execute: async (sql) => (await this.#ours.batch([sql]))[0] };
    return this.#script.pick([this.#ours, this.#held, batch]);
  }

  /** Runs a statement in both systems. Returns whether it succeeded. */
  async #both(sql: string, place: Place): Promise<boolean> {
    const theirs = await outcome(() => this.#theirs.exec(sql));
    const ours = await outcome(() => place.execute(sql));
    // A statement with several faults may report any of them, so messages are compared in a test of their own.
    expect(ours === 'ok', `${sql}\nQuorate: ${ours}\nlibSQL: ${theirs}`).toBe(theirs === 'ok');
    return ours === 'ok';
  }

  async #createIndex(): Promise<void> {
    const index = this.#script.index();
    if (await this.#both(index.sql, this.#anyPlace())) this.#indexes.push(index);
  }

  async #dropIndex(): Promise<void> {
    const index = this.#indexes.shift();
    if (index !== undefined) await this.#both(`drop index ${index.name}`, this.#anyPlace());
  }

  async #refuseIndex(): Promise<void> {
    expect(await this.#both(this.#script.wrongIndex(), this.#anyPlace())).toBe(false);
  }

  /** A failed statement must leave the rest of its transaction intact. */
  async #transaction(): Promise<void> {
    const writes = Array.from({ length: 3 }, () => this.#script.write());
    this.#theirs.exec('begin');
    await this.#ours.transaction(async (tx) => {
      for (const sql of writes) await this.#both(sql, tx);
    });
    this.#theirs.exec('commit');
  }

  /** Creates or drops an index, writes, rolls both back, and writes again. */
  async #undoneDefinition(): Promise<void> {
    const script = this.#script;
    const drops = this.#indexes.map(({ name }) => `drop index ${name}`);
    const undone = [script.pick([script.index().sql, ...drops]), script.write(), script.write()];
    const all = ['begin', 'savepoint s', ...undone, 'rollback to s', script.write()];
    for (const sql of [...all, script.pick(['commit', 'rollback'])])
      await this.#both(sql, this.#held);
  }

  async #compareRows(): Promise<void> {
    for (const { name, columns } of this.#script.tables) {
      const vectors = columns.map((column) => `quote(${column.name})`);
      const sql = `select id, kind, parent, ${vectors} from ${name} not indexed order by id`;
      expect(await this.#ourRows(sql), name).toEqual(this.#theirRows(sql));
    }
  }

  /** libSQL's own search is approximate, so the nearest rows are taken from its distances to all rows. */
  async #compareSearch(index: GeneratedIndex | undefined): Promise<void> {
    if (index === undefined) return;
    const { name, table, column, metric, where } = index;
    const vector = this.#script.vector(column.dimensions);
    const k = 1 + this.#script.below(6);
    const distance = `vector_distance_${metric}(${column.name}, ${vector})`;
    const expected = this.#theirRows(`select ${distance} from ${table.name} not indexed
      where ${column.name} is not null and (${where || 1}) order by 1 limit ${k}`);
    const found = await this.#ourRows(`select ${distance}
      from vector_top_k('${name}', ${vector}, ${k}) as top cross join ${table.name} as t on t.id = top.id`);
    expect(found, index.sql).toEqual(expected.map(([each]) => [expect.closeTo(Number(each), 4)]));
  }

  async #ourRows(sql: string): Promise<Rows> {
    return (await this.#ours.query(sql)).map((row) => [...row]);
  }

  #theirRows(sql: string): Rows {
    return this.#theirs.prepare(sql).raw().all();
  }
}

test('libSQL can be installed where it is required', () => {
  if (interoperabilityRequired) expect(libsql).toBeTypeOf('function');
});

describe.skipIf(typeof libsql === 'string')('vectors behave as in libSQL', () => {
  let node: QuorateNode;

  beforeAll(async () => {
    node = await startNode({ temporary: true });
    await node.ready();
  });

  afterAll(() => node.close());

  test.each(SEEDS)('generated schemas and statements, seed %i', async (seed) => {
    const database = node.database(`seed-${seed}`);
    const held = await database.connection();
    try {
      await new Twins(new VectorScript(seed), database, held).run();
    } finally {
      await held.close();
    }
  });

  test.each([
    "insert into t values (3, '[1,2,3]')",
    "insert into t values (3, x'')",
    'insert into t values (3, 7)',
    "insert into t values (3, 'words')",
    "update t set v = '[1]'",
    "select * from vector_top_k('near', '[1]', 1)",
    "select vector_distance_cos('[1]', '[1,2]')",
  ])('%s fails with the same message', async (sql) => {
    const schema = `create table if not exists t (id integer primary key, v F32_BLOB(2));
      create index if not exists near on t (libsql_vector_idx(v)); replace into t values (1, '[1,2]')`;
    const [ours, theirs] = [node.database('messages'), inMemory()];
    await ours.executeMultiple(schema);
    theirs.exec(schema);
    const message = await outcome(() => theirs.exec(sql));
    expect(message).not.toBe('ok');
    await expect(ours.execute(sql)).rejects.toMatchObject({ code: 'SQLITE_ERROR', message });
  });

  test.each(['metric=L2', 'metric=cosine', "metric=l2', 'metric=cos", "metric=cos', 'METRIC=l2"])(
    "libSQL's own search finds the same rows with '%s'",
    async (settings) => {
      const schema = `drop table if exists t; create table t (id integer primary key, v F32_BLOB(2));
        create index near on t (libsql_vector_idx(v, '${settings}'));
        insert into t values (1, vector('[10,0]')), (2, vector('[1,1]')), (3, vector('[-2,0]'))`;
      const [ours, theirs] = [node.database('metrics'), inMemory()];
      await ours.executeMultiple(schema);
      theirs.exec(schema);
      const search = "select id from vector_top_k('near', ?, 3)";
      const vector = Float32Array.of(1, 0);
      const found = (await ours.query(search, [vector])).map((row) => [...row]);
      expect(found).toEqual(theirs.prepare(search).raw().all([vector]));
    },
  );
});
