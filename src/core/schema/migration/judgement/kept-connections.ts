import { type Connection, InternalSql } from '../../../engine/index.ts';
import type { FrozenPages } from '../../../pages/index.ts';
import { openScratch } from '../schema-copy.ts';

/** Each question compares two schemas. */
const KEPT_MAX = 2;

/** The idle connections of each instance of SQLite, the one that was used last at the end. */
const kept = new WeakMap<object, Map<FrozenPages, Connection>>();

/**
 * Runs `work` on a connection to a fork of `pages`. The connection stays open for the next
 * caller, since opening one parses the whole schema, and the fence asks about each statement separately.
 */
export function withKeptConnection<T>(
  host: Connection,
  pages: FrozenPages,
  work: (sql: InternalSql) => T,
): T {
  const idle = kept.getOrInsertComputed(host.library, () => new Map());
  const last = idle.get(pages);
  // The engine may have closed all of its connections since.
  const connection = last?.closed === false ? last : openScratch(host, pages.fork());
  idle.delete(pages);
  try {
    const { change } = connection.file.visible;
    const result = work(new InternalSql(connection));
    const isAsItWas = connection.isReusable && connection.file.visible.change === change;
    if (isAsItWas && !idle.has(pages)) idle.set(pages, connection);
    return result;
  } finally {
    if (idle.get(pages) !== connection) connection.close();
    for (const [other, oldest] of idle) {
      if (idle.size <= KEPT_MAX) break;
      idle.delete(other);
      oldest.close();
    }
  }
}
