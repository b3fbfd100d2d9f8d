import { expect, test } from 'vitest';
import type { World } from '../../proof/sim/world/world.ts';
import { Deployments } from '../../test/support/migrations/advice/deployments.ts';
import { Copy, story, undeclared, until } from '../../test/support/migrations/copies.ts';
import type { Executor } from '../client/public.ts';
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

type Kind = 'expand' | 'breaking' | 'contract';
type Form = (name: string, kind: Kind, sql: string, after?: string[]) => Step;

function asFunction(send: (tx: Executor, statements: string[]) => Promise<unknown>): Form {
  return (name, kind, sql, after) => {
    const statements = splitStatements(sql);
    const run = async (tx: Executor): Promise<void> => void (await send(tx, statements));
    return codeMigration(name, { kind, after, mayLoseRows: true, revision: 1, run });
  };
}

const FORMS: Record<string, Form> = {
  SQL: (name, kind, sql, after) => sqlMigration(name, sql, { kind, after, mayLoseRows: true }),
  function: asFunction(async (tx, statements) => {
    for (const statement of statements) await tx.execute(statement);
  }),
  batch: asFunction((tx, statements) => tx.batch(statements)),
  script: asFunction((tx, statements) => tx.executeMultiple(statements.join(' -- a comment\n'))),
};

/** Starts a release, and returns 'applied' once its migration `name` is, or else the error's message. */
async function outcomeOf(app: Deployments, entries: Step[], name: string): Promise<string> {
  const { schema, events } = app.start([USER, ...entries]);
  const ending = () =>
    events.find(
      (event) => event.kind === 'failed' || (event.kind === 'committed' && event.name === name),
    );
  const refusal = await schema.ready().catch((error: Error) => error);
  if (!refusal) await until(app.world, `the end of ${name}`, () => ending() !== undefined);
  await schema.close();
  const event = ending();
  return refusal?.message ?? (event?.kind === 'failed' ? event.error.message : 'applied');
}

async function withHotFix(world: World, database: string, hotFix: Step): Promise<Deployments> {
  const app = new Deployments(world, database);
  expect(await outcomeOf(app, [hotFix], hotFix.name)).toBe('applied');
  return app;
}

const UNDOES = 'would undo what that has done to table user.';
const FIX = `create table note (a); ${ADD_PHONE}`;

test.each([
  ['contract', 'function', 'expand', 'SQL'],
  ['contract', 'batch', 'breaking', 'script'],
  ['contract', 'script', 'breaking', 'function'],
  ['contract', 'SQL', 'contract', 'batch'],
  ['contract', 'function', 'contract', 'SQL'],
  ['breaking', 'SQL', 'contract', 'SQL'],
  ['breaking', 'function', 'contract', 'function'],
] as const)(
  'a late %s (%s) must keep the column of a hot-fix of the kind %s (%s)',
  (kind, form, fixKind, fixForm) =>
    story(
      71,
      async (world) => {
        const hotFix = FORMS[fixForm]('3_fix', fixKind, FIX);
        const late = (sql: string, after?: string[]): Step =>
          FORMS[form]('2_late', kind, sql, after);
        const cases = [
          [rebuild('price real'), UNDOES],
          ['create table person as select id from user; drop table user', UNDOES],
          ['alter table user drop legacy', 'applied'],
          ['alter table user rename to person', 'applied'],
        ];
        for (const [i, [sql, outcome]] of cases.entries()) {
          const app = await withHotFix(world, `case-${i}`, hotFix);
          expect(await outcomeOf(app, [late(sql), hotFix], '2_late'), sql).toContain(outcome);
        }
        const sql = rebuild('price real', 'phone');
        const advised = kind === 'contract' ? [late(sql, ['3_fix']), hotFix] : [hotFix, late(sql)];
        expect(await outcomeOf(await withHotFix(world, 'advised', hotFix), advised, '2_late')).toBe(
          'applied',
        );
      },
      ONE_NODE,
    ),
);

test.each([0, 1])(
  'so must a contract if the hot-fix has overtaken another migration, at position %i',
  (position) =>
    story(
      75,
      async (world) => {
        const feature = FORMS.SQL('2_tag', 'expand', 'create table tag (name)');
        const contract = FORMS.function('3_clean', 'contract', rebuild('price real'));
        const hotFix = FORMS.SQL('4_fix', 'expand', ADD_PHONE);
        const entries = [contract, hotFix].toSpliced(position, 0, feature);
        expect(
          await outcomeOf(await withHotFix(world, 'app', hotFix), entries, '3_clean'),
        ).toContain(UNDOES);
      },
      ONE_NODE,
    ),
);

test('a function whose script fails halfway reports that failure', () =>
  story(
    72,
    async (world) => {
      const failing = FORMS.script('2_half', 'expand', 'create table note (a); drop table missing');
      expect(await outcomeOf(new Deployments(world, 'app'), [failing], '2_half')).toBe(
        '2_half: no such table: missing',
      );
    },
    ONE_NODE,
  ));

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
