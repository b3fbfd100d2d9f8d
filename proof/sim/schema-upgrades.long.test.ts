import { describe, expect, test } from 'vitest';
import { operate } from '../../src/migrations/index.ts';
import { IS_FULL_RUN } from '../../test/support/full-run.ts';
import { EMPTY_VIEW } from './checkers/index.ts';
import { loadSqlite, sha256, turn } from './platform.ts';
import type { Profile } from './profile/profile.ts';
import { type RunReport, runSeed } from './run.ts';
import type { ParticipantHost } from './workloads/index.ts';
import { SchemaCopy } from './workloads/schema-copy.ts';
import { V1_RELEASE } from './workloads/schema-releases.ts';
import type { World } from './world/world.ts';

const platform = { module: loadSqlite(), hash: sha256, turn };
const CALM: Partial<Profile> = {
  nodes: 3,
  faultEveryMs: 1e9,
  clients: 8,
  thinkMs: 300,
  diskLatencyMs: { min: 0.05, max: 0.2 },
};

function run(
  seed: number,
  hours: number,
  profile: Partial<Profile> = {},
  plant?: (host: ParticipantHost) => void,
): Promise<RunReport> {
  const sabotage = async (world: World) => {
    if (world.participants === undefined) throw new Error('nobody takes part');
    plant?.(world.participants);
  };
  const plan = { seed, hours, profileName: 'migrations', profile } as const;
  return runSeed({ ...platform, ...plan, sabotage });
}

describe('rolling upgrades', () => {
  test('seed 1 twice: nothing breaks, and both runs are equal (M16)', async () => {
    const first = await run(1, 0.001, CALM);
    expect(first.acknowledged).toBeGreaterThan(2);
    expect(await run(1, 0.001, CALM)).toEqual(first);
  });

  test('MI9: a copy that serves without registration', async () => {
    const unseen = run(1, 0.001, CALM, (host) => {
      if (host.witness !== undefined) host.witness.wasFit = () => false;
    });
    await expect(unseen).rejects.toThrow('MI9');
  });

  test('MI12: an answer that is not in the history', async () => {
    const unseen = run(1, 0.001, CALM, (host) => {
      Object.defineProperty(host.witness, 'view', { get: () => EMPTY_VIEW });
    });
    await expect(unseen).rejects.toThrow('MI12');
  });

  test('MI10: an operator without any effect', async () => {
    const refused = run(1, 0.002, CALM, (host) => {
      const { connect } = host;
      host.connect = (name) => {
        const connection = connect(name);
        if (name.startsWith('operator')) void connection.close();
        return connection;
      };
    });
    await expect(refused).rejects.toThrow('MI10');
  });

  test.runIf(IS_FULL_RUN)(
    'ML1: an operator who holds all migrations again and again (ML3)',
    async () => {
      const held = run(6, 0.002, CALM, (host) => {
        host.settleMs = 5000;
        const { database } = host.connect('stubborn');
        const hold = (): void => {
          const decision = { action: 'hold', value: '', by: 'nobody', reason: '' } as const;
          // Before that, the next migration is a breaking one, which may have to wait.
          const expandIsNext = (host.witness?.view.state?.version ?? 0) >= 2;
          if (expandIsNext)
            operate(database, { ...decision, namespace: 'app' }).catch(() => undefined);
          host.clock.after(20, hold);
        };
        hold();
      });
      await expect(held).rejects.toThrow('ML1');
    },
  );

  test.runIf(IS_FULL_RUN)('ML2: a copy of the first release that never ends', async () => {
    const blocked = run(1, 0.001, CALM, (host) => {
      host.settleMs = 8000;
      new SchemaCopy(host, 'z', 'client', 999, V1_RELEASE);
    });
    await expect(blocked).rejects.toThrow('ML2');
  });
});
