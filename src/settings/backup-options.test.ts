import { expect, test } from 'vitest';
import { BACKUP_OPTIONS, backupOf } from './backup-options.ts';
import { CommandInput } from './command-input.ts';

function scheduleOf(values: Readonly<Record<string, string>>) {
  const all = { 'backup-every': 'auto', 'backup-to': 'backups', ...values };
  return backupOf(new CommandInput(all, [], BACKUP_OPTIONS));
}

test.each([
  ['30', 30],
  ['30d', '30d'],
  ['1.5h', '1.5h'],
  ['all', 'all'],
])('--keep %s is read as %j', (text, keep) => {
  expect(scheduleOf({ keep: text })).toMatchObject({ everyMs: 'auto', keep });
});

test.each(['0', '0d', '30ms', '4w', '1M', '-1d', ''])('--keep "%s" is refused', (keep) => {
  expect(() => scheduleOf({ keep })).toThrow('--keep must be a');
});

test('auto is refused without the archived log, and offered for a wrong interval', () => {
  expect(() => scheduleOf({ 'backup-log': 'off' })).toThrow('remove --backup-log off, or set');
  expect(() => scheduleOf({ 'backup-every': 'daily' })).toThrow('or auto, not "daily"');
});
