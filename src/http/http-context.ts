import type { Client, Database } from '../client/index.ts';
import type { Clock, Limits, Terms } from '../common/base/index.ts';
import type { NodeMeasurements } from '../common/metrics/index.ts';
import type { Consumer, MemoryBudget, StreamCapacity } from '../common/rights/index.ts';
import type { AskStarting, CheckedInstance } from '../health/index.ts';
import type { Access, Identity, OnRevoked } from './access.ts';
import type { HttpOptions } from './options.ts';

/** The parts of a node that its HTTP server uses. */
export interface NodeAccess extends CheckedInstance {
  readonly limits: Limits;
  readonly clock: Clock;
  /** Returns the client through which requests reach the cluster. Throws QuorateError while the node is starting. */
  readonly client: () => Client;
  /** HOST:PORT under which the members know this node. Throws QuorateError while the node starts. */
  readonly nodeAddress: () => string;
  /** The flags with which a command that the dashboard suggests reaches the cluster. See `tlsPlaceholders`. */
  readonly tlsFlags: readonly string[];
  /** Names the settings in remedies as this node gets them. */
  readonly terms: Terms;
  /** Asks another node, which is still starting up, for the progress of its startup tasks. */
  readonly startingWork: AskStarting;
  /** Returns the node's measurements promptly, even if the node is busy. */
  readonly measurements: () => Promise<NodeMeasurements>;
}

export interface HttpContext extends NodeAccess, Pick<HttpOptions, 'dashboard'> {
  readonly access: Access;
  readonly memory: MemoryBudget;
  readonly streams: StreamCapacity;
  /** Calls `end` if an accepted token is revoked. The returned function stops watching. */
  whenRevoked(token: string | undefined, end: OnRevoked): () => void;
  /**
   * Like `whenRevoked`, for a request or a WebSocket, which also counts against its token's share of the connections.
   * Throws TOO_MANY_REQUESTS.
   */
  admit(consumer: Consumer, token: string | undefined, end: OnRevoked): () => void;
  /** Name of the database for URLs that name none. */
  readonly defaultDatabase: string;
  /** Returns a handle for the database that a request names; '' = the default database. */
  database(name: string, caller?: Identity): Database;
  /** URL under which clients reach this node, without a slash at the end; undefined = the URL that the client used. */
  readonly url: string | undefined;
}

export async function withDatabase<T>(
  context: Pick<HttpContext, 'database'>,
  name: string,
  run: (database: Database) => Promise<T>,
  caller?: Identity,
): Promise<T> {
  const database = context.database(name, caller);
  try {
    return await run(database);
  } finally {
    await database.close();
  }
}
