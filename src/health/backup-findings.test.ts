import { expect, test } from 'vitest';
import { FLAG_TERMS } from '../common/base/index.ts';
import { backupWarnings } from './backup-findings.ts';

test('a slow backup is a warning for as long as it is the newest', () => {
  const slow = { tookMs: 2_400_000, intervalMs: 3_600_000 };
  const states = [{ backup: { last: 'slow', problem: '', slow } }];
  const [warning] = backupWarnings(states, 'slow', FLAG_TERMS);
  expect(warning).toContain('took 2400 s, which is more than half of the 1h between two backups');
  expect(warning).toContain('--backup-every auto');
  expect(backupWarnings(states, 'later', FLAG_TERMS)).toEqual([]);
});
