import { afterEach, onTestFailed, type TestContext } from 'vitest';
import { describeSettings, type Settings } from '../launch/settings.js';

/** Returns the line by which a failure shows the settings that its suite has used. */
export function settingsLine(seed: number, settings: Partial<Settings>): string {
  return `settings of seed ${seed}: ${describeSettings(settings)}`;
}

/** Adds the settings to the errors of each test that fails in the calling file or `describe`. */
export function reportOnFailure(seed: number, settings: Partial<Settings>): void {
  afterEach(({ task }) => addToErrors(task, settingsLine(seed, settings)));
}

/** Adds the settings to the errors of the running test, if it fails. */
export function reportIfTestFails(seed: number, settings: Partial<Settings>): void {
  onTestFailed(({ task }) => addToErrors(task, settingsLine(seed, settings)));
}

function addToErrors(task: TestContext['task'], line: string): void {
  for (const error of task.result?.errors ?? []) error.message += `\n${line}`;
}
