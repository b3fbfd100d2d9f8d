import { expect, test } from 'vitest';
import { overriding } from '../../../../proof/sim/twins/overriding.ts';
import { streamOf } from '../../../../proof/sim/world/world.ts';
import { RelayingCluster } from '../../../../test/support/node/relaying-cluster.ts';
import { seedsOr } from '../../../../test/support/seeds.ts';
import { randomBelow } from '../../../common/base/index.ts';

const INSERT = 'INSERT INTO t VALUES (?)';

/** As on Node, the client's host drops what a connection has not delivered when it is reset during an outage. */
function resettingNetwork({ network }: RelayingCluster) {
  const dial = async (address: string, timeoutMs: number) => {
    const discardUnsent = () => network.strand((from, to) => network.isBlackholed(from, to));
    return overriding(await network.at('app').dial(address, timeoutMs), { discardUnsent });
  };
  return { dial };
}

// The oracle is a connection that is never replaced: it applies writes in their order, and a check comes after its write.
test.each(seedsOr(20, 2))(
  'seed %i: short outages neither reorder writes, nor let one land after its check',
  async (seed) => {
    const random = streamOf(seed, 'write order');
    const pick = <T>(...choices: T[]) => choices[randomBelow(random, choices.length)];
    const cluster = await RelayingCluster.started();
    const { db } = cluster.client('app', { network: resettingNetwork(cluster) });
    await cluster.until(db.execute(INSERT, [0]));

    /** Resolves to the rows that the caller believes it has added. */
    async function write(value: number, giveUpMs: number) {
      const caller = new AbortController();
      const options = pick<object>({ signal: caller.signal }, { timeoutMs: giveUpMs });
      cluster.scheduler.after(giveUpMs, () => caller.abort());
      const outcome = await db.execute(INSERT, [value], options).then(
        () => 'committed',
        (error) => error.outcome,
      );
      if (outcome === 'unknown')
        return await db.transaction((tx) => tx.query('SELECT v FROM t WHERE v = ?', [value]));
      return outcome === 'committed' ? [{ v: value }] : [];
    }

    const writes: ReturnType<typeof write>[] = [];
    for (let outage = 0; outage < 3; outage++) {
      const outageMs = 500 + randomBelow(random, 4_000);
      const end = cluster.scheduler.now() + outageMs + pick(1_000, 7_000);
      cluster.scheduler.after(outageMs, cluster.block('app', 1n));
      while (cluster.scheduler.now() < end) {
        writes.push(write(writes.length + 1, pick(300, 1_500, 20_000, 20_000)));
        await cluster.run(randomBelow(random, pick(20, 800)));
      }
    }
    const believed = (await cluster.until(Promise.all(writes), 60_000)).flat();
    await cluster.run(5_000);
    const rows = await cluster.until(db.query('SELECT v FROM t WHERE v > 0 ORDER BY rowid'));
    expect(rows).toEqual(believed);
    expect(rows.length).toBeGreaterThan(writes.length / 4);
  },
);
