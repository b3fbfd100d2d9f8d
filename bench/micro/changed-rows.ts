import { must } from '../../src/common/base/index.ts';
import { LOGGED, ROW_LOG_TABLES } from '../../src/common/sql/index.ts';
import type { MicroBenchmark } from './benchmark.ts';
import { databaseWith } from './database.ts';

const TABLE = 'CREATE TABLE user (id INTEGER PRIMARY KEY, email TEXT UNIQUE, visits INTEGER)';
const LOG = [...ROW_LOG_TABLES, `CREATE VIEW ${LOGGED}user AS SELECT 1`];
const UPDATE = 'UPDATE user SET visits = visits + 1 WHERE id > ? AND id <= ?';

/** A transaction that changes `count` rows of a table that has `size` rows. */
function updating(count: number, size: number, isLogged: boolean): MicroBenchmark {
  const fill = `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${size})
    INSERT INTO user SELECT i, 'user' || i || '@example.com', 0 FROM n`;
  return {
    name: `SQLite, UPDATE ${count} of ${size.toLocaleString('en')} rows${isLogged ? ', logged' : ''}`,
    prepare: () => {
      const { engine, store } = databaseWith([TABLE, fill, ...(isLogged ? LOG : [])]);
      const connection = engine.open(store);
      connection.pinPolicy = 'head';
      const statement = must(connection.prepare(UPDATE));
      let first = 0;
      return () => {
        first = (first + count) % size;
        statement.bind(1, first);
        statement.bind(2, first + count);
        return statement.step();
      };
    },
  };
}

/** Cost of logging changed rows for `db.changes({ rows })`, which must not depend on the size of the table. */
export const CHANGED_ROWS: readonly MicroBenchmark[] = [
  updating(1, 50_000, false),
  updating(1, 50_000, true),
  updating(100, 50_000, false),
  updating(100, 50_000, true),
  updating(100, 500, true),
];
