import type { Args, Transaction } from '../../client/public.ts';
import { blobAsBuffer, messageOf } from '../../common/base/index.ts';
import { typeormValue } from '../../common/sql/index.ts';

/** The table in which TypeORM keeps the definitions of views and generated columns. Its migrations delete from it. */
export const TYPEORM_METADATA = 'typeorm_metadata';

/** How TypeORM spells its statements on that table. */
const USES_METADATA = /^\s*(?:INSERT INTO|DELETE FROM) "typeorm_metadata"/;
/** TypeORM's migrator creates the table if the entities need it, so no migration does. */
const CREATE_METADATA =
  'CREATE TABLE IF NOT EXISTS "typeorm_metadata" ("type" varchar NOT NULL, "database" varchar, "schema" varchar, "table" varchar, "name" varchar, "value" text)';

type Query = (sql: string, parameters?: unknown[], isStructured?: boolean) => Promise<unknown>;

/** What is used of the package `typeorm`. */
interface Typeorm {
  readonly DataSource: new (options: object) => { createQueryRunner(): object };
}

/**
 * Calls a migration's `up` as TypeORM's migrator does: with a `QueryRunner` inside a transaction, and with foreign keys
 * off. `typeorm` is the project's package. Without it, the runner has only `query`, which is all that a generated
 * migration calls.
 */
export async function withQueryRunner(
  typeorm: unknown,
  transaction: Transaction,
  up: (runner: object) => unknown,
): Promise<void> {
  const query = queryOn(transaction);
  await query('PRAGMA foreign_keys = OFF');
  if (isTypeorm(typeorm)) {
    await up(queryRunnerOf(typeorm, query));
    return;
  }
  try {
    await up({ query });
  } catch (cause) {
    if (Object(cause).name !== 'TypeError') throw cause;
    const why =
      'The package typeorm is not installed, so the QueryRunner has only the method query';
    throw new Error(`${messageOf(cause)}. ${why}`, { cause });
  }
}

function isTypeorm(exported: unknown): exported is Typeorm {
  return typeof Object(exported).DataSource === 'function';
}

/** All of a runner's SQL goes through `query`, or `pragma` of its connection. So its `DataSource` needs no driver and is never opened. */
function queryRunnerOf({ DataSource }: Typeorm, query: Query): object {
  const source = new DataSource({ type: 'better-sqlite3', database: ':memory:', driver: {} });
  // At this depth, a transaction that the migration begins is a savepoint.
  const inTransaction = { isTransactionActive: true, transactionDepth: 1 };
  const connect = async () => ({ pragma: (text: string) => query(`PRAGMA ${text}`) });
  return Object.assign(source.createQueryRunner(), { query, connect }, inTransaction);
}

/** Returns `QueryRunner.query`, with the results that it has with `better-sqlite3`: rows, or else the last inserted id. */
function queryOn(transaction: Transaction): Query {
  let lastId = 0;
  return async (sql, parameters = [], isStructured = false) => {
    if (USES_METADATA.test(sql)) await transaction.execute(CREATE_METADATA);
    // The client refuses a value that SQLite cannot store.
    const args = parameters.map(typeormValue) as Args;
    const result = await transaction.execute(sql, args, { rows: 'plain' });
    const { columns, rowsAffected, lastInsertRowid } = result;
    const rows = result.rows.map(withBuffers);
    if (lastInsertRowid) lastId = Number(lastInsertRowid);
    const structured =
      columns.length > 0
        ? { raw: rows, records: rows }
        : { raw: lastId, records: [], affected: rowsAffected };
    return isStructured ? structured : structured.raw;
  };
}

/** Migrations call `toString` on a blob, which for a plain Uint8Array lists the numbers of its bytes. */
function withBuffers(row: object): object {
  return Object.fromEntries(
    Object.entries(row).map(([name, value]) => [name, blobAsBuffer(value)]),
  );
}
