import type { Database as Plain } from '@sqlite.org/sqlite-wasm';
import { must } from '../../../../src/common/base/index.ts';
import { quoteIdentifier, wordsOf } from '../../../../src/common/sql/index.ts';
import type { Branches } from '../ordinary-migrations.ts';
import { inPlain } from './deployments.ts';

/* Follows the remedy "write or generate it again" as a schema tool does: from the difference between two schemas. */

interface SchemaObject {
  readonly type: string;
  readonly name: string;
  readonly sql: string;
  /** The stored columns of a table, each with the value that a rebuild gives it if it is new; undefined = its default. */
  readonly columns: ReadonlyMap<string, string | undefined>;
}

const OBJECTS = `select type, name, sql from sqlite_schema where sql not null and name not glob 'sqlite_*'`;
const COLUMNS = `select name, "notnull" and dflt_value is null from pragma_table_info(?)`;

function objectsOf(plain: Plain): SchemaObject[] {
  return plain.selectArrays(OBJECTS).map((row) => {
    const [type, name, sql] = row.map(String);
    const columns = type === 'table' ? plain.selectArrays(COLUMNS, [name]) : [];
    const fills = columns.map(([column, isRequired]) => {
      return [String(column), isRequired ? "'x'" : undefined] as const;
    });
    return { type, name, sql, columns: new Map(fills) };
  });
}

function rebuild(old: SchemaObject, wanted: SchemaObject): string[] {
  const copied = [...wanted.columns].flatMap(([name, fill]) => {
    const value = old.columns.has(name) ? quoteIdentifier(name) : fill;
    return value === undefined ? [] : { column: quoteIdentifier(name), value };
  });
  const { start } = must(wordsOf(wanted.sql).find(({ written }) => written === '('));
  const table = quoteIdentifier(old.name);
  return [
    `create table regenerated ${wanted.sql.slice(start)}`,
    `insert into regenerated (${copied.map(({ column }) => column)}) select ${copied.map(({ value }) => value)} from ${table}`,
    `drop table ${table}`,
    `alter table regenerated rename to ${table}`,
  ];
}

/** A new table gets the rows of a dropped one, as if the user had told the tool that it was renamed. */
function create(table: SchemaObject, dropped: readonly SchemaObject[]): string[] {
  const source = dropped.find(({ columns }) =>
    [...table.columns.keys()].every((each) => columns.has(each)),
  );
  if (source === undefined) return [table.sql];
  const columns = [...table.columns.keys()].map(quoteIdentifier);
  return [
    table.sql,
    `insert into ${quoteIdentifier(table.name)} select ${columns} from ${quoteIdentifier(source.name)}`,
  ];
}

function difference(from: readonly SchemaObject[], to: readonly SchemaObject[]): string {
  const isTable = ({ type }: SchemaObject): boolean => type === 'table';
  const drop = ({ type, name }: SchemaObject): string => `drop ${type} ${quoteIdentifier(name)}`;
  const dropped = from.filter((old) => isTable(old) && !to.some(({ name }) => name === old.name));
  const tables = to.filter(isTable).flatMap((table) => {
    const old = from.find(({ name }) => name === table.name);
    if (old === undefined) return create(table, dropped);
    return old.sql === table.sql ? [] : rebuild(old, table);
  });
  const [oldOthers, newOthers] = [from, to].map((all) => all.filter((each) => !isTable(each)));
  return [
    ...oldOthers.map(drop),
    ...tables,
    ...dropped.map(drop),
    ...newOthers.map(({ sql }) => sql),
  ].join(';\n');
}

/**
 * Returns a migration that runs after the hot-fix, and leaves the schema that the feature and then the hot-fix would leave.
 * Returns undefined if they fail in that order, or the new migration fails on the rows.
 */
export function regenerate(first: string, { sql, hotFix }: Branches): string | undefined {
  const [from, to] = [[hotFix], [sql, hotFix]].map((more) => inPlain([first, ...more], objectsOf));
  const again = from && to && difference(from, to);
  return again !== undefined && inPlain([first, hotFix, again], objectsOf) ? again : undefined;
}
