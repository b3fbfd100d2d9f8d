import { namesText, QuorateError } from '../../../common/base/index.ts';
import {
  isInternalName,
  type Rebuild,
  type SchemaScript,
  unmatchedRecreates,
} from '../../../common/migration-rules/index.ts';
import type { InternalSql } from '../../engine/index.ts';
import { LENIENT_REMEDY } from './query.ts';

interface TableObject {
  readonly type: string;
  readonly name: string;
  readonly definition: string;
}

/** Carries out the option `recreate`: the indexes and triggers that a rebuild drops with its table are created again. */
export class RecreatedObjects {
  readonly #sql: InternalSql;
  readonly #script: SchemaScript;
  readonly #objects = new Map<Rebuild, readonly TableObject[]>();

  constructor(sql: InternalSql, script: SchemaScript) {
    this.#sql = sql;
    this.#script = script;
  }

  /** Call this before the statement at this position. */
  prepareFor(position: number): void {
    if (this.#script.recreates.size === 0) return;
    for (const rebuild of this.#script.rebuilds) {
      // A rename would write the table's temporary name into the definitions.
      if (position === rebuild.vacated) this.#objects.set(rebuild, this.#objectsOf(rebuild.table));
      else if (position === rebuild.dropped) {
        const remaining = this.#objects.get(rebuild)?.filter((each) => this.#exists(each));
        this.#objects.set(rebuild, remaining ?? []);
      }
    }
  }

  /** Call this after the last statement. Throws MIGRATION_FAILED. */
  finish(migration: string): void {
    for (const [{ table }, objects] of this.#objects) {
      if (!this.#script.recreates.has(table)) continue;
      for (const each of objects) if (!this.#exists(each)) this.#create(migration, each);
    }
    const unmatched = unmatchedRecreates(this.#script);
    if (unmatched.length === 0) return;
    for (const [{ table }, objects] of this.#objects) {
      const lost = objects.filter((each) => !isInternalName(each.name) && !this.#exists(each));
      if (lost.length === 0) continue;
      const why =
        `${migration}: the option recreate names ${namesText(unmatched)}, which the migration does not rebuild, and the rebuild ` +
        `of ${table} would lose ${namesText(lost.map(({ name }) => name))}: correct the name. ${LENIENT_REMEDY}`;
      throw new QuorateError('MIGRATION_FAILED', why);
    }
  }

  #objectsOf(table: string): TableObject[] {
    const rows = this.#sql.texts`select type, name, sql from sqlite_schema
      where tbl_name = ${table} collate nocase and type in ('index', 'trigger') and sql is not null order by rowid`;
    return rows.map(([type, name, definition]) => ({ type, name, definition }));
  }

  #exists({ type, name }: TableObject): boolean {
    return this.#sql
      .has`select 1 from sqlite_schema where type = ${type} and name = ${name} collate nocase`;
  }

  #create(migration: string, { type, name, definition }: TableObject): void {
    try {
      this.#sql.connection.execute(definition, 'names-and-texts');
    } catch (error) {
      if (!(error instanceof QuorateError) || error.code === 'SQLITE_INTERRUPT') throw error;
      const why =
        `${migration}: ${type} ${name} cannot be recreated on the rebuilt table: ${error.message}; ` +
        'drop it before the rebuild, or list it in the option "drops"';
      throw new QuorateError('MIGRATION_FAILED', why, { cause: error });
    }
  }
}
