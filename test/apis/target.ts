// The cluster on which generated programs run, and the ways into it.
import { afterAll, beforeAll } from 'vitest';
import { connect, type Database, type Row } from '../../dist/index.js';
import { clientOptions } from '../support/launch/settings.js';
import { IS_BRIEF } from '../support/seeds.ts';
import { DatabaseStock } from '../support/settings/database-stock.ts';
import { SeededCluster } from '../support/settings/seeded-cluster.ts';
import { adapterApis } from './adapters.ts';
import type { Api, DatabaseSource } from './api.ts';
import { nativeApis } from './native.ts';
import { SCHEMA, TABLES } from './programs.ts';
import { protocolApis } from './protocols.ts';

/** Where an application runs: in the member's process, in the replica's if there is one, or with a connection. */
export const ENTRANCES = ['member', 'replica', 'client'] as const;
export type Entrance = (typeof ENTRANCES)[number];

export class Target {
  readonly seed: number;
  readonly #cluster: SeededCluster;
  readonly #stock: DatabaseStock;
  readonly #clients = new Map<string, Database<Row>>();
  #emptyDatabases = 0;

  /** The cluster restarts after each `stockSize` calls of `withSchema`, if its settings say so. */
  constructor(seed: number, stockSize: number) {
    // A replica takes longer to start than the short tier's programs to run.
    const fixed = IS_BRIEF ? { replica: false } : {};
    const cluster = new SeededCluster(seed, { hasHttp: true, fixed });
    this.seed = seed;
    this.#cluster = cluster;
    this.#stock = new DatabaseStock(cluster, stockSize, async (database) => {
      await database.batch(SCHEMA);
      await cluster.captureChanges(database, TABLES);
    });
    beforeAll(() => this.#stock.replenish());
    afterAll(() => this.#closeClients());
  }

  /** Returns an unused database that has `SCHEMA`. Earlier ones must no longer be used. */
  async withSchema(entrance: Entrance): Promise<Database<Row>> {
    await this.#closeClients();
    const name = await this.#stock.take();
    return this.through(entrance).database(name);
  }

  /** Returns an empty database in the member's process. */
  empty(): Database<Row> {
    return this.#cluster.member.database(`empty-${++this.#emptyDatabases}`);
  }

  /** What this returns outlives a restart. */
  through(entrance: Entrance): DatabaseSource {
    return {
      database: (name) => {
        if (entrance === 'client') return this.#connect(name);
        return this.#cluster[entrance === 'member' ? 'member' : 'reader'].database(name);
      },
    };
  }

  /** The protocols always lead to the member. */
  apis(entrance: Entrance): readonly Api[] {
    const { member, httpAddress, access, settings } = this.#cluster;
    const source = this.through(entrance);
    return [
      ...nativeApis(source),
      ...protocolApis(member.address, httpAddress, access, clientOptions(settings).tls),
      ...adapterApis(source),
    ];
  }

  #connect(database: string): Database<Row> {
    const client = this.#clients.get(database) ?? connect({ ...this.#cluster.access, database });
    this.#clients.set(database, client);
    return client;
  }

  async #closeClients(): Promise<void> {
    for (const client of this.#clients.values()) await client.close();
    this.#clients.clear();
  }
}
