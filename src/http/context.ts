import type { Client, Database } from '../client/index.ts';
import type { Clock, Limits, Logger, Readiness } from '../common/base/index.ts';
import type { NodeMeasurements } from '../common/metrics/index.ts';
import type { Access } from './access.ts';
import type { Memory } from './budget.ts';
import type { Places } from './places.ts';

/** What the port needs from its node. */
export interface NodeAccess {
  readonly limits: Limits;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Throws QuorateError while the node starts. */
  readonly client: () => Client;
  readonly readiness: () => Promise<Readiness>;
  /** Returns the node's measurements promptly, even if the node is busy. */
  readonly measurements: () => Promise<NodeMeasurements>;
}

export interface HttpContext extends NodeAccess {
  readonly access: Access;
  readonly memory: Memory;
  readonly streams: Places;
  /** Name of the database for URLs that name none. */
  readonly defaultDatabase: string;
  /** Returns the database with a name from a URL; '' = the default. */
  database(name: string): Database;
  /** URL under which clients reach this node, without a slash at the end; undefined = the URL that the client used. */
  readonly url: string | undefined;
}

export async function withDatabase<T>(
  context: Pick<HttpContext, 'database'>,
  name: string,
  run: (database: Database) => Promise<T>,
): Promise<T> {
  const database = context.database(name);
  try {
    return await run(database);
  } finally {
    await database.close();
  }
}
