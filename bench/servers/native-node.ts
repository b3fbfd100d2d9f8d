import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import process from 'node:process';
import { answerOrders, ownUsage } from '../load/answering.ts';
import { tightLoop } from '../load/closed-loop.ts';
import type { Answer, Load, Order } from '../load/order.ts';
import { StandardApplication } from '../load/standard/application.ts';
import {
  type Driver,
  type ResultRow,
  type RowQuery,
  transactionOn,
} from '../load/standard/driver.ts';
import { isStandardWork } from '../load/standard/workloads.ts';
import {
  anyLarge,
  BODY,
  FILL,
  INSERT,
  INSERT_SCATTERED,
  LARGE,
  ROWS,
  SCANS,
  SELECT,
  TABLES,
  TRANSACTIONS,
  UPDATE,
} from '../load/works.ts';

/**
 * The parts of better-sqlite3, and of its fork libsql, that are used here. They are no dependencies, and are installed
 * only for the bench.
 */
interface Statement {
  /** Whether it returns rows. */
  readonly reader: boolean;
  run(...parameters: readonly unknown[]): unknown;
  get(...parameters: readonly unknown[]): unknown;
  all(...parameters: readonly unknown[]): ResultRow[];
}
interface Native {
  prepare(sql: string): Statement;
  exec(sql: string): unknown;
  pragma(text: string): unknown;
}

/**
 * Unreplicated SQLite on a file in WAL mode with full syncs, in its own process. The argument contains the package, its
 * directory, and the file.
 */
function main(text: string): void {
  const { name, installed, file }: { name: string; installed: string; file: string } =
    JSON.parse(text);
  const require = createRequire(`${installed}/package.json`);
  const open: new (path: string) => Native = require(name);
  const native = new open(file);
  native.pragma('journal_mode = wal');
  native.pragma('synchronous = full');
  for (const sql of [...TABLES, FILL]) native.exec(sql);
  const version = String(
    JSON.parse(readFileSync(`${installed}/node_modules/${name}/package.json`, 'utf8')).version,
  );
  const sqlite = String(Object.values(Object(native.prepare('select sqlite_version()').get()))[0]);
  const standard = new StandardApplication(() => driverOf(require, native));
  answerOrders((order: Order): Answer | Promise<Answer> => {
    switch (order.order) {
      case 'load':
        if (isStandardWork(order.work)) return standard.load(order.work, order);
        return { answer: 'figures', figures: tightLoop(order, operationOn(native, order.work)) };
      case 'run':
        for (const sql of order.sql) native.exec(sql);
        return { answer: 'done' };
      case 'usage':
        return ownUsage();
      case 'query':
        return { answer: 'rows', rows: native.prepare(order.sql).all() };
      case 'evidence':
        return standard.evidence(order.work, order.access);
      case 'transactions':
        throw new Error('the footprint is measured only on clusters');
      case 'progress':
        throw new Error('only a disposable instance reports its progress');
      case 'hold':
        throw new Error('only a node of Quorate can be told to hold the write lock');
      case 'leads':
        return { answer: 'leads', leads: true };
      case 'version':
        return { answer: 'version', version: `${version}, SQLite ${sqlite}` };
    }
  });
}

/** There is one connection, so the driver serves only one client. */
function driverOf(require: NodeJS.Require, native: Native): Driver {
  const prepared = new Map<string, Statement>();
  const query: RowQuery = async (sql, values) => {
    const statement = prepared.get(sql) ?? native.prepare(sql);
    prepared.set(sql, statement);
    if (statement.reader) return statement.all(values);
    statement.run(values);
    return [];
  };
  return {
    dialect: 'sqlite',
    require,
    drizzle: { module: 'drizzle-orm/better-sqlite3', options: { client: native } },
    query,
    transaction: (_, run) => transactionOn(query, 'begin', run),
  };
}

function operationOn(native: Native, work: Load['work']): () => void {
  let sequence = 0;
  const key = (): number => 1 + Math.floor(Math.random() * ROWS);
  switch (work) {
    case 'insert': {
      const insert = native.prepare(INSERT);
      return () => insert.run(++sequence, BODY);
    }
    case 'update': {
      const update = native.prepare(UPDATE);
      return () => update.run(key());
    }
    case 'insert-scattered': {
      const insert = native.prepare(INSERT_SCATTERED);
      return () => {
        const id = Math.floor(Math.random() * Number.MAX_SAFE_INTEGER);
        insert.run(id, id % 1_000_003, BODY);
      };
    }
    case 'select':
    case 'select-local': {
      const select = native.prepare(SELECT);
      return () => select.get(key());
    }
    case 'batch-1000': {
      const insert = native.prepare(INSERT);
      return () => {
        native.exec('begin immediate');
        for (let i = 0; i < 1_000; i++) insert.run(++sequence, BODY);
        native.exec('commit');
      };
    }
    case 'transaction-inserts':
    case 'transaction-selects':
    case 'transaction-mixed': {
      const statements = TRANSACTIONS[work].map((sql) => ({ sql, prepared: native.prepare(sql) }));
      return () => {
        native.exec('begin immediate');
        for (const { sql, prepared } of statements) {
          if (sql === SELECT) prepared.get(key());
          else if (sql === INSERT) prepared.run(++sequence, BODY);
          else prepared.run(key());
        }
        native.exec('commit');
      };
    }
    case 'select-large': {
      const select = native.prepare(LARGE[work]);
      return () => select.get(anyLarge());
    }
    case 'update-large': {
      const update = native.prepare(LARGE[work]);
      return () => update.run(anyLarge());
    }
    case 'aggregate':
    case 'group':
    case 'order': {
      const scan = native.prepare(SCANS[work]);
      return () => scan.all();
    }
    default:
      throw new Error('overlapping transactions are measured only between hosts');
  }
}

main(process.argv[2] ?? '{}');
