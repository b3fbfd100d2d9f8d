import { type Limits, must, QuorateError, type Value } from '../../../src/common/base/index.ts';
import type { ComparisonQuery } from '../../../src/common/migration-rules/index.ts';
import { quoteIdentifier } from '../../../src/common/sql/index.ts';
import { InternalSql } from '../../../src/core/engine/index.ts';
import { ForkStore, type Pin } from '../../../src/core/pages/index.ts';
import { Release, SchemaCluster } from './schema-cluster.ts';
import { members, ReaderWorld } from './world.ts';

const OWN = "name not glob '__quorate_*' and name not glob 'sqlite_*'";

/** A leader with a migration that is to run online. The test does the client's part, one request at a time. */
export class OnlineRun {
  readonly cluster: SchemaCluster;
  readonly release: Release;
  /** The leader's last answer. */
  answer: Readonly<Record<string, unknown>> = {};
  /** The instance that sends the next request. */
  instance = 'node-1';
  stallMs: number | undefined;
  /** By instance: the result of a query that it has not sent yet. */
  readonly #compared = new Map<string, object>();
  #reader: ReaderWorld | undefined;

  /** Batches are small, so that small tables need many. */
  constructor(schema: string, migration: string, limits: Partial<Limits> = { entryPages: 32 }) {
    this.cluster = new SchemaCluster({ limits });
    this.world.send({ kind: 'members', members: members('node-1') });
    this.release = new Release(
      { name: '1', kind: 'expand', sql: schema },
      { name: '2', kind: 'breaking', sql: migration },
    );
    this.cluster.register('node-1', this.release);
    const { code, answer } = this.cluster.migrate(this.release, '1');
    if (code !== 'done') throw new Error(JSON.stringify(answer));
    this.#passDryRun();
  }

  /** Lets a migration that was given up start again. */
  repair(): void {
    this.cluster.control('repair', '2');
    this.#passDryRun();
  }

  #passDryRun(): void {
    const claim = { namespace: 'app', name: '2', manifest: this.release.program.digest };
    const result = { run: 'run', by: 'node-1', outcome: 'passed', ms: 0, online: ['2'] };
    this.cluster.ask({ op: 'tried', ...claim, ...result });
    this.settle();
  }

  get world() {
    return this.cluster.world;
  }

  get store() {
    return this.world.machine.database('main.db').store;
  }

  /** Commits all that was written, without letting time pass. */
  settle(): void {
    this.world.machine.sealer.sealAll();
    this.world.collect();
    this.world.commit();
  }

  /** Sends the next request. Returns 'copying', 'applied' or an error code. */
  step(): string {
    const by = this.instance;
    const online = { compared: this.#compared.get(by) };
    const { code, answer } = this.cluster.migrate(this.release, '2', {
      online,
      by,
      stallMs: this.stallMs,
    });
    this.answer = answer;
    this.#compared.delete(by);
    this.settle();
    if (code !== 'done') return code;
    return answer.complete === false ? 'copying' : String(answer.outcome);
  }

  /** Runs the query that the leader has asked for, if any. */
  compare(): void {
    if (this.answer.compare === undefined) return;
    const { id, sql } = this.answer.compare as ComparisonQuery;
    this.#reader ??= new ReaderWorld(this.world.machine.directory, this.world.clock);
    this.#compared.set(this.instance, { id, rowids: this.#reader.rows(sql)[0][0] });
  }

  /** Goes on until the migration is applied or fails, or until `isFarEnough`. */
  finish(isFarEnough: () => boolean = () => false): string {
    for (let steps = 0; steps < 10_000; steps++) {
      const outcome = this.step();
      if (outcome !== 'copying' || isFarEnough()) return outcome;
      this.compare();
    }
    throw new Error('the migration does not end');
  }

  write(sql: string): void {
    this.world.run(sql);
    this.settle();
  }

  /** Changes Quorate's own tables, as only a leader can. */
  writeInternally(statement: string): void {
    const sql = new InternalSql(this.world.machine.database('main.db').openPrivate());
    sql.transaction(() => sql.rows(statement));
    sql.connection.close();
    this.settle();
  }

  changeLeader(): void {
    this.world.unlead();
    this.world.lead();
  }

  /** Lets time pass, in which the leader removes leftovers. */
  wait(ms: number): void {
    this.world.clock.advance(ms);
    for (let i = 0; i < 5_000 && this.leftovers.length > 0; i++) {
      const { change } = this.store.head;
      this.world.settle();
      this.settle();
      if (this.store.head.change === change && i > 3) return;
    }
  }

  get leftovers(): string[] {
    const query = "select name from sqlite_schema where name glob '__quorate_online*'";
    return this.read((sql) => sql.texts(query).flat());
  }

  /** Whether an index is being filled in key order, and has some of its entries. */
  get isFilling(): boolean {
    const tables = this.leftovers.filter((name) => name.startsWith('__quorate_onlinekeys'));
    return this.read((sql) => tables.some((table) => sql.has(`select 1 from ${table}`)));
  }

  /** Runs `look` on a private copy of a version, by default the newest, with plain SQLite. */
  read<T>(look: (sql: InternalSql) => T, version?: Pin): T {
    const pin = version ?? this.store.pinFrozen();
    const fork = new ForkStore(this.store.memory);
    fork.begin(pin.version, pin);
    const connection = this.world.machine.engine.open(fork);
    try {
      connection.pinPolicy = 'head';
      return look(new InternalSql(connection));
    } finally {
      connection.close();
      if (version === undefined) this.store.release(pin);
    }
  }

  /** Returns the content after the migration if plain SQLite runs it on a version, or SQLite's error. */
  expected(version?: Pin): Content | QuorateError {
    return this.read((sql) => {
      try {
        const { sql: migration } = this.release.steps[1];
        sql.connection.execute(`pragma foreign_keys = off; begin; ${migration}; commit`);
        return contentOf(sql);
      } catch (error) {
        if (error instanceof QuorateError) return error;
        throw error;
      }
    }, version);
  }
}

export interface Content {
  readonly integrity: readonly string[];
  readonly definitions: readonly string[][];
  readonly rows: Readonly<Record<string, readonly Value[][]>>;
}

/** Returns the application's definitions and values, without hidden rowids and counters. */
export function contentOf(sql: InternalSql): Content {
  const definitions = sql.texts(
    `select type, name, tbl_name, sql from sqlite_schema where ${OWN} or (sql is null and tbl_name not glob '__quorate_*') order by 1, 2`,
  );
  const rowsOf = (table: string): Value[][] => {
    const columns = sql.texts`select name from pragma_table_xinfo(${table})`
      .flat()
      .map(quoteIdentifier);
    const values = columns.map(
      (each) => `typeof(${each}) || quote(${each}) || iif(${each} is 0, atan2(${each}, -1), '')`,
    );
    return sql.rows(
      `select ${values.join(" || ' ' || ")} from ${quoteIdentifier(table)} order by 1`,
    );
  };
  const tables = definitions.filter(([type]) => type === 'table').map(([, name]) => must(name));
  const rows = Object.fromEntries(tables.map((table) => [table, rowsOf(table)]));
  return { integrity: sql.texts('pragma integrity_check').flat(), definitions, rows };
}
