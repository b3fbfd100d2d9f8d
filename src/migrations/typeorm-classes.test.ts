import { describe, expect, test } from 'vitest';
import { deploymentsForFile } from '../../test/support/migrations/deployments.ts';
import { codeMigration, type Migrations, verifySchema } from './index.ts';

/* The package `typeorm` is not installed here. test/interop/migration-tools.test.ts compares with its own migrator. */

const { newTarget, folder } = deploymentsForFile();

const migration = (name: string, ...statements: string[]): string =>
  `export class ${name} { async up(runner) { for (const sql of ${JSON.stringify(statements)}) await runner.query(sql); } }`;
const namesOf = ({ program }: Migrations): string => program.line.map(({ name }) => name).join();

const PLAN = {
  '1.mjs': migration(
    'Plan1700000000100',
    'create table plan (price)',
    'insert into plan values (10)',
  ),
};
const CENTS = {
  ...PLAN,
  '2.mjs': migration('Cents1700000000200', 'update plan set price = price * 100'),
};
const FEE = {
  ...CENTS,
  '3.mjs': migration('Fee1700000000300', 'update plan set price = price + 1'),
};
const PRICE = 'select price from plan';

describe('an index file', () => {
  const indexOf = (files: object): string =>
    Object.keys(files)
      .map((file) => `export * from './${file}';`)
      .join('\n');
  const withIndex = (files: Record<string, string>): Promise<Migrations> =>
    folder({ ...files, 'index.mjs': indexOf(files) });

  test('is skipped, and may change with each release', async () => {
    const { deploy, list } = newTarget();
    for (const files of [PLAN, CENTS, FEE])
      expect(await deploy(await withIndex(files))).toBe('applied');
    expect(await deploy(await folder(FEE))).toBe('applied');
    expect(await list(PRICE)).toBe('1001');
    expect(await list('select name from __quorate_schema_history')).toBe('1,2,3');
  });

  test.each<[string, Record<string, string>, string]>([
    ['under any name', { '0-all.mjs': indexOf(CENTS) }, '1,2'],
    [
      'with a list',
      { 'all.mjs': "import { Plan1700000000100 as A } from './1.mjs'; export default [A];" },
      '1,2',
    ],
    ['not with a class of its own', { 'index.mjs': indexOf(CENTS) + FEE['3.mjs'] }, '1,2,index'],
    [
      'not with a class that is not for TypeORM',
      { '3.mjs': migration('Refresh', 'select 1'), '4.mjs': "export * from './3.mjs';" },
      '1,2,3,4',
    ],
  ])('is recognized %s', async (_, more, names) => {
    expect(namesOf(await folder({ ...CENTS, ...more }))).toBe(names);
  });

  test('stays in a history that has recorded it, and later migrations follow it', async () => {
    const { db, deploy, list } = newTarget();
    const recorded = (await withIndex(CENTS)).withIndexFiles([{ name: 'index' }]);
    // What version 0.6.0 has made of the folder.
    const older = ['1', '2', 'index'].flatMap((name) => {
      const step = recorded.step(name);
      return step?.step === 'code' ? codeMigration(name, { ...step, origin: undefined }) : [];
    });
    expect(await deploy(older)).toBe('applied');
    expect(await deploy(await withIndex(CENTS))).toBe('applied');
    expect(await deploy(older)).toBe('applied');
    const next = await withIndex(FEE);
    for (const _ of ['deploy', 'restart']) expect(await deploy(next)).toBe('applied');
    expect(await list(PRICE)).toBe('1001');
    expect(await list('select name from __quorate_schema_history order by seq')).toBe(
      '1,2,index,3',
    );
    expect((await verifySchema(db, { migrations: [next] })).filter(({ ok }) => !ok)).toEqual([]);
  });
});

