import { createRequire } from 'node:module';
import { join } from 'node:path';
import process from 'node:process';
import type { Database, QuorateNode } from 'quorate';
import { freeAddress } from '../../test/support/launch/free-port.js';
import { type Build, entryOf } from '../servers/build.ts';
import type { Api, Execute, Handle, Values } from './scenario.ts';

/** The default in a container with 2 GB. */
const MEMORY_BYTES = 512 * 2 ** 20;
/** Only CPU time counts, so nothing should time out on a busy machine. */
export const PATIENCE_MS = 1_800_000;

interface SyncStatement {
  all(...values: Values): unknown;
  run(...values: Values): unknown;
}

interface SyncDriver {
  prepare(sql: string): SyncStatement;
  exec(sql: string): unknown;
}

export async function embeddedNode(build: Build, dir: string): Promise<QuorateNode> {
  const { startNode }: typeof import('quorate') = await import(build.module);
  const address = await freeAddress();
  const limits = { transactionTotalMs: PATIENCE_MS, writeQueueMs: PATIENCE_MS };
  const node = await startNode({
    dir,
    address,
    memoryBytes: MEMORY_BYTES,
    limits,
    log: () => undefined,
  });
  await node.ready();
  return node;
}

/** Makes the drop-in drivers of this process run a node of their own. */
export async function configureDropIn(directory: string): Promise<void> {
  process.env.QUORATE_DIR = join(directory, 'node');
  process.env.QUORATE_ADDRESS = await freeAddress();
  process.env.QUORATE_PEERS = process.env.QUORATE_ADDRESS;
  process.env.QUORATE_STANDBY = '0';
}

function ownHandle(own: Database): Handle {
  return {
    own,
    query: (sql, values) => own.query(sql, values),
    execute: (sql, values) => own.execute(sql, values),
    script: (sql) => own.executeMultiple(sql),
    transaction: (run) => own.transaction((tx) => run((sql, values) => tx.execute(sql, values))),
  };
}

/** Each statement is prepared once. */
function syncHandle(driver: SyncDriver): Handle {
  driver.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL');
  const statements: Record<string, SyncStatement> = {};
  const prepared = (sql: string): SyncStatement => {
    statements[sql] ??= driver.prepare(sql);
    return statements[sql];
  };
  const execute: Execute = (sql, values) => prepared(sql).run(...values);
  return {
    execute,
    query: (sql, values = []) => prepared(sql).all(...values),
    script: (sql) => driver.exec(sql),
    async transaction(run) {
      driver.exec('BEGIN IMMEDIATE');
      await run(execute);
      driver.exec('COMMIT');
    },
  };
}

/** Returns a function that opens a database in `directory`. Everything stays open until the process ends. */
export async function openerFor(
  api: Api,
  build: Build,
  directory: string,
): Promise<(name: string) => Handle> {
  const fileOf = (name: string): string => join(directory, `${name}.db`);
  switch (api) {
    case 'native': {
      const { DatabaseSync } = createRequire(import.meta.url)('node:sqlite');
      return (name) => syncHandle(new DatabaseSync(fileOf(name)));
    }
    case 'embedded': {
      const node = await embeddedNode(build, directory);
      return (name) => ownHandle(node.database(name, { timeoutMs: PATIENCE_MS }));
    }
    case 'better-sqlite3': {
      await configureDropIn(directory);
      const { default: Driver } = await import(entryOf(build, api));
      return (name) => syncHandle(new Driver(fileOf(name), { timeout: PATIENCE_MS }));
    }
  }
}
