import { isBytes } from '../../common/base/index.ts';

/** TypeORM sets this option only where it reloads the rows that it has written. */
const RELOADING = 'create-pojo';

interface Column {
  getEntityValue(entity: object): unknown;
}

/** The part of a `SelectQueryBuilder` with which TypeORM reloads the rows of an INSERT. */
interface Builder {
  readonly connection: {
    readonly driver: { preparePersistentValue(value: unknown, column: Column): unknown };
  };
  readonly expressionMap: {
    readonly options: readonly string[];
    readonly mainAlias: { readonly metadata: { readonly primaryColumns: readonly Column[] } };
  };
  where(condition: unknown, ...rest: unknown[]): Builder;
  getMany(): Promise<(object | undefined)[]>;
}

/** The part of an `EntityManager` that creates such a builder. */
export interface Reloader {
  createQueryBuilder(...args: unknown[]): Builder;
}

/**
 * After an INSERT, TypeORM loads the rows by a list of their keys to get their defaults, and copies the nth row, with its
 * key, into the nth object. SQLite returns the rows in another order, so this puts them into that of the list.
 */
export function orderReloadedRows(manager: Reloader): void {
  const { createQueryBuilder } = manager;
  manager.createQueryBuilder = function (...args) {
    const builder = createQueryBuilder.apply(this, args);
    if (args.length > 0) return builder;
    const { where } = builder;
    builder.where = function (condition, ...rest) {
      if (Array.isArray(condition) && condition.length > 1) orderBy(this, condition);
      return where.call(this, condition, ...rest);
    };
    return builder;
  };
}

function orderBy(builder: Builder, keys: readonly object[]): void {
  const { getMany } = builder;
  builder.getMany = async function () {
    const rows = await getMany.call(this);
    if (!this.expressionMap.options.includes(RELOADING)) return rows;
    const byKey = new Map(rows.map((row) => [row && keyOf(this, row), row]));
    return keys.map((key) => byKey.get(keyOf(this, key)));
  };
}

/** Returns the stored form of an object's primary key, as a string in which 7 and '7' are the same. */
function keyOf({ connection: { driver }, expressionMap }: Builder, entity: object): string {
  const values = expressionMap.mainAlias.metadata.primaryColumns.map((column) =>
    driver.preparePersistentValue(column.getEntityValue(entity), column),
  );
  return JSON.stringify(values.map((value) => (isBytes(value) ? value : String(value))));
}
