import { expect, test } from 'vitest';
import { changeOf } from './change.ts';
import { wordsOf } from './words.ts';

test.each([
  ['add check (a > 0)', { kind: 'add-constraint' }],
  ['add constraint positive check (a > 0)', { kind: 'add-constraint' }],
  ['add "check" text', { kind: 'add-column', column: 'check' }],
  ['add column [Constraint]', { kind: 'add-column', column: 'constraint' }],
  ["add 'Übung' text", { kind: 'add-column', column: 'Übung' }],
  ['drop constraint positive', { kind: 'drop-constraint' }],
  ['drop "constraint"', { kind: 'drop-column', column: 'constraint' }],
  ['drop column "column"', { kind: 'drop-column', column: 'column' }],
  ['alter a set not null on conflict fail', { kind: 'set-not-null', column: 'a' }],
  ['alter column "A b" drop not null', { kind: 'drop-not-null', column: 'a b' }],
  ['rename "To" to Öl', { kind: 'rename-column', column: 'to', written: 'To', to: 'Öl' }],
  ["rename to 'ärzte'", { kind: 'rename-table', schema: 'main', written: 'ÄRZTE', to: 'ärzte' }],
])('reads ALTER TABLE … %s', (action, change) => {
  for (const table of ['ÄRZTE', 'MAIN."ÄRZTE"', "'ÄRZTE'"]) {
    const words = wordsOf(`ALTER TABLE ${table} ${action}`);
    expect(changeOf(words)).toMatchObject({ table: 'Ärzte', ...change });
  }
});

test.each(['alter table', 'alter table t', 'alter table t alter a type text'])(
  'does not know what "%s" does',
  (sql) => expect(changeOf(wordsOf(sql))).toEqual({ kind: 'other' }),
);
