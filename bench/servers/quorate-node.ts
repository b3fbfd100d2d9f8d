import { createRequire } from 'node:module';
import process from 'node:process';
import type { Database, NodeOptions } from 'quorate';
import { answerOrders, ownUsage } from '../load/answering.ts';
import { closedLoop, openLoop, tightLoop } from '../load/closed-loop.ts';
import type { Answer, Load } from '../load/order.ts';
import { runTransactions, type SqlConnection } from '../load/order-entry.ts';
import { isOrmWork } from '../load/orms.ts';
import { StandardApplication } from '../load/standard/application.ts';
import type { Driver, ResultRow } from '../load/standard/driver.ts';
import { isStandardWork } from '../load/standard/workloads.ts';
import { CONCURRENT_MODE, connectionTo, SELECT, workOn } from '../load/works.ts';
import { ormWork } from './orm-clients.ts';

const HOLDING_TRANSACTIONS = 4;

/** Begins several transactions that never end. Resolves when the first has the write lock. */
async function holdWriteLock(database: Database): Promise<void> {
  await Promise.any(
    Array.from({ length: HOLDING_TRANSACTIONS }, () => database.transaction('write')),
  );
}

function driverOf(module: string, database: Database, isConcurrent = false): Driver {
  const modes = {
    read: { mode: 'read' },
    write: isConcurrent ? CONCURRENT_MODE : undefined,
  } as const;
  return {
    dialect: 'sqlite',
    require: createRequire(new URL(import.meta.resolve(module))),
    drizzle: { module: 'quorate/drizzle', options: { database } },
    query: (sql, values) => database.query<ResultRow>(sql, values),
    transaction: (kind, run) =>
      database.transaction(
        (tx) => run((sql, values) => tx.query<ResultRow>(sql, values)),
        modes[kind],
      ),
  };
}

/**
 * A node in its own process that also creates load on itself, through the programming interface of the build `module`.
 */
async function main(module: string, text: string): Promise<void> {
  const options: NodeOptions = JSON.parse(text);
  const { tls } = options;
  const { connect, startNode }: typeof import('quorate') = await import(module);
  const node = await startNode({ ...options, log: () => undefined });
  node.on('stopped', ({ reason }) => {
    console.error(`a node of the bench stopped: ${reason}`);
    process.exit(1);
  });
  process.on('disconnect', () => process.exit(0));
  if (options.replica) await node.ready({ local: true });
  let client: Database | undefined;
  const open = ({ consistency = 'linearizable', pipelined, remote }: Partial<Load>): Database => {
    const timeoutMs = 120_000;
    if (!remote)
      return node.database('bench', { consistency, timeoutMs, ...(pipelined && { pipelined }) });
    client ??= connect({ servers: [node.address], database: 'bench', timeoutMs, tls });
    return client;
  };
  const standard = new StandardApplication((access) =>
    driverOf(module, open(access), access.concurrent),
  );
  const load = async (order: Load): Promise<Answer> => {
    const { work, perSecond } = order;
    if (isStandardWork(work)) return await standard.load(work, order);
    const database = open(order);
    const operation = isOrmWork(work)
      ? await ormWork(work, {
          module,
          database,
          isConcurrent: order.concurrent === true,
          isRemote: database === client,
        })
      : workOn(database, work, order.concurrent);
    if (work === 'select-local') {
      const reader = database.local;
      if (reader === undefined) throw new Error('a node has a local reader');
      let key = 0;
      const read = (): void => {
        key = (key % 10_000) + 1;
        reader.get(SELECT, [key]);
      };
      return { answer: 'figures', figures: tightLoop(order, read) };
    }
    const figures =
      perSecond === undefined
        ? await closedLoop(order, operation)
        : await openLoop(order, perSecond, () => operation(0));
    return { answer: 'figures', figures };
  };
  let connection: SqlConnection | undefined;
  answerOrders(async (order) => {
    switch (order.order) {
      case 'load':
        return await load(order);
      case 'transactions':
        connection ??= connectionTo(node.database('bench', { timeoutMs: 120_000 }));
        await runTransactions(connection, order);
        return { answer: 'done' };
      case 'run':
        for (const sql of order.sql) {
          await node.database('bench', { timeoutMs: 120_000 }).execute(sql);
        }
        return { answer: 'done' };
      case 'query': {
        const rows = await node.database('bench', { timeoutMs: 120_000 }).query(order.sql);
        return { answer: 'rows', rows: rows.map((row) => ({ ...row })) };
      }
      case 'evidence':
        return await standard.evidence(order.work, order.access);
      case 'hold':
        await holdWriteLock(node.database('bench'));
        return { answer: 'done' };
      case 'progress':
        throw new Error('only a disposable instance reports its progress');
      case 'usage':
        return ownUsage();
      case 'leads':
        return { answer: 'leads', leads: (await node.status()).role === 'leader' };
      case 'version':
        return { answer: 'version', version: process.version };
    }
  });
}

await main(process.argv[2] ?? 'quorate', process.argv[3] ?? '{}');
