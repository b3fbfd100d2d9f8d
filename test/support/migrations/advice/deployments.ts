import sqliteAsItIs, { type Database as Plain } from '@sqlite.org/sqlite-wasm';
import type { World } from '../../../../proof/sim/world/world.ts';
import type { Database } from '../../../../src/client/index.ts';
import { must, type QuorateError } from '../../../../src/common/base/index.ts';
import { quoteIdentifier } from '../../../../src/common/sql/index.ts';
import {
  type ControlAction,
  defineMigrations,
  operate,
  type SqlStep,
  type Step,
  type StepOptions,
  sqlMigration,
} from '../../../../src/migrations/index.ts';
import { Copy, undeclared, until } from '../copies.ts';
import { type Fact, factsOf } from '../schema-facts.ts';

const OWN = `name not glob '__quorate_*' and name not glob 'sqlite_*' and name <> 'knex_migrations'`;
const TABLES = `select name from sqlite_schema where type = 'table' and ${OWN}`;
const OBJECTS = `select name, sql from sqlite_schema where type <> 'table' and sql not null and ${OWN}`;

/** Leaves out generated columns, which may fail on the rows. */
const COLUMNS = 'select name from pragma_table_info(?)';

const library = await sqliteAsItIs();
library.config.warn = () => undefined;

/** How often each remedy was followed. */
export const followed: Record<string, number> = {};

export function count(remedy: string): void {
  followed[remedy] = (followed[remedy] ?? 0) + 1;
}

/** Looks at the result of some SQL in plain SQLite. Returns undefined if the SQL fails. */
export function inPlain<T>(files: readonly string[], look: (plain: Plain) => T): T | undefined {
  const plain = new library.oo1.DB(':memory:', 'c');
  try {
    try {
      plain.exec(`pragma foreign_keys = off; ${files.join(';\n')}`);
    } catch {
      return undefined;
    }
    return look(plain);
  } finally {
    plain.close();
  }
}

/** The CREATE statement of each index, view and trigger, by its name. */
export type Definitions = Record<string, string>;

export function definitionsOf(plain: Plain): Definitions {
  return Object.fromEntries(plain.selectArrays(OBJECTS));
}

/** The values of each row, by table. */
export type Rows = Record<string, unknown[][]>;

export function rowsOf(plain: Plain): Rows {
  const tables = plain.selectValues(TABLES).map(String);
  return Object.fromEntries(
    tables.map((table) => [
      table,
      plain.selectArrays(allRowsOf(table, plain.selectValues(COLUMNS, [table]))),
    ]),
  );
}

function allRowsOf(table: string, columns: readonly unknown[]): string {
  const list = columns.map((column) => quoteIdentifier(String(column)));
  return `select ${list} from ${quoteIdentifier(table)} order by 1`;
}

export function hasValue(rows: Rows, value: string): boolean {
  return Object.values(rows).flat(2).map(String).includes(value);
}

export function file(name: string, sql: string, options: StepOptions = {}): SqlStep {
  return sqlMigration(name, sql, { kind: 'auto', ...options });
}

/** One database, on which releases start one after another. */
export class Deployments {
  readonly world: World;
  /** Declares no migrations. */
  readonly tool: Database;
  readonly #name: string;
  #starts = 0;

  constructor(world: World, name: string) {
    this.world = world;
    this.tool = undeclared(world, name);
    this.#name = name;
  }

  start(entries: readonly Step[]): Copy {
    const id = `${this.#name}-${this.#starts++}`;
    return new Copy(this.world, id, defineMigrations({ entries }), {}, 'client', this.#name);
  }

  /** Lets a release start and stop. Returns its error; undefined = it has served. */
  async run(entries: readonly Step[]): Promise<QuorateError | undefined> {
    const { schema } = this.start(entries);
    const error = await schema.ready().catch((thrown: QuorateError) => thrown);
    await schema.close();
    return error ?? undefined;
  }

  /** Lets a release run until its migration `name` has ended. Returns 'applied', or else the error's message. */
  async outcomeOf(name: string, entries: readonly Step[]): Promise<string> {
    const { schema, events } = this.start(entries);
    const ending = () =>
      events.find(
        (event) => event.kind === 'failed' || (event.kind === 'committed' && event.name === name),
      );
    const refusal = await schema.ready().catch((error: Error) => error);
    if (!refusal) await until(this.world, `the end of ${name}`, () => ending() !== undefined);
    await schema.close();
    const event = ending();
    return refusal?.message ?? (event?.kind === 'failed' ? event.error.message : 'applied');
  }

  operate(action: ControlAction, value = ''): Promise<void> {
    return operate(this.tool, { action, namespace: 'app', value, by: 'operator', reason: '' });
  }

  async facts(): Promise<Fact[]> {
    const rows = await this.tool.query(
      `select sql from sqlite_schema where sql not null and ${OWN} order by type <> 'table'`,
    );
    const definitions = rows.map(({ sql }) => String(sql));
    return must(inPlain(definitions, factsOf));
  }

  async definitions(): Promise<Definitions> {
    const rows = await this.tool.query(OBJECTS);
    return Object.fromEntries(rows.map(({ name, sql }) => [name, sql]));
  }

  async rows(): Promise<Rows> {
    const all: Rows = {};
    for (const { name } of await this.tool.query(TABLES)) {
      const columns = await this.tool.query(COLUMNS, [String(name)]);
      const sql = allRowsOf(
        String(name),
        columns.map((column) => column.name),
      );
      const rows = await this.tool.query(sql, [], { rows: 'plain' });
      all[String(name)] = rows.map(Object.values);
    }
    return all;
  }

  /** Returns the schema and the rows. */
  async contents(): Promise<readonly [Fact[], Rows]> {
    return [await this.facts(), await this.rows()];
  }
}
