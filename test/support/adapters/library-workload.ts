// A workload for the simulator: what Knex, Sequelize and TypeORM send over one emulated connection.
import { Violation } from '../../../proof/sim/invariants/violation.ts';
import type { Actor } from '../../../proof/sim/workloads/workload.ts';
import type { Database } from '../../../src/client/index.ts';
import { randomBelow } from '../../../src/common/base/index.ts';
import { CheckedConnection, type Counts, OutcomeUnknown } from './checked-connection.ts';

const PRAGMAS = ['foreign_keys', 'foreign_keys', 'case_sensitive_like', 'ignore_check_constraints'];
const TABLES = ['parent', 'child'];

/** `#` stands for the suffix of the application's tables, and `$` for a small number. Each result depends on a pragma or on every earlier write. */
const STATEMENTS = [
  "insert into parent# (name, n) values ('A$', 0)",
  "insert into parent# (name, n) values ('b$', 0), ('B$', $ - 2)",
  "insert into parent# (name, n) values ('c$', 0) returning id, name",
  "replace into parent# values ($, 'r', 0)",
  'insert into child# (parent) values ($)',
  'update parent# set n = n + 1',
  'update parent# set n = n + 1 where id = $ returning n',
  // Half of these results are too large to be stored with the write.
  "update parent# set n = n + 1 where id = $ returning n, printf('%.*c', n % 2 * 5000, 'x')",
  'delete from parent# where id = $ or id > 12',
  'delete from child# where id % 7 = $',
  "select count(*), total(n) from parent# where name like 'b%'",
  'select * from parent# order by id',
  'select * from child# order by id -- streamed',
  'create index by_name# on parent# (name)',
  'drop index by_name#',
];

/** The table that hides `child#`, and the trigger, change what other statements do without making them fail. */
const TEMPORARY = [
  'create temp table scratch as select $ as n',
  'create temp table child# (id integer primary key, parent integer)',
  'create temp trigger counts after insert on child# begin update parent# set n = n + 1; end',
  'create temp view names as select name from parent#',
  'insert into scratch values ($)',
  'select * from scratch',
  'select count(*) from names',
  'alter table scratch rename to renamed',
  'drop table scratch',
  'drop table renamed',
  'drop table temp.child#',
  'drop trigger counts',
  'drop view names',
];
const CLEAN_UP = `drop table if exists scratch; drop table if exists renamed; drop trigger if exists counts;
  drop table if exists temp.child#; drop view if exists names`;
const FAILING = ['select * from missing', 'insert into parent# (n) values (-$)'];

/** One application: a connection, and tables that nobody else uses. */
class Application {
  readonly connection: CheckedConnection;
  readonly suffix: string;
  readonly #actor: Actor;
  #tablesCreated = 0;
  /** The number of transactions and savepoints that TypeORM believes to be open. */
  #depth = 0;

