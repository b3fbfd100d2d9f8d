import { BoundedCache } from '../../../common/base/index.ts';
import { foldCase, wordsOf } from '../../../common/sql/index.ts';
import type { Execution } from '../execution.ts';
import { NestedQuery, SqlError } from '../nested-query.ts';
import { inside, itemsOf, keywordOf, nameOf, outlineOf, type Part } from './clauses.ts';
import { callsTimestamp } from './date-functions.ts';
import type { Schema, TableColumn } from './parameter-flow.ts';
import { kindOfTime, type TimeKind } from './time-formats.ts';

/** The hidden columns of virtual tables are left out, as `*` and INSERT do. */
const COLUMNS = `select json_array(name, type, ifnull(dflt_value, ''), hidden)
  from pragma_table_xinfo(?1) where hidden <> 1`;
/** The declared types that have no numeric affinity. */
const KEEPS_STRINGS = /^(?:any)?$|char|clob|text|blob/i;

const DEFAULTS =
  'select json_array(name, dflt_value) from pragma_table_xinfo(?1, ?2) where dflt_value is not null';
const REMEMBERED_CHARACTERS = 10_000;

export type Default = readonly [column: string, expression: string];
type ColumnRow = [name: string, type: string, expression: string, isGenerated: number];

/** Looks up tables and views, and which of their columns have times. It remembers them, so it is valid for one schema. */
export class SchemaTimes implements Schema {
  readonly #connection: Execution;
  readonly #tables = new Map<string, readonly TableColumn[]>();
  readonly #views = new Map<string, readonly Part[] | undefined>();
  readonly #timestamps = new Map<string, readonly Default[]>();
  /** Statements can have any number of expressions. Null = it gives no time. */
  readonly #expressions = new BoundedCache<string, TimeKind | null>(REMEMBERED_CHARACTERS);

  constructor(connection: Execution) {
    this.#connection = connection;
  }

  columnsOf(table: string): readonly TableColumn[] {
    return this.#tables.getOrInsertComputed(foldCase(table), () =>
      ask(this.#connection, COLUMNS, table).map((row): TableColumn => {
        const [column, type, expression, isGenerated]: ColumnRow = JSON.parse(row);
        const name = foldCase(column);
        const storesNumbers = !KEEPS_STRINGS.test(type);
        const source = { name: `${table}.${column}`, isColumn: true, expression, storesNumbers };
        const kind = this.kindOf(expression);
        return {
          name,
          time: kind && { source, kind },
          formula: isGenerated ? this.#formulaOf(table, name) : undefined,
        };
      }),
    );
  }

  /** Returns the columns of a table whose default is one of SQLite's own timestamps. */
  timestampsOf(schema: string, table: string): readonly Default[] {
    return this.#timestamps.getOrInsertComputed(`${schema}.${table}`, () =>
      ask(this.#connection, DEFAULTS, table, schema)
        .map((row): Default => JSON.parse(row))
        .filter(([, expression]) => callsTimestamp(expression)),
    );
  }

  viewOf(name: string): readonly Part[] | undefined {
    return this.#views.getOrInsertComputed(name, () => this.#definitionOf('view', name));
  }

  kindOf(expression: string): TimeKind | undefined {
    const known = this.#expressions.get(expression);
    if (known !== undefined) return known ?? undefined;
    const kind = kindOfTime(this.#connection, expression);
    this.#expressions.set(expression, kind ?? null, expression.length);
    return kind;
  }

  #formulaOf(table: string, column: string): readonly Part[] {
    const body = this.#definitionOf('table', table)?.find(({ kind }) => kind === 'group');
    const parts = itemsOf(inside(body)).find(([name]) => nameOf(name) === column) ?? [];
    return inside(parts.find((_, at) => keywordOf(parts[at - 1]) === 'as'));
  }

  #definitionOf(type: 'table' | 'view', name: string): readonly Part[] | undefined {
    for (const schema of this.#connection.mayHaveTemporaryObjects ? ['temp', 'main'] : ['main']) {
      const query = `select sql from ${schema}.sqlite_schema where type = ?1 and name = ?2 collate nocase`;
      const [sql] = ask(this.#connection, query, type, name);
      if (sql !== undefined) return outlineOf(wordsOf(sql));
    }
    return undefined;
  }
}

/** Runs a query about the schema past the authorizer, and returns its first column. Throws SQLite's errors. */
export function ask(connection: Execution, query: string, ...values: string[]): string[] {
  try {
    return connection.file.unchecked(() => NestedQuery.texts(connection, query, ...values));
  } catch (error) {
    throw error instanceof SqlError ? connection.errorOf(error.code) : error;
  }
}
