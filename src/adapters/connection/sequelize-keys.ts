// Gives the instances of an INSERT the keys of their rows. Sequelize 6 counts back from the last inserted row id instead,
// which is wrong if a row was updated or skipped, or if only some rows have brought an id.
import { insertTarget, quoteIdentifier } from '../../common/sql/index.ts';
import { requireIncludedKeys } from './sequelize-includes.ts';
import { insertedInstances } from './sequelize-instances.ts';
import type { Attribute, Instance, Library, Query, Sequelize, Values } from './sequelize-types.ts';
import { withStoredIds } from './stored-ids.ts';

/** The method of a connection of `quorate/sqlite3` that returns the rows of a statement, and undoes it. */
export const RUN_AND_ROLL_BACK = Symbol.for('quorate.runAndRollBack');

/** What RETURNING gives for the rowid of a virtual table, which chooses it only later. */
const NO_ROWID = -1;
const MAY_END_TRANSACTION = `SELECT 1 FROM sqlite_schema
  WHERE type = 'trigger' AND tbl_name = ? COLLATE NOCASE AND sql LIKE '%raise%rollback%'`;

interface Connection {
  [RUN_AND_ROLL_BACK](sql: string, parameters: unknown): Promise<Values[]>;
}

interface Statement {
  readonly lastID?: number;
}

interface Insert {
  /** Without a semicolon, so that clauses can follow. */
  readonly sql: string;
  readonly parameters: unknown;
  readonly keys: readonly Attribute[];
}

export function returnStoredKeys({ dialect }: Sequelize, { Utils }: Library): void {
  dialect.Query = class Query extends dialect.Query {
    #statement: Statement = {};
    #returned: Values[] = [];

    override run(sql: string, parameters?: unknown): Promise<unknown> {
      const keys = uncertainKeys(this);
      if (keys.length === 0) return super.run(sql, parameters);
      return this.#runWithKeys({ sql: sql.replace(/;$/, ''), parameters, keys });
    }

    override _handleQueryResponse(statement: object, ...rest: unknown[]): unknown {
      this.#statement = statement;
      this.#returned = rest[2] as Values[];
      return super._handleQueryResponse(statement, ...rest);
    }

    async #runWithKeys(insert: Insert): Promise<unknown> {
      const { sql, parameters, keys } = insert;
      const instances = insertedInstances(this);
      const isGenerated = keys.some((key) => instances.some((each) => mayBeGenerated(key, each)));
      this.getDatabaseMethod = () => 'all';
      this.getInsertIdField = () => 'unusedID';
      const result = await super.run(`${sql} ${returning(keys)};`, parameters);
      let rows = this.#returned;
      if (rows.length === instances.length && !this.options.updateOnDuplicate)
        rows = withVirtualRowids(rows, keys[0], instances, this.#statement);
      // The INSERT has taken effect, so it must not be reported as failed.
      if (rows.length < instances.length && isGenerated)
        rows = await withSkippedRows(this, insert, rows).catch(() => []);
      if (rows.length !== instances.length) rows = [];
      for (const [i, instance] of instances.entries())
        for (const key of keys) this.#setKey(instance, key, rows[i]?.[key.field]);
      requireIncludedKeys(this, instances);
      return result;
    }

    /** `stored` is undefined if the instance's row is not known. */
    #setKey({ dataValues }: Instance, { fieldName, type }: Attribute, stored: unknown): void {
      const given = dataValues[fieldName];
      if (stored === undefined) {
        // Sequelize refuses to save an instance whose key is undefined, but would look for one that is null.
        if (given === null || given instanceof Utils.SequelizeMethod)
          dataValues[fieldName] = undefined;
        return;
      }
      const parsed = this.applyParsers(String(type), stored);
      // The application's own form of a value stays, such as a string for a BIGINT.
      if (typeof given === 'object' || String(given) !== String(parsed))
        dataValues[fieldName] = type._sanitize?.(parsed) ?? parsed;
    }
  };
}

/** Returns the attributes of the primary key, if Sequelize could not tell their stored values after this query. */
function uncertainKeys(query: Query): Attribute[] {
  const { model, options } = query;
  const instances = insertedInstances(query);
  if (instances.length === 0 || model === undefined) return [];
  const keys = Object.values(model.rawAttributes).filter(({ primaryKey }) => primaryKey);
  if (options.type === 'UPSERT' || options.ignoreDuplicates || options.updateOnDuplicate)
    return keys;
  const isMixed = (key: Attribute): boolean =>
    new Set(instances.map((instance) => mayBeGenerated(key, instance))).size > 1;
  return keys.some(isMixed) ? keys : [];
}

/** Whether the value may come from SQLite or from a default such as a UUID, and not from the application. */
function mayBeGenerated(key: Attribute, instance: Instance): boolean {
  return isMissing(key, instance) || key.defaultValue !== undefined;
}

function isMissing({ fieldName }: Attribute, { dataValues }: Instance): boolean {
  return dataValues[fieldName] === undefined || dataValues[fieldName] === null;
}

function returning(keys: readonly Attribute[]): string {
  const columns = keys.map(({ field }) => {
    const column = quoteIdentifier(field);
    // With `driverDefaults`, a large integer would be rounded. Without AS, the name would be spelt as in the table.
    const isLarge = `typeof(${column}) = 'integer' AND ${column} NOT BETWEEN ${Number.MIN_SAFE_INTEGER} AND ${Number.MAX_SAFE_INTEGER}`;
    return `iif(${isLarge}, CAST(${column} AS TEXT), ${column}) AS ${column}`;
  });
  return `RETURNING ${columns.join(', ')}`;
}

/**
 * RETURNING omits the rows that were skipped, and does not say which. So this repeats the INSERT as an upsert that skips
 * no duplicate, and rolls it back. Returns too few rows, or throws, if another constraint or a trigger prevents that.
 */
async function withSkippedRows(
  query: Query,
  { sql, parameters, keys }: Insert,
  stored: readonly Values[],
): Promise<Values[]> {
  const connection = query.connection as Connection;
  if (query.options.transaction) {
    const triggers = await connection[RUN_AND_ROLL_BACK](MAY_END_TRANSACTION, [
      insertTarget(sql)?.table,
    ]);
    if (triggers.length > 0) return [];
  }
  const [{ field, autoIncrement }] = keys;
  const column = quoteIdentifier(field);
  const upsert = `${sql} ON CONFLICT DO UPDATE SET ${column} = ${column} ${returning(keys)}`;
  const found = await connection[RUN_AND_ROLL_BACK](upsert, parameters);
  if (autoIncrement) return withStoredIds(found, stored, field);
  // A key that SQL computes anew is another one in the repetition.
  const foundKeys = new Set(found.map((row) => JSON.stringify(row)));
  return stored.every((row) => foundKeys.has(JSON.stringify(row))) ? found : [];
}

/** Corrects the rowids that a virtual table has generated. Only those after the last given one are known. */
function withVirtualRowids(
  rows: Values[],
  key: Attribute,
  instances: readonly Instance[],
  statement: Statement,
): Values[] {
  const lastGiven = instances.findLastIndex((each) => !isMissing(key, each));
  return rows.map((row, i) => {
    if (row[key.field] !== NO_ROWID || !isMissing(key, instances[i])) return row;
    return i > lastGiven ? { [key.field]: Number(statement.lastID) - rows.length + i + 1 } : {};
  });
}
