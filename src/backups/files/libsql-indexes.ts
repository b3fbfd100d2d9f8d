import { LIMITS, PAGE_SIZE_BYTES, QuorateError } from '../../common/base/index.ts';
import {
  indexCondition,
  isVectorDefinition,
  LIBSQL_INDEX_LIST,
  libsqlShadowOf,
  quoteIdentifier,
} from '../../common/sql/index.ts';
import type { Connection } from '../../core/engine/index.ts';
import { ForkStore, filePages } from '../../core/pages/index.ts';
import { createEngine } from '../../host/index.ts';
import type { DatabaseFile } from './database-file.ts';
import { textRows } from './text-rows.ts';

/*
 * libSQL keeps the content of a vector index in a shadow table, and leaves the index itself empty. SQLite would use the
 * empty index for queries such as count(*), and miss all rows.
 */

/** A vector index that has a shadow table of libSQL. */
interface ShadowedIndex {
  readonly name: string;
  readonly table: string;
  readonly sql: string;
}

/** The pages that a restore writes for one database. */
export type RestoredDatabase = Pick<DatabaseFile, 'name' | 'pages' | 'chunks'>;

/** Converts the vector indexes in files of libSQL. The files stay as they are: changed pages are kept in memory. */
export class LibsqlIndexes {
  readonly #engine = createEngine();

  constructor() {
    this.#engine.transactionBytes = LIMITS.databasePages * PAGE_SIZE_BYTES;
  }

  /**
   * Returns the database with libSQL's vector indexes filled and their shadow tables dropped, or `file` itself if it
   * has none. Throws SCHEMA_UNUSABLE.
   */
  converted(file: DatabaseFile): RestoredDatabase {
    const source = filePages(file.pages, file.readPage);
    const store = new ForkStore(source.memory);
    store.begin(source.published);
    const connection = this.#engine.open(store);
    try {
      const indexes = shadowedIndexes(connection);
      if (indexes.length === 0 || areFilled(connection, indexes)) return file;
      convert(connection, indexes);
      return withChanges(file, store);
    } catch (error) {
      if (!(error instanceof QuorateError) || !error.code.startsWith('SQLITE_')) throw error;
      throw new QuorateError(
        'SCHEMA_UNUSABLE',
        `${file.path} has libSQL vector indexes that cannot be converted: ${error.message}. Drop them with libSQL in a copy of the file, and create them again after the restore`,
        { cause: error },
      );
    } finally {
      connection.close();
    }
  }
}

function shadowedIndexes(connection: Connection): ShadowedIndex[] {
  let objects: string[][];
  try {
    const query = 'select type, name, tbl_name, sql from sqlite_schema';
    objects = textRows(connection, query, 'names-and-texts');
  } catch (error) {
    // A schema that SQLite cannot read is the concern of `refuseUnusableObjects`. No query can use its indexes.
    if (error instanceof QuorateError && error.code.startsWith('SQLITE_')) return [];
    throw error;
  }
  const tables = new Set(objects.filter(([type]) => type === 'table').map(([, name]) => name));
  if (!tables.has(LIBSQL_INDEX_LIST)) return [];
  return objects
    .map(([, name, table, sql]) => ({ name, table, sql }))
    .filter(({ name, sql }) => tables.has(libsqlShadowOf(name)) && isVectorDefinition(sql));
}

/**
 * Whether the indexes have an entry for each of their rows, and there are rows. Then the file is a backup of a database
 * that only got the shadow tables from a dump of libSQL, and it is restored unchanged like any other backup.
 */
function areFilled(connection: Connection, indexes: readonly ShadowedIndex[]): boolean {
  const counts = indexes.map(({ name, table, sql }) => {
    // Unlike count(*), count(1) reads the index that the query names.
    const count = (access: string): string =>
      `(select count(1) from ${quoteIdentifier(table)} ${access} where ${indexCondition(sql) ?? 1})`;
    const query = `select ${count('not indexed')}, ${count(`indexed by ${quoteIdentifier(name)}`)}`;
    const [[rows, entries]] = textRows(connection, query, 'names-and-texts');
    return { rows, entries };
  });
  return (
    counts.every(({ rows, entries }) => rows === entries) && counts.some(({ rows }) => rows !== '0')
  );
}

function convert(connection: Connection, indexes: readonly ShadowedIndex[]): void {
  connection.execute('begin');
  for (const { name } of indexes) {
    connection.execute(`drop table ${quoteIdentifier(libsqlShadowOf(name))}`);
    connection.execute(`reindex main.${quoteIdentifier(name)}`);
  }
  connection.execute(`drop table ${LIBSQL_INDEX_LIST}`);
  connection.execute('commit');
}

/** Returns the pages of a file with the changes that were committed to `store`, which may be longer or shorter. */
function withChanges(file: DatabaseFile, store: ForkStore): RestoredDatabase {
  const { pages } = store.head;
  const changed = new Set(store.changedPages());
  return {
    name: file.name,
    pages,
    async *chunks() {
      let page = 1;
      // Read the file to its end in any case, because only then is it checked for writes of other programs.
      for await (const whole of file.chunks()) {
        const chunk = whole.subarray(0, (pages + 1 - page) * PAGE_SIZE_BYTES);
        for (let at = 0; at < chunk.length; at += PAGE_SIZE_BYTES, page++) {
          if (changed.has(page)) store.copyChanged(page, chunk.subarray(at));
        }
        if (chunk.length > 0) yield chunk;
      }
      for (; page <= pages; page++) {
        const image = new Uint8Array(PAGE_SIZE_BYTES);
        store.copyChanged(page, image);
        yield image;
      }
    },
  };
}
