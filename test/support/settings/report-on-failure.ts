import { afterEach } from 'vitest';
import { describeSettings, type Settings } from '../launch/settings.js';

/** Adds the settings to the errors of each test that fails in the calling file or `describe`. */
export function reportOnFailure(seed: number, settings: Partial<Settings>): void {
  afterEach(({ task }) => {
    for (const error of task.result?.errors ?? []) {
      error.message += `\nsettings of seed ${seed}: ${describeSettings(settings)}`;
    }
  });
}
