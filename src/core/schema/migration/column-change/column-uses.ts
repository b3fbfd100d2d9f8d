import {
  CHANGE_PREFIX,
  type ColumnChange,
  changeObjectName,
  isInternalName,
} from '../../../../common/migration-rules/index.ts';
import {
  find,
  partsIn,
  quoteIdentifier,
  sameName,
  type Word,
  wordsOf,
} from '../../../../common/sql/index.ts';
import { type InternalSql, inSavepoint } from '../../../engine/index.ts';
import { isRejection } from '../query.ts';

/** A part of the schema that refers to a column, other than the column's own definition. */
export interface ColumnUse {
  /** 'definition': another column or a constraint of the same table. 'table': a foreign key or a virtual table. */
  readonly type: 'index' | 'view' | 'trigger' | 'table' | 'definition';
  /** The object's name. For a 'definition', its SQL. */
  readonly name: string;
  /** The table to which the object belongs. */
  readonly table: string;
  readonly column: string;
}

/**
 * Returns what refers to some columns of a change, apart from the change's own triggers. SQLite resolves the names: the
 * columns are renamed for a moment, and whatever has the new name in its SQL afterwards uses the column.
 */
export function columnUses(
  sql: InternalSql,
  change: ColumnChange,
  columns: readonly string[],
): readonly ColumnUse[] {
  const { table } = change;
  const isOwn = ([, name, owner]: readonly string[]): boolean =>
    sameName(owner, table)
      ? name.startsWith(CHANGE_PREFIX)
      : owner === changeObjectName(change, 'sync');
  const marker = (i: number): string => `${CHANGE_PREFIX}column_${i}_`;
  const original = tableDefinitions(sql, table);
  return inSavepoint(sql, () => {
    return columns.flatMap((column, i): ColumnUse[] => {
      const before = readableVirtualTables(sql);
      sql.connection.execute(
        `alter table ${quoteIdentifier(table)} rename column ${quoteIdentifier(column)} to ${marker(i)}`,
      );
      const objects =
        sql.texts`select type, name, tbl_name from sqlite_schema where instr(sql, ${marker(i)})`
          .filter((row) => !isOwn(row) && !isInternalName(row[1]))
          .filter(([type, name]) => type !== 'table' || !sameName(name, table))
          .map(([type, name, owner]) => ({ type: typeOf(type), name, table: owner, column }));
      const definitions = tableDefinitions(sql, table).parts.flatMap((words, at) => {
        if (words[0].text === marker(i) || !words.some(({ text }) => text === marker(i))) return [];
        const part = original.parts[at];
        const name = original.text.slice(part[0].start, part.at(-1)?.end);
        return { type: 'definition', name, table, column } as const;
      });
      // A full-text index with external content names its columns where SQLite does not rename them, and breaks.
      const after = readableVirtualTables(sql);
      const broken = before
        .filter((name) => !after.includes(name))
        .map((name) => ({ type: 'table', name, table: name, column }) as const);
      return [...objects, ...definitions, ...broken];
    });
  });
}

function typeOf(type: string): ColumnUse['type'] {
  return type === 'index' || type === 'view' || type === 'trigger' ? type : 'table';
}

/** Returns the CREATE TABLE statement of a table, and the tokens of each column definition and table constraint. */
export function tableDefinitions(
  sql: InternalSql,
  table: string,
): { readonly text: string; readonly parts: readonly (readonly Word[])[] } {
  const [[text]] =
    sql.texts`select sql from sqlite_schema where type = 'table' and name = ${table} collate nocase`;
  const words = wordsOf(text);
  return { text, parts: partsIn(words, find(words, ['('])) };
}

function readableVirtualTables(sql: InternalSql): string[] {
  const names = sql.texts`select name from pragma_table_list where schema = 'main' and type = 'virtual'`;
  const isReadable = (name: string): boolean =>
    rejectionOf(() => sql.rows(`select * from ${quoteIdentifier(name)} limit 1`)) === undefined;
  return names.flat().filter(isReadable);
}

/** Runs `work`, and returns SQLite's message if it rejects a statement or its values. Other errors are thrown. */
export function rejectionOf(work: () => unknown): string | undefined {
  try {
    work();
    return undefined;
  } catch (error) {
    if (isRejection(error)) return error.message;
    throw error;
  }
}
