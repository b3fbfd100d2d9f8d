import { expect, test } from 'vitest';
import type { World } from '../../../proof/sim/world/world.ts';
import { Copy, story } from '../../../test/support/migrations/copies.ts';
import { defineMigrations, type Migrations } from '../define.ts';
import { batchMigration, codeMigration, type Step, sqlMigration } from '../steps.ts';

const ACCOUNT = sqlMigration(
  '0001_account',
  'create table account (id integer primary key, cents integer check (cents < 1000)); insert into account values (1, 100), (2, 200)',
  { kind: 'expand' },
);
const NEXT = sqlMigration('0003_next', 'create table next (x)', { kind: 'expand' });

function raise(kind: 'expand' | 'breaking' | 'contract', text = ''): Step {
  const sql = `update account set cents = cents * 2${text}`;
  return sqlMigration('0002_raise', sql, { kind });
}

const list = (...entries: Step[]): Migrations => defineMigrations({ entries });

function three(world: World, name: string, migrations: Migrations): readonly Copy[] {
  return ['a', 'b', 'c'].map((id) => new Copy(world, `${name}-${id}`, migrations));
}

const cents = async ({ database }: Copy): Promise<unknown> =>
  (await database.query('select group_concat(cents) as all_of_them from account'))[0]?.all_of_them;

test.each([
  ['expand', 'contract'],
  ['breaking', 'contract'],
  ['contract', 'expand'],
  ['contract', 'breaking'],
] as const)(
  'a migration applied as %s is not run again as %s, and the next one follows it',
  (from, to) =>
    story(91, async (world) => {
      const old = three(world, 'old', list(ACCOUNT, raise(from)));
      await Promise.all(old.map(({ schema }) => schema.up()));
      const next = three(world, 'new', list(ACCOUNT, raise(to), NEXT));
      await Promise.all(next.map(({ schema }) => schema.up()));
      for (const copy of [...old, ...next]) expect(await cents(copy)).toBe('200,400');
      expect(await next[0]?.schema.verify()).toSatisfy((findings: { ok: boolean }[]) =>
        findings.every(({ ok }) => ok),
      );
    }),
);

test('white space and comments are no change, so builds with and without them serve together', () =>
  story(92, async (world) => {
    const old = three(world, 'old', list(ACCOUNT, raise('breaking')));
    await Promise.all(old.map(({ schema }) => schema.ready()));
    const text = ' -- doubled\n\n\n\n  ;\n';
    const next = three(world, 'new', list(ACCOUNT, raise('breaking', text), NEXT));
    await Promise.all(next.map(({ schema }) => schema.up()));
    for (const copy of [...old, ...next]) expect(await cents(copy)).toBe('200,400');
    const edited = new Copy(world, 'edited', list(ACCOUNT, raise('breaking', ' + 1')));
    await expect(edited.schema.ready()).rejects.toMatchObject({ code: 'SCHEMA_DIVERGED' });
  }));

test('all instances report an impossible backfill as failed, even after a change of leader; the corrected one starts again', () =>
  story(93, async (world) => {
    const fill = (set: string): Step => {
      const run = `update account set cents = ${set} where id > :after and id <= :upto`;
      return batchMigration('0002_fill', { table: 'account', key: 'id', rows: 1, run });
    };
    const wrong = list(ACCOUNT, fill('id * 600'));
    const [first, ...others] = three(world, 'old', wrong);
    const failures = [first, ...others].map((copy) => copy?.schema.ready());
    for (const failure of failures) {
      await expect(failure).rejects.toMatchObject({
        message: expect.stringMatching(/keys after 1 up to 2: CHECK constraint failed/),
      });
    }
    const { leader } = world.fleet;
    leader?.stop(false);
    world.scheduler.after(500, () => void leader?.start('resume'));
    const waiting = new Copy(world, 'waiting', wrong, { mode: 'wait' });
    await expect(waiting.schema.ready()).rejects.toMatchObject({
      code: 'MIGRATION_STUCK',
      message: expect.stringMatching(/failed 3 times.*CHECK constraint failed/),
    });
    const next = three(world, 'new', list(ACCOUNT, fill('id * 6')));
    await Promise.all(next.map(({ schema }) => schema.ready()));
    for (const copy of next) expect(await cents(copy)).toBe('6,12');
  }));

test('instances that start later learn the error of a migration in code', () =>
  story(94, async (world) => {
    const run = (): Promise<void> => Promise.reject(new Error('the key is missing in the vault'));
    const migrations = list(ACCOUNT, codeMigration('0002_code', { revision: 1, run }));
    const copies = three(world, 'old', migrations);
    for (const { schema } of copies) {
      await expect(schema.ready()).rejects.toMatchObject({
        message: expect.stringContaining('the key is missing in the vault'),
      });
    }
    await world.sleep(5_000);
    await Promise.all(copies.map(({ schema }) => schema.close()));
    const late = new Copy(world, 'late', migrations, { mode: 'wait' });
    await expect(late.schema.ready()).rejects.toMatchObject({
      code: 'MIGRATION_STUCK',
      message: expect.stringContaining('the key is missing in the vault'),
    });
  }));
