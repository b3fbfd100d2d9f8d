import { onTestFailed, onTestFinished, test } from 'vitest';
import { IS_FULL_RUN } from '../../support/full-run.ts';
import { describeSettings, drawSettings } from '../../support/launch/settings.js';
import { seedsOr } from '../../support/seeds.ts';
import { directoryForTest } from '../../support/temporary-directory.ts';
import { Cluster } from './cluster.ts';
import { Story } from './story.ts';

/*
 * Uses the features of a cluster together, with real processes and more data than memory, and compares every answer
 * with plain SQLite. The seed decides the settings, the data and the order of the events in `story.ts`.
 */

/** How many characters of each node's log a failure shows. */
const LOG_SHOWN = 3_000;

for (const seed of seedsOr(IS_FULL_RUN ? 4 : 1)) {
  // Every seed has these three, because the test is about pages that come from the disk.
  const settings = { ...drawSettings(seed), smallestMemory: true, restart: true, replica: true };
  const name = `a cluster answers as its mirror does, seed ${seed}: ${describeSettings(settings)}`;

  test(name, { timeout: 600_000 }, async () => {
    const root = directoryForTest('mirror');
    const cluster = await Cluster.create(root, settings);
    const story = new Story(cluster, root, seed);
    onTestFinished(async () => {
      await cluster.close();
      story.close();
    });
    onTestFailed(() => {
      console.error(`QUORATE_SEED=${seed} has failed in the last of: ${story.steps.join(', ')}`);
      for (const instance of cluster.instances) {
        console.error(`The log of ${instance.name} ends with:\n${instance.log.slice(-LOG_SHOWN)}`);
      }
    });
    await Promise.race([story.run(), ...cluster.instances.map(({ crashed }) => crashed)]);
  });
}
