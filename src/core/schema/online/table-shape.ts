import { must } from '../../../common/base/index.ts';
import {
  foldCase,
  isAt,
  isVectorDefinition,
  partsIn,
  quoteIdentifier,
  wordsOf,
} from '../../../common/sql/index.ts';
import { type InternalSql, inSavepoint } from '../../engine/index.ts';
import {
  type Catalog,
  type Column,
  indexedWords,
  type Table,
  unqualified,
} from '../migration/catalog.ts';
import { namesInExpression } from '../migration/generated-columns.ts';

/** The table in which SQLite is asked about definitions, in a database without rows. */
export const PROBE = 'quorate_online_probe';

export interface ColumnShape extends Column {
  /** In lower case. */
  readonly name: string;
  /** As CREATE TABLE … AS SELECT declares it: TEXT, NUM, INT, REAL, or another for a column that converts nothing. */
  readonly affinity: string;
  readonly collation: string;
}

export interface IndexShape {
  readonly name: string;
  readonly isUnique: boolean;
  readonly isVector: boolean;
  /** What follows the table's name in a CREATE INDEX that has the same entries. */
  readonly body: string;
  /** The columns on which its entries may depend. */
  readonly inputs: readonly ColumnShape[];
  /** Equal for two indexes if the same values and rowids give them the same entries. */
  readonly identity: string;
}

/** All that decides what is stored in the b-trees of a table. */
export interface TableShape extends Pick<Table, 'rowid' | 'isStrict'> {
  readonly name: string;
  readonly definition: string;
  readonly columns: readonly ColumnShape[];
  /** The INTEGER PRIMARY KEY, in lower case. */
  readonly rowidColumn: string | undefined;
  readonly indexes: readonly IndexShape[];
  /** The CHECK constraints, each with its name if it has one. */
  readonly checks: readonly string[];
}

/** Describes an ordinary table of a database without rows. `name` is in lower case. */
export function shapeOf(sql: InternalSql, catalog: Catalog, name: string): TableShape {
  const { written, definition } = must(catalog.userTables.get(name));
  const table = must(catalog.tables.get(name));
  const { rowid, isStrict, primaryKey } = table;
  const columns = columnsOf(sql, written, table);
  const indexes = sql.texts`select name, cast("unique" as text), cast(partial as text)
    from pragma_index_list(${written}, 'main') order by name`.map(([index, unique, partial]) => {
    const keys = sql.texts`select name, coll, iif("desc", 'desc', 'asc')
      from pragma_index_xinfo(${index}, 'main') where key`;
    const isPlain = partial === '0' && keys.every(([column]) => column !== '');
    const created = isPlain ? undefined : catalog.find({ type: 'index', name: foldCase(index) });
    const parts = keys.map(([column, collation, order]) => {
      return `${quoteIdentifier(foldCase(column))} collate ${quoteIdentifier(foldCase(collation))} ${order}`;
    });
    const words = created && indexedWords(created);
    const body = words ? unqualified(created.definition, words) : `(${parts.join(', ')})`;
    // A key may name its column as a string, which only the pragma shows.
    const named = [...keys.map(([column]) => foldCase(column)), ...namesInExpression(words ?? [])];
    const inputs = columns.filter((column) => named.includes(column.name));
    const stored = inputs.map((each) => [each.name, each.affinity, each.collation].join());
    return {
      name: index,
      isUnique: unique === '1',
      isVector: isVectorDefinition(created?.definition ?? ''),
      body,
      inputs,
      identity: JSON.stringify([unique, body, stored.sort()]),
    };
  });
  const rowidColumn = rowid === 'column' ? primaryKey[0] : undefined;
  const checks = checksOf(definition);
  return { name: written, definition, rowid, isStrict, columns, rowidColumn, indexes, checks };
}

/** No pragma has the affinity or collation of a column. But a table that is made from it has one, and an index the other. */
function columnsOf(sql: InternalSql, table: string, { columns }: Table): ColumnShape[] {
  const list = [...columns.keys()].map(quoteIdentifier).join(', ');
  const from = quoteIdentifier(table);
  return inSavepoint(sql, () => {
    sql.connection.execute(`create table ${PROBE} as select ${list} from ${from};
      create index ${PROBE}_index on ${from} (${list})`);
    const types = sql.texts`select type from pragma_table_xinfo(${PROBE}) order by cid`;
    const keys = sql.texts`select lower(coll) from pragma_index_xinfo(${`${PROBE}_index`}) order by seqno`;
    return [...columns].map(([name, column], i) => {
      return { ...column, name, affinity: types[i][0], collation: keys[i][0] };
    });
  });
}

/** Returns the CHECK constraints in the definition of a table or column. */
export function checksOf(definition: string): string[] {
  const words = wordsOf(definition);
  return words.flatMap((_, at) => {
    if (!isAt(words, at, 'check', '(')) return [];
    const name = isAt(words, at - 2, 'constraint') ? words[at - 1].written : undefined;
    const label = name === undefined ? '' : `constraint ${quoteIdentifier(name)} `;
    return `${label}check (${unqualified(definition, partsIn(words, at + 1)[0])})`;
  });
}
