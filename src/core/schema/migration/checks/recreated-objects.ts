import { namesText, QuorateError } from '../../../../common/base/index.ts';
import {
  isInternalName,
  type Rebuild,
  type SchemaScript,
  unmatchedRecreates,
} from '../../../../common/migration-rules/index.ts';
import { changeOf, sameName, wordsOf } from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import type { RunningSql } from '../context.ts';
import { LENIENT_REMEDY } from '../query.ts';
import type { MigrationCheck } from './check.ts';

interface TableObject {
  readonly type: string;
  readonly name: string;
  readonly definition: string;
}

/** Carries out the option `recreate`: the indexes and triggers that a rebuild drops with its table are created again. */
export function recreatedObjects({
  sql,
  name,
  script,
  options,
}: RunningSql): MigrationCheck | undefined {
  if (script === undefined)
    return options.recreate && new RecreatedInFunction(sql, name, options.recreate);
  return script.recreates.size === 0 ? undefined : new RecreatedInFile(sql, name, script);
}

class RecreatedInFile implements MigrationCheck {
  readonly #sql: InternalSql;
  readonly #migration: string;
  readonly #script: SchemaScript;
  readonly #objects = new Map<Rebuild, readonly TableObject[]>();

  constructor(sql: InternalSql, migration: string, script: SchemaScript) {
    this.#sql = sql;
    this.#migration = migration;
    this.#script = script;
  }

  follow(_: string, execute: () => void, position: number): void {
    for (const rebuild of this.#script.rebuilds) {
      // A rename would write the table's temporary name into the definitions.
      if (position === rebuild.vacated)
        this.#objects.set(rebuild, objectsOf(this.#sql, rebuild.table));
      else if (position === rebuild.dropped) {
        const remaining = this.#objects.get(rebuild)?.filter((each) => exists(this.#sql, each));
        this.#objects.set(rebuild, remaining ?? []);
      }
    }
    execute();
  }

  /** Throws MIGRATION_FAILED. */
  end(): void {
    const migration = this.#migration;
    for (const [{ table }, objects] of this.#objects) {
      if (this.#script.recreates.has(table)) createMissing(this.#sql, migration, objects);
    }
    const unmatched = unmatchedRecreates(this.#script);
    for (const [{ table }, objects] of this.#objects)
      refuseMisspelled(this.#sql, migration, unmatched, table, objects);
  }
}

/** A function's rebuilds are not known beforehand. */
class RecreatedInFunction implements MigrationCheck {
  readonly #sql: InternalSql;
  readonly #migration: string;
  readonly #tables: readonly string[];
  /** By name, the objects as they were before one of the tables was renamed, which rewrites their definitions. */
  readonly #renamed = new Map<string, TableObject>();
  /** By name, the objects that were dropped with one of the tables. */
  readonly #dropped = new Map<string, TableObject>();
  /** The objects of each table that was renamed or dropped, whether it is listed or not. */
  readonly #vacated = new Map<string, readonly TableObject[]>();

  constructor(sql: InternalSql, migration: string, tables: readonly string[]) {
    this.#sql = sql;
    this.#migration = migration;
    this.#tables = tables;
  }

  prepareFor(statement: string): void {
    const change = changeOf(wordsOf(statement));
    if (change.kind !== 'rename-table' && change.kind !== 'drop-table') return;
    const isListed = this.#tables.some((each) => sameName(each, change.table));
    const objects = objectsOf(this.#sql, change.table);
    if (!this.#vacated.has(change.table)) this.#vacated.set(change.table, objects);
    for (const each of objects) {
      if (isInternalName(each.name)) continue;
      const original = this.#renamed.get(each.name) ?? (isListed ? each : undefined);
      if (original === undefined) continue;
      (change.kind === 'drop-table' ? this.#dropped : this.#renamed).set(each.name, original);
    }
  }

  /** Throws MIGRATION_FAILED. */
  end(): void {
    const migration = this.#migration;
    const sql = this.#sql;
    sql.asUser(() => createMissing(sql, migration, [...this.#dropped.values()]));
    const rebuilt = [...this.#vacated].filter(([name]) => exists(sql, { type: 'table', name }));
    const unmatched = this.#tables.filter(
      (each) => !rebuilt.some(([name]) => sameName(name, each)),
    );
    for (const [table, objects] of rebuilt)
      refuseMisspelled(sql, migration, unmatched, table, objects);
  }
}

/** Throws MIGRATION_FAILED if `recreate` has names that match no rebuild, while the rebuild of `table` has lost something. */
function refuseMisspelled(
  sql: InternalSql,
  migration: string,
  unmatched: readonly string[],
  table: string,
  objects: readonly TableObject[],
): void {
  if (unmatched.length === 0) return;
  const lost = objects.filter((each) => !isInternalName(each.name) && !exists(sql, each));
  if (lost.length === 0) return;
  const why =
    `${migration}: the option recreate names ${namesText(unmatched)}, which the migration does not rebuild, and the rebuild ` +
    `of ${table} would lose ${namesText(lost.map(({ name }) => name))}: correct the name. ${LENIENT_REMEDY}`;
  throw new QuorateError('MIGRATION_FAILED', why);
}

function objectsOf(sql: InternalSql, table: string): TableObject[] {
  const rows = sql.texts`select type, name, sql from sqlite_schema
    where tbl_name = ${table} collate nocase and type in ('index', 'trigger') and sql is not null order by rowid`;
  return rows.map(([type, name, definition]) => ({ type, name, definition }));
}

function exists(sql: InternalSql, { type, name }: Omit<TableObject, 'definition'>): boolean {
  return sql.has`select 1 from sqlite_schema where type = ${type} and name = ${name} collate nocase`;
}

function createMissing(sql: InternalSql, migration: string, objects: readonly TableObject[]): void {
  for (const { type, name, definition } of objects.filter((each) => !exists(sql, each))) {
    try {
      sql.connection.execute(definition, 'names-and-texts');
    } catch (error) {
      if (!(error instanceof QuorateError) || error.code === 'SQLITE_INTERRUPT') throw error;
      const why =
        `${migration}: ${type} ${name} cannot be recreated on the rebuilt table: ${error.message}; ` +
        'drop it before the rebuild, or list it in the option "drops"';
      throw new QuorateError('MIGRATION_FAILED', why, { cause: error });
    }
  }
}
