import { expect, test } from 'vitest';
import { startFlagsOf } from './flags.ts';

test.each([
  [3_600_000, '1h'],
  [5_400_000, '90m'],
  [86_400_000, '1d'],
  [45_000, '45s'],
])('a backup interval of %i ms is shown as %s', (everyMs, text) => {
  const options = { dir: 'data', address: '127.0.0.1:9001', backup: { everyMs, to: 'backups' } };
  expect(startFlagsOf(options)).toContain(`--backup-every ${text}`);
});

test('auto and a period to keep are shown as they are written', () => {
  const backup = { everyMs: 'auto', to: 'backups', keep: '30d' } as const;
  const flags = startFlagsOf({ dir: 'data', address: '127.0.0.1:9001', backup });
  expect(flags).toEqual(expect.arrayContaining(['--backup-every auto', '--keep 30d']));
});
