import type {
  Args,
  CallOptions,
  Database,
  DatabaseConnection,
  Row,
  Transactional,
} from '../../../src/client/index.ts';
import { randomBelow } from '../../../src/common/base/index.ts';
import { expectQuorateError } from './expected-errors.ts';
import { type Actor, CALL_MS } from './workload.ts';

/** Every third client mostly uses its dedicated connection, and the others rarely. */
const CONNECTION_SHARES = [0.05, 0.05, 0.8];
const LEASE_SHARE = 0.3;
const TRANSACTION_SHARE = 0.25;
const CONCURRENT_SHARE = 0.6;
const MODES = ['deferred', 'deferred', 'read', 'write'] as const;

/** One of the ways in which an application reaches its database. Each must give the same, linearizable answers. */
export interface WayIn {
  readonly handle: Transactional;
  readonly options: CallOptions;
}

/** Draws whether a transaction is a concurrent one. Only actors that run those use up a random number for it. */
export function drawsConcurrent(actor: Pick<Actor, 'isConcurrent' | 'random'>): boolean {
  return actor.isConcurrent === true && actor.random.float() < CONCURRENT_SHARE;
}

/** Returns the usual mode of a transaction, or else 'concurrent'. */
export function drawMode<M>(
  actor: Pick<Actor, 'isConcurrent' | 'random'>,
  usual: M,
): M | 'concurrent' {
  return drawsConcurrent(actor) ? 'concurrent' : usual;
}

/** The dedicated connection of each client's database. It is kept, so that it can outlast its leader. */
const connections = new WeakMap<Database, DatabaseConnection>();

/** Draws a level, and either the database itself or a dedicated connection, which runs everything on the SQL thread. */
export async function drawWayIn(actor: Actor, leaseShare = LEASE_SHARE): Promise<WayIn> {
  const { database, random } = actor;
  const consistency = random.float() < leaseShare ? 'lease' : 'linearizable';
  const options = { timeoutMs: CALL_MS, consistency } as const;
  const share = CONNECTION_SHARES[actor.number % CONNECTION_SHARES.length];
  const connection = random.float() < share ? await connectionOf(database) : undefined;
  return { handle: connection ?? database, options };
}

/** Returns undefined if a fault prevents the connection. */
async function connectionOf(database: Database): Promise<DatabaseConnection | undefined> {
  const known = connections.get(database);
  if (known !== undefined && !known.closed && !known.inTransaction) return known;
  connections.delete(database);
  await known?.close();
  let connection: DatabaseConnection | undefined;
  try {
    connection = await database.connection({ timeoutMs: CALL_MS });
    await connection.execute('PRAGMA recursive_triggers = ON', [], { timeoutMs: CALL_MS });
    connections.set(database, connection);
    return connection;
  } catch (error) {
    expectQuorateError(error);
    await connection?.close();
    return undefined;
  }
}

/**
 * Runs a query in a way that is drawn: alone, or in a transaction of any mode. The transaction is never committed,
 * because its rows must be fresh without that. `readFrom` applies to a lone query on the database itself.
 */
export async function readAnyWay(
  actor: Actor,
  sql: string,
  args: Args,
  { readFrom, leaseShare }: { readonly readFrom?: 'leader' | 'any'; readonly leaseShare?: number },
): Promise<Row[]> {
  const { database, random } = actor;
  const { handle, options } = await drawWayIn(actor, leaseShare);
  if (random.float() >= TRANSACTION_SHARE) {
    return handle.query(sql, args, handle === database ? { ...options, readFrom } : options);
  }
  const mode = drawMode(actor, MODES[randomBelow(random, MODES.length)]);
  const transaction = await handle.transaction(mode, options);
  try {
    return await transaction.query(sql, args);
  } finally {
    transaction.close();
  }
}