describe('a lenient module', () => {
  const deployed = async (isLenient: boolean, ...statements: string[]): Promise<string> => {
    const { deploy, list } = newTarget();
    const files = { ...PLAN, '2.mjs': migration('Old1700000000200', ...statements) };
    const outcome = await deploy(await folder(files, { lenientUntil: isLenient ? '2' : '1' }));
    return outcome === 'applied' ? await list(PRICE) : outcome;
  };

  test.each([
    ['update plan set price = "free"', 'free', /no such column/],
    ['delete from PLAN', '', /^ROWCOUNT_TRIPWIRE/],
  ])('may %s', async (sql, result, refusal) => {
    expect(await deployed(true, sql)).toBe(result);
    expect(await deployed(false, sql)).toMatch(refusal);
  });

  test.each([[[]], [['drop table plan']]])(
    'may not copy a missing column, before %j',
    async (rest) => {
      const copy = [
        'create table temporary_plan (price, state)',
        'INSERT INTO temporary_plan("price", "state") SELECT "price", "state" FROM plan',
      ];
      expect(await deployed(true, ...copy, ...rest)).toMatch(/no column "state" to copy/);
    },
  );

  test('still learns from an error that a column is missing', async () => {
    const { deploy, list } = newTarget();
    const text = `export async function up(tx) {
      await tx.executeMultiple("create table t (x); insert into t values ('a')");
      await tx.execute('update t set x = "legacy"').catch(() => {});
      await tx.execute('insert into t (x) select "x" from (select 1)').catch(() => {});
      await tx.query('select "y" from t').catch(() => tx.execute("alter table t add y default 'b'"));
    }`;
    await deploy(await folder({ '1.mjs': text }, { handle: (tx) => tx, lenientUntil: '1' }));
    expect(await list('select x || y from t')).toBe('ab');
  });

  test('may have such strings in scripts and batches', async () => {
    const { deploy, list } = newTarget();
    const text = `export async function up(tx) {
      await tx.executeMultiple('create table t (x); insert into t values ("a"); insert into t values ("b")');
      await tx.batch(['insert into t values ("c")']);
    }`;
    await deploy(await folder({ '1.mjs': text }, { handle: (tx) => tx, lenientUntil: '1' }));
    expect(await list('select x from t')).toBe('a,b,c');
  });
});

test('a class has the same checksum with and without a handle', async () => {
  const [own, handled] = [await folder(CENTS), await folder(CENTS, { handle: (tx) => tx })];
  expect(own.program.digest).toBe(handled.program.digest);
});

test('a class reads a blob as a Buffer', async () => {
  const { deploy, list } = newTarget();
  const text = `export class A1700000000100 {
    async up(runner) {
      const [{ data }] = await runner.query("select cast('hi' as blob) as data");
      await runner.query('create table t as select ? as text', [data.toString()]);
    }
  }`;
  expect(await deploy(await folder({ '1.mjs': text }))).toBe('applied');
  expect(await list('select text from t')).toBe('hi');
});

test('without the package, other methods than query fail with the reason', async () => {
  const text = "export class A1700000000100 { up(runner) { return runner.hasTable('a'); } }";
  expect(await newTarget().deploy(await folder({ '1.mjs': text }))).toMatch(
    /hasTable is not a function\. The package typeorm is not installed/,
  );
});

describe.each([undefined, '2'])('with lenientUntil %s, a class', (lenientUntil) => {
  const ROLES = migration(
    'Roles1700000000100',
    'create table role (id integer primary key)',
    'create table member (role references role on delete set null)',
    'insert into role values (1)',
    'insert into member values (1)',
  );
  const deployed = async (...statements: string[]): Promise<string> => {
    const { deploy, list } = newTarget();
    const files = { '1.mjs': ROLES, '2.mjs': migration('Next1700000000200', ...statements) };
    const outcome = await deploy(await folder(files, { lenientUntil }));
    return outcome === 'applied' ? await list('select role from member') : outcome;
  };

  test('runs with foreign keys off', async () => {
    expect(await deployed('replace into role values (1)')).toBe('1');
  });

  test('cannot clear references unnoticed by turning them on', async () => {
    const refusal = await deployed('pragma foreign_keys = on', 'replace into role values (1)');
    expect(refusal).toMatch(/^ROWCOUNT_TRIPWIRE/);
    expect(refusal).not.toContain('lenientUntil');
  });

  test('leaves a violation only if it is lenient', async () => {
    expect(await deployed('insert into member values (7)')).toMatch(
      lenientUntil ? /^1,7$/ : /^FK_VIOLATION.*lenientUntil/,
    );
  });
});
