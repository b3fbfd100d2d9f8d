import type { QuorateNode } from '../../app/index.ts';
import type { Database, Transactional } from '../../client/public.ts';
import type { AdapterConnection, ConnectionSettings } from '../connection/index.ts';

export type GuardedConnection = Pick<AdapterConnection, 'inTransaction' | 'isAborted' | 'arrays'>;

/** Sees each statement of a connection, and may refuse it. */
export interface StatementGuard {
  run<T>(connection: GuardedConnection, sql: string, execute: () => Promise<T>): Promise<T>;
}

/** The database behind a driver's file name. */
export interface OpenedDatabase extends ConnectionSettings {
  readonly database: Transactional;
  /** Throws if a backup must not be written to this file. */
  admitBackup?(file: string): Promise<void>;
  /** Is told whether a statement is running or a transaction is open. */
  readonly reportBusy?: ((isBusy: boolean) => void) | undefined;
  readonly guard?: StatementGuard | undefined;
  /** Ends what only this connection has used. */
  close?(): Promise<void>;
}

/** Three weeks, and not Infinity: only the timer of a call keeps the process alive until a temporary node answers. */
const TIMEOUT_MS = 21 * 24 * 3_600_000;

/** The temporary node of all databases in memory, while any is open. A test suite may open hundreds of them. */
let shared: { readonly node: Promise<QuorateNode>; users: number; names: number } | undefined;

/** Returns an empty database that is not replicated, and that ends when it is closed. */
export async function openInMemory(): Promise<{
  readonly database: Database;
  close(): Promise<void>;
}> {
  shared ??= { node: startTemporaryNode(), users: 0, names: 0 };
  const used = shared;
  used.users++;
  const node = await used.node.catch((error: unknown) => {
    shared = undefined;
    throw error;
  });
  const database = node.database(`memory-${++used.names}`, { timeoutMs: TIMEOUT_MS });
  const close = async (): Promise<void> => {
    // This fails if nothing was ever written.
    await database.deleteDatabase().catch(() => undefined);
    await database.close();
    if (--used.users > 0) return;
    shared = undefined;
    await node.close();
  };
  return { database, close };
}

/** The node's code is loaded only now, since most applications that use a driver have no node of their own. */
async function startTemporaryNode(): Promise<QuorateNode> {
  const { startNode } = await import('../../app/index.ts');
  const node = await startNode({ temporary: true });
  await node.ready();
  return node;
}
