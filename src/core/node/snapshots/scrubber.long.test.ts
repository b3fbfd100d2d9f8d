import { expect, test } from 'vitest';
import type { SimulatedDisk } from '../../../../proof/sim/twins/disk.ts';
import { Cluster } from '../../../../test/support/node/cluster.ts';
import { runsOr } from '../../../../test/support/seeds.ts';
import { type NodeId, randomBelow, SeededRandom } from '../../../common/base/index.ts';

/** Number of runs with random writes and crashes. */
const SEEDS = runsOr(6);
/** Has no repeated part, so that the compression of a snapshot leaves its first occurrence as it is. */
const SECRET = 'Zq7#xW2!kP9v';
const IDS = [1n, 2n, 3n];

function filesWithSecret(disk: SimulatedDisk): string[] {
  return disk.names().filter((name) => Buffer.from(disk.image(name).content).includes(SECRET));
}

/** Three nodes with SQLite, a tenant whose rows have the secret, and another one whose rows are counted. */
class Tenants {
  readonly cluster = new Cluster();
  #rows = 0;

  static async start(snapshot: Cluster['snapshot'], memoryBytes?: number): Promise<Tenants> {
    const tenants = new Tenants();
    Object.assign(tenants.cluster, { sql: true, snapshot, memoryBytes });
    await tenants.cluster.three();
    for (const name of ['gone', 'kept'])
      await tenants.run(name, 'create table t (id integer primary key, a)');
    return tenants;
  }

  /** Runs a script, which must be idempotent, until it has succeeded. */
  async run(database: string, sql: string): Promise<void> {
    const { cluster } = this;
    const parameters = { kind: 'positional', values: [] } as const;
    const work = { action: 'script', sql, parameters, rows: 'drop' } as const;
    for (let tries = 0; ; tries++) {
      await cluster.when(() => cluster.leader() !== undefined);
      const { result } = await cluster.execute(this.leader, sql, { database, work });
      if (result.kind === 'done') return;
      if (tries === 20) throw new Error(JSON.stringify(result));
      await cluster.run(50);
    }
  }

  get leader(): NodeId {
    return this.cluster.leader()?.status().id ?? 0n;
  }

  addSecret(): Promise<void> {
    return this.run('gone', `insert into t values (null, '${SECRET}' || hex(randomblob(9000)))`);
  }

  addRow(): Promise<void> {
    return this.run('kept', `replace into t values (${++this.#rows}, randomblob(3000))`);
  }

  /** Deletes the tenant with the secret, and returns the index for a scrub. */
  async deleteSecrets(): Promise<number> {
    await this.run('gone', 'begin immediate; pragma delete_database; commit');
    return await this.cluster.until(this.cluster.node(this.leader).readIndex(1_000));
  }

  scrub(id: NodeId, index: number): Promise<string> {
    return this.cluster.until(this.cluster.node(id).scrub(index));
  }

  /** Repeats the scrub until the node says that it is done, and checks that this is true even after a power loss. */
  async scrubToTheEnd(id: NodeId, index: number, between = async () => {}): Promise<void> {
    for (let tries = 0; ; tries++) {
      const obstacle = await this.scrub(id, index);
      if (obstacle === '') break;
      if (tries === 200) throw new Error(`${id} ${obstacle}`);
      await between();
      await this.cluster.run(50);
    }
    const { disk } = this.cluster.process(id);
    expect([filesWithSecret(disk), filesWithSecret(disk.afterWorstCrash())]).toEqual([[], []]);
  }

  async restart(id: NodeId): Promise<void> {
    await this.cluster.crash(id);
    await this.cluster.start(id, 'resume');
  }

  async expectIntact(ids = IDS): Promise<void> {
    await this.addRow();
    const minimumIndex = this.cluster.node(this.leader).status().applied;
    const sql = `select iif(count(*) = ${this.#rows} and sum(length(a)) = ${3000 * this.#rows}
      and (select * from pragma_integrity_check) = 'ok', 'intact', 'broken') from t`;
    for (const id of ids) {
      await this.cluster.when(() => this.cluster.node(id).status().applied >= minimumIndex);
      const { rows } = await this.cluster.execute(id, sql, {
        database: 'kept',
        consistency: 'local',
      });
      expect(rows).toContain('intact');
      expect(filesWithSecret(this.cluster.process(id).disk)).toEqual([]);
    }
    this.cluster.expectNoneStopped();
  }
}

const OFTEN = { entries: 12, checkpointBytes: 40_000 };

