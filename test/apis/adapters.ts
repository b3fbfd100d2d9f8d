// The tools on top: what each of them has for a text of SQL, and for a transaction.
import createKnex, { type Knex } from 'knex';
import { CompiledQuery, Kysely } from 'kysely';
import { quorateConnector } from '../../dist/adapters/db0/index.js';
import { quorateClient } from '../../dist/adapters/knex/index.js';
import { QuorateDialect } from '../../dist/adapters/kysely/index.js';
import { type Client, createClient } from '../../dist/adapters/libsql/index.js';
import { PrismaQuorate } from '../../dist/adapters/prisma/index.js';
import { sqlite3 } from '../../dist/adapters/sqlite3/index.js';
import { typeormDriver } from '../../dist/adapters/typeorm/index.js';
import { runnerConnection } from '../support/adapters/typeorm-connection.ts';
import {
  type Answer,
  type Api,
  type ApiSession,
  type DatabaseSource,
  WithOwnTransactions,
} from './api.ts';

type Row = Readonly<Record<string, unknown>>;

const nothing = async (): Promise<void> => undefined;

function libsqlRun(place: Pick<Client, 'execute'>): ApiSession['run'] {
  return async (sql) => {
    const { columns, rows, rowsAffected } = await place.execute(sql);
    return { columns, rows: rows.map((row) => Array.from(row)), rowsAffected };
  };
}

async function openLibsql(node: DatabaseSource, name: string): Promise<ApiSession> {
  const client = createClient({ database: node.database(name) });
  const outside = { run: libsqlRun(client), close: async () => client.close() };
  return new WithOwnTransactions(outside, async () => {
    const tx = await client.transaction();
    return { run: libsqlRun(tx), commit: () => tx.commit(), rollback: () => tx.rollback() };
  });
}

function knexRun(place: Knex): ApiSession['run'] {
  return async (sql) => {
    const rows = await place.raw(sql);
    return { rows: Array.isArray(rows) ? rows : [] };
  };
}

const knexOf = (node: DatabaseSource, name: string): Knex =>
  createKnex({ client: quorateClient({ database: node.database(name) }) });

async function openKnex(node: DatabaseSource, name: string): Promise<ApiSession> {
  const knex = knexOf(node, name);
  const outside = { run: knexRun(knex), close: () => knex.destroy() };
  return new WithOwnTransactions(outside, async () => {
    const tx = await knex.transaction();
    const commit = async (): Promise<void> => {
      await tx.commit();
      // Knex tells of a failure here.
      await tx.executionPromise;
    };
    const rollback = (): Promise<unknown> => tx.rollback();
    return {
      run: knexRun(tx),
      commit,
      rollback,
      get isOver() {
        return tx.isCompleted();
      },
    };
  });
}

function kyselyRun(place: Pick<Kysely<unknown>, 'executeQuery'>): ApiSession['run'] {
  return async (sql) => {
    const { rows } = await place.executeQuery<Row>(CompiledQuery.raw(sql));
    return { rows };
  };
}

async function openKysely(node: DatabaseSource, name: string): Promise<ApiSession> {
  const kysely = new Kysely({ dialect: new QuorateDialect({ database: node.database(name) }) });
  const outside = { run: kyselyRun(kysely), close: () => kysely.destroy() };
  return new WithOwnTransactions(outside, async () => {
    const tx = await kysely.startTransaction().execute();
    return {
      run: kyselyRun(tx),
      commit: () => tx.commit().execute(),
      rollback: () => tx.rollback().execute(),
    };
  });
}

/** Everything on one connection of Kysely, with BEGIN as a text. */
async function openKyselyConnection(node: DatabaseSource, name: string): Promise<ApiSession> {
  const kysely = new Kysely({ dialect: new QuorateDialect({ database: node.database(name) }) });
  let leave = (): void => undefined;
  const left = new Promise<void>((resolve) => {
    leave = resolve;
  });
  let visited: Promise<void> = Promise.resolve();
  const run = await new Promise<ApiSession['run']>((resolve) => {
    visited = kysely.connection().execute(async (connection) => {
      resolve(kyselyRun(connection));
      await left;
    });
  });
  const close = async (): Promise<void> => {
    leave();
    await visited;
    await kysely.destroy();
  };
  return { run, close };
}

const COLUMNS = /^(?:select|with|pragma)|returning/;

async function openPrisma(node: DatabaseSource, name: string): Promise<ApiSession> {
  const adapter = await new PrismaQuorate({ database: node.database(name) }).connect();
  const runOf =
    (place: Pick<typeof adapter, 'queryRaw' | 'executeRaw'>): ApiSession['run'] =>
    async (sql): Promise<Answer> => {
      const query = { sql, args: [], argTypes: [] };
      if (!COLUMNS.test(sql)) return { rows: [], rowsAffected: await place.executeRaw(query) };
      const { columnNames, rows } = await place.queryRaw(query);
      return { columns: columnNames, rows };
    };
  const outside = { run: runOf(adapter), close: () => adapter.dispose() };
  return new WithOwnTransactions(outside, async () => {
    const tx = await adapter.startTransaction();
    return { run: runOf(tx), commit: () => tx.commit(), rollback: () => tx.rollback() };
  });
}

async function openTypeorm(node: DatabaseSource, name: string): Promise<ApiSession> {
  const connection = await runnerConnection(
    typeormDriver({
      database: node.database(name),
    }),
  );
  return {
    run: async (sql) => {
      const statement = await connection.prepareAsync(sql);
      const result = await statement.executeAsync();
      return { rows: (await result.getAllAsync()) as Row[], rowsAffected: result.changes };
    },
    close: () => connection.closeAsync(),
  };
}

async function openSqlite3(node: DatabaseSource, name: string): Promise<ApiSession> {
  const { Database } = sqlite3({ database: node.database(name) });
  const connection = new Database('quorate');
  return {
    run: (sql) =>
      new Promise((resolve, reject) => {
        connection.all(sql, (error: unknown, rows: Row[]) => {
          if (error === null) resolve({ rows });
          else reject(error);
        });
      }),
    close: () => new Promise((resolve) => connection.close(() => resolve())),
  };
}

async function openDb0(node: DatabaseSource, name: string): Promise<ApiSession> {
  const connector = quorateConnector({ database: node.database(name) });
  return {
    run: async (sql) => {
      const { rows, changes } = await connector.prepare(sql).run();
      return { rows, rowsAffected: changes };
    },
    close: nothing,
  };
}

export function adapterApis(node: DatabaseSource): readonly Api[] {
  const apis = {
    'quorate/libsql': openLibsql,
    Knex: openKnex,
    Kysely: openKysely,
    'Kysely, one connection': openKyselyConnection,
    Prisma: openPrisma,
    'quorate/sqlite3': openSqlite3,
    TypeORM: openTypeorm,
    db0: openDb0,
  };
  return Object.entries(apis).map(([name, open]) => ({
    name,
    settlesOutcomes: true,
    open: (database) => open(node, database),
  }));
}
