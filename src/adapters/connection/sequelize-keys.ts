// Gives the instances of an INSERT the keys of their rows. Sequelize 6 counts back from the last inserted row id instead,
// which is wrong if a row was updated or skipped, or if only some rows have brought an id.
import { isDate } from '../../common/base/index.ts';
import { quoteIdentifier } from '../../common/sql/index.ts';
import { insertedInstances } from './sequelize-instances.ts';
import type { Attribute, Instance, Query, Sequelize, Values } from './sequelize-types.ts';
import { withStoredIds } from './stored-ids.ts';

/** The method of a connection of `quorate/sqlite3` that returns the rows of a write, and undoes it. */
export const RUN_AND_ROLL_BACK = Symbol.for('quorate.runAndRollBack');

interface Connection {
  [RUN_AND_ROLL_BACK](sql: string, parameters: unknown): Promise<Values[]>;
}

export function returnStoredKeys({ dialect }: Sequelize): void {
  dialect.Query = class Query extends dialect.Query {
    #returned: Values[] = [];

    override run(sql: string, parameters?: unknown): Promise<unknown> {
      const keys = uncertainKeys(this);
      if (keys.length === 0) return super.run(sql, parameters);
      return this.#runWithKeys(sql.replace(/;$/, ''), parameters, keys);
    }

    override _handleQueryResponse(statement: object, ...rest: unknown[]): unknown {
      this.#returned = rest[2] as Values[];
      return super._handleQueryResponse(statement, ...rest);
    }

    async #runWithKeys(insert: string, parameters: unknown, keys: Attribute[]): Promise<unknown> {
      const instances = insertedInstances(this);
      const isGenerated = keys.some((key) => instances.some((each) => mayBeGenerated(key, each)));
      this.getDatabaseMethod = () => 'all';
      this.getInsertIdField = () => 'unusedID';
      const result = await super.run(`${insert} ${returning(keys)};`, parameters);
      let rows = this.#returned;
      if (rows.length < instances.length && isGenerated) {
        const connection = this.connection as Connection;
        rows = await withSkippedRows(rows, keys, (clauses) =>
          connection[RUN_AND_ROLL_BACK](`${insert} ${clauses}`, parameters),
        );
      }
      const isComplete = rows.length === instances.length;
      for (const [i, instance] of instances.entries())
        setKeys(instance, keys, isComplete ? rows[i] : undefined);
      return result;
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
function mayBeGenerated(key: Attribute, { dataValues }: Instance): boolean {
  const value = dataValues[key.fieldName];
  return value === undefined || value === null || key.defaultValue !== undefined;
}

function returning(keys: readonly Attribute[]): string {
  return `RETURNING ${keys.map(({ field }) => quoteIdentifier(field)).join(', ')}`;
}

/** RETURNING omits the rows that were skipped. `repeat` runs the INSERT with further clauses, and rolls it back. */
async function withSkippedRows(
  stored: readonly Values[],
  keys: readonly Attribute[],
  repeat: (clauses: string) => Promise<Values[]>,
): Promise<Values[]> {
  const [{ field, autoIncrement }] = keys;
  const column = quoteIdentifier(field);
  // The INSERT has taken effect, so it must not be reported as failed.
  const found = await repeat(
    `ON CONFLICT DO UPDATE SET ${column} = ${column} ${returning(keys)}`,
  ).catch(() => []);
  return autoIncrement ? withStoredIds(found, stored, field) : found;
}

/** Without its `row`, an instance loses its generated key, so that Sequelize refuses to save it. */
function setKeys(instance: Instance, keys: readonly Attribute[], row: Values | undefined): void {
  for (const key of keys) {
    const given = instance.dataValues[key.fieldName];
    const stored = row?.[key.field];
    // The application's own form of a value stays, such as a Date, or a string for a BIGINT.
    const isSame = isDate(given) || (typeof given === 'string' && given === String(stored));
    if (row === undefined ? mayBeGenerated(key, instance) : !isSame)
      instance.dataValues[key.fieldName] = stored;
  }
}
