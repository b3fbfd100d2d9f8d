import { copyFileSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { directoryForFile } from '../../../test/support/temporary-directory.ts';
import { timeZoneNamed } from '../time-zones/index.ts';
import { processTimeZone } from './process-time-zone.ts';

const ZONES = '/usr/share/zoneinfo';
const root = directoryForFile('zones');

afterAll(() => {
  vi.unstubAllEnvs();
});

test.runIf(existsSync(ZONES)).each([
  ['Etc/UTC', [0, 0]],
  ['Europe/Berlin', [1, 2]],
  ['Asia/Kolkata', [5.5, 5.5]],
  ['zone.tab', undefined],
])('TZ names a copy of the file %s', (name, hours) => {
  const copy = join(root, name.replace('/', '-'));
  copyFileSync(join(ZONES, name), copy);
  vi.stubEnv('TZ', `:${copy}`);
  const zone = timeZoneNamed(processTimeZone());
  expect(zone && [0, 6].map((month) => zone(Date.UTC(2024, month)) / 3600)).toEqual(hours);
});