  constructor(actor: Actor, number: number, counts: Counts) {
    this.#actor = actor;
    this.suffix = `_${number}`;
    this.connection = new CheckedConnection(actor, this.#below(5) > 0, counts);
  }

  get tables(): readonly string[] {
    return TABLES.slice(0, this.#tablesCreated).map((name) => name + this.suffix);
  }

  #below(limit: number): number {
    return randomBelow(this.#actor.random, limit);
  }

  #pick(templates: readonly string[]): string {
    return templates[this.#below(templates.length)];
  }

  #filled(template: string): string {
    return template.replaceAll('#', this.suffix).replaceAll('$', () => `${1 + this.#below(6)}`);
  }

  #run(template: string): Promise<boolean> {
    return this.connection.run(this.#filled(template));
  }

  async step(): Promise<unknown> {
    if (this.#tablesCreated < TABLES.length) {
      const columns = [
        'name text, n integer check (n >= 0)',
        'parent integer references parent# on delete cascade',
      ][this.#tablesCreated];
      const create = `create table ${TABLES[this.#tablesCreated]}# (id integer primary key, ${columns})`;
      if (await this.#run(create)) this.#tablesCreated++;
      return;
    }
    const kind = this.#below(24);
    if (kind < 2) return await this.#pragma(PRAGMAS);
    if (kind < 3) return await this.#run(this.#pick(TEMPORARY));
    if (kind < 12) return await this.#statement();
    if (kind < 14) return await this.#knex(0);
    if (kind < 16) return await this.#typeorm();
    if (kind < 18) return await this.#sequelize();
    if (kind < 20) return await this.#careless();
    if (kind < 21) return await this.connection.sendScript(this.#script(STATEMENTS, true));
    await this.#exec(kind < 22 ? CLEAN_UP : this.#script([...STATEMENTS, ...TEMPORARY], true));
    return this.connection.inTransaction && (await this.#run(this.#pick(['COMMIT', 'ROLLBACK'])));
  }

  #pragma(names: readonly string[]): Promise<boolean> {
    return this.#run(`pragma ${this.#pick(names)} = ${this.#below(2)}`);
  }

  #statement(): Promise<boolean> {
    return this.#run(this.#pick(STATEMENTS));
  }

  /** Draws a script. Half of them have a statement that fails, and some have a transaction if they `mayBegin` one. */
  #script(templates: readonly string[], mayBegin: boolean): string {
    const statements = Array.from({ length: 2 + this.#below(3) }, () => this.#pick(templates));
    const anywhere = (): number => this.#below(statements.length + 1);
    if (this.#below(2) === 0) statements.splice(anywhere(), 0, this.#pick(FAILING));
    if (mayBegin && this.#below(2) === 0) {
      const [begin, commit] = [anywhere(), anywhere()].sort();
      statements.splice(commit, 0, 'commit');
      statements.splice(begin, 0, 'begin');
    }
    return this.#filled(statements.join('\n;'));
  }

  #exec(script: string): Promise<boolean> {
    return this.connection.runScript(this.#filled(script), this.tables);
  }

  /** The callback of a transaction. It goes on after a failed nested transaction, and stops at any other failure. */
  async #body(nested: () => Promise<unknown>): Promise<boolean> {
    for (let left = this.#below(4); left > 0; left--) {
      const kind = this.#below(15);
      if (kind < 2) await nested();
      else if (kind < 3) await this.#actor.pause();
      else if (!(await this.#work(kind))) return false;
    }
    return this.#below(8) > 0;
  }

  #work(kind: number): Promise<boolean> {
    if (kind < 4) return this.#pragma(PRAGMAS.slice(2));
    if (kind < 6) return this.#run(this.#pick(TEMPORARY));
    return kind < 7 ? this.#exec(this.#script(STATEMENTS, false)) : this.#statement();
  }

  /** Knex sends nothing after a failed BEGIN or COMMIT, and no RELEASE after ROLLBACK TO. */
  async #knex(depth: number): Promise<void> {
    const name = `trx${depth}`;
    const [begin, commit, rollback] =
      depth === 0
        ? ['BEGIN;', 'COMMIT;', 'ROLLBACK']
        : [`SAVEPOINT ${name};`, `RELEASE SAVEPOINT ${name};`, `ROLLBACK TO SAVEPOINT ${name}`];
    if (!(await this.#run(begin))) return;
    await this.#run((await this.#body(() => this.#knex(depth + 1))) ? commit : rollback);
  }

  /** TypeORM rolls back after any failure, and chooses its statements by counting those that have succeeded. */
  async #typeorm(): Promise<void> {
    const send = async (outermost: string, nested: string, change: 1 | -1): Promise<boolean> => {
      const level = this.#depth + Math.min(change, 0);
      const isDone = await this.#run(level <= 0 ? outermost : `${nested} typeorm_${level}`);
      if (isDone) this.#depth = Math.max(0, this.#depth + change);
      return isDone;
    };
    const before = this.#depth;
    const isCommitted =
      (await send('BEGIN TRANSACTION', 'SAVEPOINT', 1)) &&
      (await this.#body(() => this.#typeorm())) &&
      (await send('COMMIT', 'RELEASE SAVEPOINT', -1));
    if (!isCommitted) await send('ROLLBACK', 'ROLLBACK TO SAVEPOINT', -1);
    if (this.#depth !== before) this.connection.fail('TypeORM has lost count of its savepoints');
  }

  /** Sequelize begins without the write lock, and never releases a savepoint. */
  async #sequelize(): Promise<void> {
    if (!(await this.#run('BEGIN DEFERRED TRANSACTION;'))) return;
    const nested = async (): Promise<void> => {
      if (!(await this.#run('SAVEPOINT `sp-1`;')) || (await this.#statement())) return;
      await this.#run('ROLLBACK TO SAVEPOINT `sp-1`;');
    };
    await this.#run((await this.#body(nested)) ? 'COMMIT;' : 'ROLLBACK;');
  }

  /** A program that sends a whole transaction and ignores its errors, as calls in `serialize` without callbacks do. */
  async #careless(): Promise<void> {
    if (!(await this.#run('BEGIN'))) return;
    for (let left = 3; left > 0; left--) await this.#statement();
    await this.#run('COMMIT');
  }
}

export class LibraryWorkload {
  readonly counts: Counts = {
    statements: 0,
    lostTransactions: 0,
    lostObjects: 0,
    keptObjects: 0,
    partialScripts: 0,
    unsettled: 0,
  };
  readonly #applications = new Map<number, Application>();
  #started = 0;

  async step(actor: Actor): Promise<void> {
    const application =
      this.#applications.get(actor.number) ?? new Application(actor, ++this.#started, this.counts);
    this.#applications.set(actor.number, application);
    try {
      await application.step();
    } catch (error) {
      if (!(error instanceof OutcomeUnknown)) throw error;
      this.#applications.delete(actor.number);
      await application.connection.close();
    }
  }

  /** Compares what the cluster has stored with what plain SQLite has. */
  async check(database: Database): Promise<void> {
    for (const { connection, tables } of this.#applications.values()) {
      for (const table of tables) {
        const sql = `select * from main.${table} order by id`;
        const stored = JSON.stringify((await database.query(sql)).map((row) => [...row]));
        const expected = JSON.stringify(connection.model.run(sql).rows);
        if (stored !== expected)
          throw new Violation('ACK', `${table} has ${stored}, and in SQLite ${expected}`);
      }
      await connection.close();
    }
  }
}
