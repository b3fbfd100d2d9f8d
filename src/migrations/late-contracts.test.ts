import { expect, test } from 'vitest';
import type { World } from '../../proof/sim/world/world.ts';
import { Copy, story, undeclared, until } from '../../test/support/migrations/copies.ts';
import { splitStatements } from '../common/sql/index.ts';
import {
  changeColumns,
  codeMigration,
  defineMigrations,
  type LintFinding,
  planMigrations,
  type Step,
  sqlMigration,
} from './index.ts';

/* Contracts that other migrations overtake, where functions and column changes take part. */

const ONE_NODE = { nodes: 1, addresses: 1 };
const USER = sqlMigration(
  '1_user',
  'create table user (id integer primary key, price real, legacy)',
);
const ADD_PHONE = 'alter table user add phone';
const CHANGE = changeColumns(
  '3_cents',
  'user.price to cents integer set cents = round(price * 100), price = cents / 100.0',
);

function rebuild(...columns: string[]): string {
  const names = ['id', ...columns.map((column) => column.split(' ')[0])];
  return `create table fresh (id integer primary key, ${columns});
    insert into fresh select ${names} from user; drop table user; alter table fresh rename to user`;
}

function asFunction(name: string, kind: 'expand' | 'contract', sql: string): Step {
  const run: Parameters<typeof codeMigration>[1]['run'] = async (tx) => {
    for (const statement of splitStatements(sql)) await tx.execute(statement);
  };
  return codeMigration(name, { kind, revision: 1, run });
}

/** Applies the hot-fix, and then the contract that is listed before it. Returns 'applied', or the error's message. */
async function outcomeOf(
  world: World,
  contract: Step,
  hotFix: Step,
  overtaken: Step[] = [],
): Promise<string> {
  const old = new Copy(world, 'old', defineMigrations({ entries: [USER, hotFix] }));
  await old.schema.ready();
  await old.database.close();
  const { events } = new Copy(
    world,
    'merged',
    defineMigrations({ entries: [USER, ...overtaken, contract, hotFix] }),
  );
  const ending = () =>
    events.find(
      (event) =>
        event.kind === 'failed' || (event.kind === 'committed' && event.name === contract.name),
    );
  await until(world, 'the end of the contract', () => ending() !== undefined);
  const event = ending();
  return event?.kind === 'failed' ? event.error.message : 'applied';
}

test.each([
  [rebuild('price real'), 'would undo what that has done to table user.'],
  [rebuild('price real', 'phone'), 'applied'],
  ['alter table user drop legacy', 'applied'],
  ['alter table user rename to person', 'applied'],
])('a contract that is a function must keep the column of a hot-fix: %s', (sql, outcome) =>
  story(
    71,
    async (world) => {
      const hotFix = sqlMigration('3_fix', ADD_PHONE, { kind: 'expand' });
      expect(await outcomeOf(world, asFunction('2_clean', 'contract', sql), hotFix)).toContain(
        outcome,
      );
    },
    ONE_NODE,
  ),
);

test('a contract must keep the column of a hot-fix that is a function', () =>
  story(
    72,
    async (world) => {
      const contract = asFunction('2_clean', 'contract', rebuild('price real'));
      const hotFix = asFunction('3_fix', 'expand', ADD_PHONE);
      expect(await outcomeOf(world, contract, hotFix)).toContain('done to table user.');
    },
    ONE_NODE,
  ));

test.each([
  [rebuild('price real'), 'would undo what that has done to table user.'],
  [rebuild('price real', 'phone'), 'applied'],
])(
  'a contract must keep the column of a hot-fix that has overtaken another migration: %s',
  (sql, outcome) =>
    story(
      75,
      async (world) => {
        const feature = sqlMigration('2_tag', 'create table tag (name)', { kind: 'expand' });
        const contract = asFunction('3_clean', 'contract', sql);
        const hotFix = sqlMigration('4_fix', ADD_PHONE, { kind: 'expand' });
        expect(await outcomeOf(world, contract, hotFix, [feature])).toContain(outcome);
      },
      ONE_NODE,
    ),
);

test('O4 lets a rebuild wait for the end of a later column change, whose own last step it does not blame', () =>
  story(
    73,
    async (world) => {
      const { database, schema } = new Copy(world, 'old', defineMigrations({ entries: [USER] }));
      await schema.ready();
      const last = sqlMigration('4_phone', ADD_PHONE, { kind: 'expand' });
      const errorsWith = async (sql: string, after?: string[]): Promise<LintFinding[]> => {
        const contract = sqlMigration('2_clean', sql, { kind: 'contract', after });
        const list = defineMigrations({ entries: [USER, contract, ...CHANGE, last] });
        const [plan] = await planMigrations(database, [list], { dryRun: true });
        expect(plan.rehearsal?.migrations.filter(({ outcome }) => outcome !== 'applied')).toEqual(
          [],
        );
        return plan.findings.filter(({ level }) => level === 'error');
      };
      const findings = await errorsWith(rebuild('price real'));
      expect(findings).toMatchObject([{ code: 'O4', migration: '2_clean' }]);
      const after = /list (.*) in its option/.exec(findings[0].fix)?.[1].split(', ');
      expect(await errorsWith(rebuild('cents integer', 'phone'), after)).toEqual([]);
    },
    ONE_NODE,
  ));

test('O4 holds back a migration that needs the end of a column change', () =>
  story(
    74,
    async (world) => {
      const { database, schema } = new Copy(world, 'old', defineMigrations({ entries: [USER] }));
      await schema.ready();
      await database.close();
      const reuse = sqlMigration('4_reuse', 'alter table user add price text', { kind: 'expand' });
      const [first, second] = [[], [reuse]].map((more) =>
        defineMigrations({ entries: [USER, ...CHANGE, ...more] }),
      );
      const [plan] = await planMigrations(undeclared(world, 'app'), [second], { dryRun: true });
      expect(plan.findings.filter(({ code }) => code === 'O4')).toMatchObject([
        { migration: '3_cents.drop', fix: 'release 4_reuse only once this step has been applied' },
      ]);
      const changing = new Copy(world, 'changing', first);
      await until(world, 'the last step', () => changing.count('committed') === CHANGE.length);
      const [later] = await planMigrations(changing.database, [second], { dryRun: true });
      expect(later).toMatchObject({ ok: true, findings: [] });
    },
    ONE_NODE,
  ));
