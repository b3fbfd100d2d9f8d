import type { Database } from '../../../src/client/index.ts';
import { must } from '../../../src/common/base/index.ts';
import { loadSqlite, sha256, turn } from '../platform.ts';
import { drawProfile, type Profile } from '../profile/profile.ts';
import { CALM_NETWORK } from '../twins/network.ts';
import { NO_SLOW_STATEMENTS } from '../twins/statement-times.ts';
import type { SimulatedProcess } from '../world/process.ts';
import { streamOf, World } from '../world/world.ts';

const LIMIT_MS = 600_000;
/** Time in which a leader notices a change, and analyzes a database. */
export const SETTLE_MS = 8_000;
export const NAME = 'app';

/** Three calm nodes with the usual thresholds of automatic statistics, and a client. */
export class Cluster {
  readonly world: World;
  readonly database: Database;

  private constructor(seed: number, changes: Partial<Profile>) {
    const profile = {
      ...drawProfile(streamOf(seed, 'profile')),
      nodes: 3,
      addresses: 3,
      network: CALM_NETWORK,
      ports: { lowestMs: 0, highestMs: 0.1, holdRate: 0, holdMs: 0 },
      slowStatements: NO_SLOW_STATEMENTS,
      snapshotEntries: Number.POSITIVE_INFINITY,
      segmentBytes: 2 ** 22,
      entryPages: undefined,
      formats: undefined,
      statistics: {},
      ...changes,
    };
    this.world = new World({ module: loadSqlite(), hash: sha256, turn }, seed, profile);
    this.database = this.world.client('client').database(NAME);
  }

  /** Forms a cluster, and runs `work` in its simulated time. */
  static async run<T>(
    seed: number,
    work: (cluster: Cluster) => Promise<T>,
    changes: Partial<Profile> = {},
  ): Promise<T> {
    const cluster = new Cluster(seed, changes);
    await cluster.world.form();
    return await cluster.world.drive(work(cluster), LIMIT_MS, 'the test');
  }

  get leader(): SimulatedProcess {
    return must(this.world.fleet.leader, 'there is no leader');
  }

  /** Kills the leader, and starts it again after another one was elected. */
  async failOver(): Promise<void> {
    const { leader, world } = this;
    leader.stop(false);
    await world.persist(() => this.database.query('SELECT 1 FROM sqlite_schema'));
    await leader.start('resume');
  }

  /** Returns the steps of a query's plan on each node. */
  plans(sql: string): Promise<string[]> {
    const plans = this.world.fleet.processes.map(async ({ address }) => {
      const client = this.world.client(`reader of ${address}`, { servers: [address] });
      const rows = await client
        .database(NAME)
        .query(`EXPLAIN QUERY PLAN ${sql}`, [], { consistency: 'local' });
      await client.close();
      return rows.map(({ detail }) => detail).join('; ');
    });
    return Promise.all(plans);
  }
}
