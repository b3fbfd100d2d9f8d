import {
  isVectorDefinition,
  quoteIdentifier,
  ROWID_NAMES,
  vectorDimensions,
} from '../../../common/sql/index.ts';
import { NestedQuery, type RawConnection, SqlError } from '../nested-query.ts';
import {
  InvalidVectorIndex,
  type VectorDefinition,
  vectorDefinition,
} from './vector-definition.ts';

/** Definitions of the indexes that may be vector indexes. `isVectorDefinition` decides. */
const CANDIDATES =
  "select sql from main.sqlite_schema where type = 'index' and sql like '%libsql_vector_idx%'";
const TYPE = "select type from pragma_table_xinfo(?, 'main') where name = ? collate nocase";
/** The primary key of a table without rowids. */
const PRIMARY_KEY = `select name from pragma_table_xinfo(?1, 'main') where pk > 0
  and exists (select 1 from pragma_table_list(?1) where schema = 'main' and wr)`;
/** The names of the rowid that no column of a table hides. */
const FREE_ROWID_NAMES = `select column1 from (values ${ROWID_NAMES.map((name) => `('${name}')`).join(', ')})
  where column1 not in (select lower(name) from pragma_table_xinfo(?, 'main'))`;

/** An index on `libsql_vector_idx(column)` in the main database. */
export interface VectorIndex extends VectorDefinition {
  readonly dimensions: number;
  /** Quoted name that identifies a row: its rowid, or the primary key of a table without rowids. */
  readonly key: string;
}

/** Completes a statement for which `isVectorDefinition` is true with facts of its table. Throws SqlError. */
export function vectorIndex(database: RawConnection, sql: string): VectorIndex {
  const definition = vectorDefinition(sql);
  const { table, column } = definition;
  const [declared = ''] = NestedQuery.texts(database, TYPE, table, column);
  const dimensions = vectorDimensions(declared);
  if (dimensions === undefined) {
    const remedy = 'declare the column as F32_BLOB(n), where n is the number of dimensions';
    throw new InvalidVectorIndex(`unexpected vector column type: ${declared}; ${remedy}`);
  }
  return { ...definition, dimensions, key: quoteIdentifier(keyOf(database, table)) };
}

function keyOf(database: RawConnection, table: string): string {
  const primaryKey = NestedQuery.texts(database, PRIMARY_KEY, table);
  if (primaryKey.length > 1) {
    const rule = 'unsupported for tables without ROWID and composite primary key';
    throw new InvalidVectorIndex(rule);
  }
  const key = primaryKey.at(0) ?? NestedQuery.texts(database, FREE_ROWID_NAMES, table).at(0);
  if (key !== undefined) return key;
  throw new InvalidVectorIndex(
    'the table has columns named rowid, _rowid_ and oid, so its rows cannot be identified; rename one of these columns',
  );
}

/** Returns the CREATE INDEX statements of all vector indexes, valid or not. Throws SqlError. */
export function vectorDefinitions(database: RawConnection): string[] {
  return NestedQuery.texts(database, CANDIDATES).filter(isVectorDefinition);
}

/** Returns the vector index with a name such as `i` or `main.i`. Throws SqlError. */
export function findVectorIndex(database: RawConnection, name: string): VectorIndex {
  const [, schema = 'main', plain] = /^(?:([^.]*)\.)?([\s\S]*)$/.exec(name) ?? [];
  if (schema !== 'main') throw new SqlError(`vector index(search): unknown schema '${schema}'`);
  const [sql = ''] = NestedQuery.texts(
    database,
    `${CANDIDATES} and name = ? collate nocase`,
    plain,
  );
  if (isVectorDefinition(sql)) return vectorIndex(database, sql);
  throw new SqlError(`vector index(search): there is no index ${plain} on libsql_vector_idx(…)`);
}
