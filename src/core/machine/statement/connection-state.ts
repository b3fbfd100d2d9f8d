import { type Classification, classify } from '../../../common/sql/index.ts';
import { type Connection, setting } from '../../engine/index.ts';

/**
 * Pragmas that tune SQLite but never change its answers or the stored data. Clients send them once at startup, and
 * lose nothing if later requests run on a connection without them. secure_delete is among them: it clears unused parts
 * of pages, but the Raft log keeps the old pages anyway.
 */
const TUNING: ReadonlySet<string> = new Set(
  (
    'analysis_limit automatic_index cache_size cache_spill cell_size_check checkpoint_fullfsync ' +
    'fullfsync journal_size_limit mmap_size secure_delete shrink_memory threads'
  ).split(' '),
);

/**
 * Whether a statement sets connection state, which is lost if the connection lasts for only one request. A pragma is
 * tried on `connection`, which must not be used afterwards. Setting a pragma to its current value loses nothing.
 */
export function losesState(connection: Connection, sql: string): boolean {
  const pragma = pragmaName(classify(sql));
  if (pragma !== undefined && TUNING.has(pragma)) return false;
  const before = pragma === undefined ? undefined : setting(connection, pragma);
  const statement = connection.prepare(sql);
  if (statement === undefined) return false;
  try {
    if (!statement.makesSessionState || statement.isExplain) return false;
    if (pragma === undefined) return true;
    while (statement.step());
  } finally {
    statement.release();
  }
  return setting(connection, pragma) !== before;
}

/** Returns the name of a pragma of the main database or of the connection; undefined for any other statement. */
export function pragmaName({ kind, pragma }: Classification): string | undefined {
  return kind === 'pragma' && pragma?.schema !== 'temp' ? pragma?.name : undefined;
}