test.each(Array.from({ length: SEEDS }, (_, seed) => seed))(
  'a node that reports a finished scrub has none of the data, and loses nothing else (M28, L15): seed %i',
  async (seed) => {
    const random = new SeededRandom(seed);
    const below = (bound: number): number => randomBelow(random, bound);
    const snapshot = {
      entries: [12, 40, 10_000][below(3)],
      checkpointBytes: [40_000, 200_000][below(2)],
    };
    const tenants = await Tenants.start(snapshot, seed % 2 === 0 ? 256 * 1024 : undefined);
    const { cluster } = tenants;
    const disturb = async (isBusy: boolean): Promise<void> => {
      if (isBusy) await tenants.addRow();
      if (below(8) === 0) await tenants.restart(IDS[below(3)]);
    };
    for (let step = 10 + below(20); step > 0; step--) {
      await tenants.addSecret();
      await disturb(true);
    }
    await tenants.addSecret();
    expect(filesWithSecret(cluster.process(tenants.leader).disk)).not.toEqual([]);
    const index = await tenants.deleteSecrets();
    for (const id of IDS) {
      // Lose power in the middle of an attempt.
      for (let cuts = below(3); cuts > 0; cuts--) {
        await tenants.scrub(id, index);
        await cluster.run(below(100));
        void cluster
          .node(id)
          .scrub(index)
          .catch(() => undefined);
        await cluster.run(below(20) / 10);
        await tenants.restart(id);
      }
      await tenants.scrubToTheEnd(id, index, () => disturb(seed % 3 !== 0));
    }
    for (const id of IDS) await tenants.restart(id);
    await tenants.expectIntact();
  },
);

test('a member that joins later gets none of the data from the memory of the leader (M28)', async () => {
  const tenants = await Tenants.start(undefined);
  const { cluster } = tenants;
  await tenants.addSecret();
  const index = await tenants.deleteSecrets();
  await cluster.start(4n, 'wait');
  await cluster.until(cluster.node(1n).add(4n, cluster.process(4n).address));
  for (const id of [...IDS, 4n]) await tenants.scrubToTheEnd(id, index);
  await cluster.until(cluster.node(1n).assign(4n, 'stand-by'));
  await tenants.expectIntact([4n]);
});

test('a member that has not got the deletion says so', async () => {
  const tenants = await Tenants.start(OFTEN);
  await tenants.addSecret();
  await tenants.cluster.run(100);
  tenants.cluster.isolate(3n);
  expect(await tenants.scrub(3n, await tenants.deleteSecrets())).toContain(
    'has not received the deletion',
  );
});

test('pages that a reader still holds are erased only after it has ended (L15)', async () => {
  const tenants = await Tenants.start(OFTEN, 256 * 1024);
  const { cluster } = tenants;
  for (let count = 0; count < 20; count++) await tenants.addSecret();
  await cluster.run(500);
  const image = await cluster.until(cluster.node(2n).image('gone'));
  const index = await tenants.deleteSecrets();
  let obstacle = '';
  for (let tries = 0; tries < 10; tries++) {
    await cluster.run(100);
    obstacle = await tenants.scrub(2n, index);
  }
  expect(obstacle).toContain('began before the deletion');
  await cluster.until(Promise.resolve(image?.chunks().return?.()));
  await tenants.scrubToTheEnd(2n, index);
});

test('a scrub waits for a file that another program holds', async () => {
  const tenants = await Tenants.start(undefined);
  await tenants.addSecret();
  const index = await tenants.deleteSecrets();
  const { disk } = tenants.cluster.process(1n);
  const release = disk.hold([disk.names()[0]], 'unshared');
  for (let tries = 0; tries < 10; tries++) {
    expect(await tenants.scrub(1n, index)).not.toBe('');
    await tenants.cluster.run(100);
  }
  release();
  await tenants.scrubToTheEnd(1n, index);
});

test('a scrub leaves the entries that the log of backups still needs', async () => {
  const tenants = await Tenants.start(undefined);
  const { cluster } = tenants;
  const node = cluster.node(2n);
  const after = node.status().applied;
  await tenants.addSecret();
  const index = await tenants.deleteSecrets();
  for (let seconds = 0; seconds < 5; seconds++) {
    expect(await cluster.until(node.readLog(after))).toBeDefined();
    expect(await tenants.scrub(2n, index)).not.toBe('');
    await cluster.run(1_000);
  }
  await tenants.scrubToTheEnd(
    2n,
    index,
    async () => void (await cluster.until(node.readLog(index))),
  );
});

test('a scrub waits for a slow write to the backups, but not for ever', async () => {
  const tenants = await Tenants.start(undefined);
  const { cluster } = tenants;
  const node = cluster.node(2n);
  const after = node.status().applied;
  await tenants.addSecret();
  const index = await tenants.deleteSecrets();
  await cluster.until(node.readLog(after));
  for (let seconds = 0; seconds < 10; seconds++) {
    expect(await tenants.scrub(2n, index)).not.toBe('');
    await cluster.run(1_000);
  }
  await tenants.scrubToTheEnd(2n, index, () => cluster.run(1_000));
});
