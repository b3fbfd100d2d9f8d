import { nameIn, quoteIdentifier, wordsIn } from '../../common/sql/index.ts';
import type { Execution, RunningStatement } from './execution.ts';
import { NestedQuery, type RawConnection, SqlError } from './nested-query.ts';

const NAME = '("(?:[^"]|"")*"|`(?:[^`]|``)*`|\\[[^\\]]*\\]|[\\w$\\u0080-\\uffff]+)';
/** Matches the CREATE INDEX of a vector index, and captures its table, column, settings and WHERE condition. */
const DEFINITION = new RegExp(
  `\\bon\\s*${NAME}\\s*\\(\\s*libsql_vector_idx\\s*\\(\\s*${NAME}\\s*((?:,\\s*'[^']*'\\s*)*)\\)\\s*\\)\\s*(?:where\\b([^]*))?;?\\s*$`,
  'i',
);
/** Accepted settings. All but `metric` tune libSQL's approximate search and are ignored: this search is exact. */
const SETTING =
  /^(?:type=diskann|metric=(?:cos|cosine|l2)|(?:alpha|search_l|insert_l|max_neighbors)=[\d.]+|compress_neighbors=\w+)$/;
const VECTOR_TYPE = /^(?:F32_BLOB|FLOAT32)\s*\(\s*0*([1-9]\d*)\s*\)$/i;
const ALL =
  "select sql from main.sqlite_schema where type = 'index' and sql like '%libsql_vector_idx%'";
const KEYS = `select name from pragma_table_xinfo(?1) where pk > 0
  and exists (select 1 from pragma_table_list(?1) where schema = 'main' and wr)`;

/** An index on `libsql_vector_idx(column)`. */
export interface VectorIndex {
  readonly table: string;
  readonly column: string;
  readonly dimensions: number;
  readonly metric: 'cos' | 'l2';
  /** Condition of a partial index; '' = none. */
  readonly where: string;
  /** SQL expression that identifies a row: its rowid, or the primary key of a table without rowids. */
  readonly key: string;
}

/** Parses a CREATE INDEX with `libsql_vector_idx`. Throws SqlError. */
function vectorIndex(database: RawConnection, sql: string): VectorIndex {
  const found = DEFINITION.exec(sql);
  if (found === null) {
    const rule = 'must contain exactly one column wrapped into the libsql_vector_idx function';
    throw new SqlError(`vector index: ${rule}, and settings as texts`);
  }
  const [table, column] = [nameIn(found[1]), nameIn(found[2])];
  const settings = (found[3].match(/'[^']*'/g) ?? []).map((setting) => setting.slice(1, -1));
  const wrong = settings.find((setting) => !SETTING.test(setting));
  if (wrong !== undefined) {
    throw new SqlError(
      `vector index: invalid vector index parameter '${wrong}': invalid parameter`,
    );
  }
  const type = 'select type from pragma_table_xinfo(?) where name = ? collate nocase';
  const [declared = ''] = NestedQuery.texts(database, type, table, column);
  const dimensions = Number(VECTOR_TYPE.exec(declared)?.[1]);
  if (Number.isNaN(dimensions)) {
    const cure = 'declare it as F32_BLOB(n), n numbers';
    throw new SqlError(`vector index: unexpected vector column type: ${declared}; ${cure}`);
  }
  const keys = NestedQuery.texts(database, KEYS, table);
  if (keys.length > 1) {
    const rule = 'unsupported for tables without ROWID and composite primary key';
    throw new SqlError(`vector index: ${rule}`);
  }
  return {
    table,
    column,
    dimensions,
    metric: settings.includes('metric=l2') ? 'l2' : 'cos',
    where: found[4] ?? '',
    key: keys.length === 0 ? 'rowid' : quoteIdentifier(keys[0]),
  };
}

/** Returns what is wrong with a CREATE INDEX; undefined = nothing, or it is not a vector index. */
export function wrongVectorIndex(execution: Execution, sql: string): string | undefined {
  if (!/^\s*create\s+(?:unique\s+)?index\b[\s\S]*\blibsql_vector_idx\b/i.test(sql))
    return undefined;
  try {
    vectorIndex(execution, sql);
    return undefined;
  } catch (error) {
    if (error instanceof SqlError) return error.message;
    throw error;
  }
}

/** Returns the vector index with a name such as `i` or `main.i`. Throws SqlError. */
export function findVectorIndex(database: RawConnection, name: string): VectorIndex {
  const [, schema = 'main', plain] = /^(?:([^.]*)\.)?([\s\S]*)$/.exec(name) ?? [];
  if (schema !== 'main') throw new SqlError(`vector index(search): unknown schema '${schema}'`);
  const [sql] = NestedQuery.texts(database, `${ALL} and name = ? collate nocase`, plain);
  if (sql !== undefined) return vectorIndex(database, sql);
  throw new SqlError(`vector index(search): there is no index ${plain} on libsql_vector_idx(…)`);
}

/** Results of `indexedDimensions` for one compilation of a statement. */
const known = new WeakMap<
  RunningStatement,
  { readonly compilation: number; readonly dimensions: ReadonlySet<number> }
>();

/**
 * Returns the vector lengths allowed by the indexes that the running statement may update. SQLite does not say which
 * index it is updating, so this takes the indexes of all tables named in the statement, or all if there are none.
 */
export function indexedDimensions(execution: Execution): ReadonlySet<number> {
  const { running } = execution;
  if (running === undefined) return new Set();
  const { compilation, sql } = running;
  const found = known.get(running);
  if (found?.compilation === compilation) return found.dimensions;
  const all = NestedQuery.texts(execution, ALL).map((each) => vectorIndex(execution, each));
  const names = wordsIn(sql);
  const named = all.filter(({ table }) => names.has(table.toLowerCase()));
  const meant = named.length > 0 ? named : all;
  const dimensions = new Set(meant.map((index) => index.dimensions));
  known.set(running, { compilation, dimensions });
  return dimensions;
}
