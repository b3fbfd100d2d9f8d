import { expect, test } from 'vitest';
import { releasedCode } from '../../proof/sim/campaign/released-code.ts';
import { encryptedDisk, loadSqlite, sha256, turn } from '../../proof/sim/platform.ts';
import { runSeed } from '../../proof/sim/run.ts';
import { IS_FULL_RUN } from '../support/full-run.ts';

const platform = { module: loadSqlite(), hash: sha256, turn, encryptedDisk };

test.runIf(IS_FULL_RUN).each([1, 3, 4])(
  'the simulator renames under faults, beside nodes with the code of the previous release: seed %i',
  async (seed) => {
    const released = await releasedCode();
    let starts = 0;
    const Machine = new Proxy(released.Machine, {
      construct: (target, args) => {
        starts++;
        return Reflect.construct(target, args);
      },
    });
    const olderCode = { ...released, Machine };
    const plan = { seed, hours: 0.005, profileName: 'migrations' } as const;
    const report = await runSeed({ ...platform, ...plan, olderCode });
    expect(starts).toBeGreaterThan(0);
    expect(report.faults).toBeGreaterThan(0);
    expect(report.acknowledged).toBeGreaterThan(0);
  },
);
