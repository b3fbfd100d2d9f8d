import { createRequire } from 'node:module';
import process from 'node:process';
import { answerOrders, ownUsage } from '../load/answering.ts';
import { closedLoop } from '../load/closed-loop.ts';
import type { Answer, Load } from '../load/order.ts';
import { runTransactions, type SqlConnection } from '../load/order-entry.ts';
import { isOrmWork } from '../load/orms.ts';
import { postgresWork } from '../load/postgres-works.ts';
import { StandardApplication } from '../load/standard/application.ts';
import {
  type Driver,
  type ResultRow,
  type RowQuery,
  transactionOn,
} from '../load/standard/driver.ts';
import { isStandardWork } from '../load/standard/workloads.ts';
import type { Query } from '../load/transfers.ts';
import { ormWork } from './orm-clients.ts';

/** The parts of the package `pg` that are used here. It is not a dependency, and is installed only for the bench. */
interface Client {
  connect(): Promise<void>;
  query(statement: Prepared & { values?: readonly unknown[] }): Promise<{ rows: ResultRow[] }>;
}

interface Pool extends Pick<Client, 'query'> {
  connect(): Promise<Client & { release(): void }>;
}

/** Enough for all clients of one instance. Connections stay open while the other contestants run. */
const POOL_OPTIONS = { max: 10, idleTimeoutMillis: 0 };
const BEGIN = { read: 'begin isolation level repeatable read read only', write: 'begin' } as const;

interface Prepared {
  readonly name?: string;
  readonly text: string;
}

const prepared = new Map<string, Prepared>();

/** Gives a statement a name, so that each connection prepares it once, as Quorate does. */
function prepare(sql: string): Prepared {
  let statement = prepared.get(sql);
  if (statement === undefined) {
    let count = 0;
    statement = { name: `s${prepared.size}`, text: sql.replaceAll('?', () => `$${++count}`) };
    prepared.set(sql, statement);
  }
  return statement;
}

function queryOn(client: Client): Query {
  return (sql, values) =>
    client.query(values === undefined ? { text: sql } : { ...prepare(sql), values });
}

function connectionTo(client: Client): SqlConnection {
  const query = queryOn(client);
  const transaction: SqlConnection['transaction'] = async (run) => {
    await query('BEGIN');
    await run(query);
    await query('COMMIT');
  };
  return { query, transaction };
}

function driverOf(require: NodeJS.Require, pool: Pool): Driver {
  const rowsFrom =
    (client: Client | Pool): RowQuery =>
    async (sql, values) =>
      (await client.query({ ...prepare(sql), values })).rows;
  return {
    dialect: 'postgres',
    require,
    drizzle: { module: 'drizzle-orm/node-postgres', options: { client: pool } },
    query: rowsFrom(pool),
    transaction: async (kind, run) => {
      const client = await pool.connect();
      await transactionOn(rowsFrom(client), BEGIN[kind], run).finally(() => client.release());
    },
  };
}

/** An application of PostgreSQL in its own process. `installed` has the package; the server is named by PG* variables. */
function main(installed: string): void {
  const require = createRequire(`${installed}/package.json`);
  const pg: { Client: new () => Client; Pool: new (options: object) => Pool } = require('pg');
  const driver = driverOf(require, new pg.Pool(POOL_OPTIONS));
  const standard = new StandardApplication(() => driver);
  const clients: Client[] = [];
  const connection = async (index: number): Promise<Client> => {
    const known = clients[index];
    if (known !== undefined) return known;
    const client = new pg.Client();
    await client.connect();
    clients[index] = client;
    return client;
  };
  const load = async (order: Load): Promise<Answer> => {
    if (isStandardWork(order.work)) return await standard.load(order.work, order);
    if (isOrmWork(order.work)) {
      const figures = await closedLoop(order, await ormWork(order.work, 'postgres'));
      return { answer: 'figures', figures };
    }
    const operations: (() => Promise<unknown>)[] = [];
    for (let i = 0; i < order.clients; i++) {
      const operation = postgresWork(order.work, queryOn(await connection(i)), i);
      if (operation === undefined) throw new Error(`PostgreSQL is not measured with ${order.work}`);
      operations.push(operation);
    }
    const figures = await closedLoop(order, async (client) => {
      await operations[client]?.();
    });
    return { answer: 'figures', figures };
  };
  process.on('disconnect', () => process.exit(0));
  answerOrders(async (order) => {
    switch (order.order) {
      case 'load':
        return await load(order);
      case 'transactions':
        await runTransactions(connectionTo(await connection(0)), order);
        return { answer: 'done' };
      case 'run':
        for (const text of order.sql) await (await connection(0)).query({ text });
        return { answer: 'done' };
      case 'query': {
        const { rows } = await (await connection(0)).query({ text: order.sql });
        return { answer: 'rows', rows };
      }
      case 'evidence':
        return await standard.evidence(order.work, order.access);
      case 'usage':
        return ownUsage();
      case 'progress':
        throw new Error('only a disposable instance reports its progress');
      case 'hold':
        throw new Error('only a node of Quorate can be told to hold the write lock');
      case 'leads':
        return { answer: 'leads', leads: true };
      case 'version': {
        const { rows } = await (await connection(0)).query({ text: 'show server_version' });
        const version = `${rows[0]?.server_version}, client pg ${require('pg/package.json').version}`;
        return { answer: 'version', version };
      }
    }
  });
}

main(process.argv[2] ?? '.');
