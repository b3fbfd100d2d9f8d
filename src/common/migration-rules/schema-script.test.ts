import { expect, test } from 'vitest';
import { schemaScript } from './schema-script.ts';

test.each([
  ['PRAGMA foreign_keys = OFF', true],
  ['PRAGMA main.foreign_keys(0)', true],
  ["PRAGMA foreign_keys = 'no'", true],
  ['PRAGMA foreign_keys = ON', false],
  ["PRAGMA foreign_keys = 'on'", false],
  ['PRAGMA foreign_keys = 2', false],
  ['PRAGMA foreign_keys', false],
])('%s turns foreign keys off for its migration: %s', (pragma, isOff) => {
  expect(schemaScript(`${pragma}; DELETE FROM parent`).foreignKeysOff).toBe(isOff);
});

test.each([
  ['PRAGMA legacy_alter_table = true', true],
  ['PRAGMA legacy_alter_table = 0x1', true],
  ['PRAGMA legacy_alter_table = OFF', false],
  ['PRAGMA legacy_alter_table', false],
])('%s turns the old way of renaming on for its migration: %s', (pragma, isOn) => {
  expect(schemaScript(`${pragma}; ALTER TABLE a RENAME TO b`).legacyAlterTable).toBe(isOn);
});
