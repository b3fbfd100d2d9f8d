import { describe, expect, test } from 'vitest';
import { deploymentsForFile } from '../../test/support/migrations/deployments.ts';
import { connect } from '../app/index.ts';
import {
  codeMigration,
  type Migrations,
  operate,
  preflight,
  sqlMigration,
  verifySchema,
} from './index.ts';
import { lintTried } from './lint/lint.ts';

const { newTarget, folder } = deploymentsForFile();
const findings = (list: Migrations, wanted: string): string[] =>
  lintTried(list).flatMap(({ code, text }) => (code === wanted ? text : []));

describe('comments beside markers', () => {
  test.each([
    ['-- migrate:up', '-- migrate:down'],
    ['-- +migrate Up notransaction', '-- +migrate Down'],
    ['-- Up Migration', '-- Down Migration'],
    ['', '--//@UNDO'],
    ['', '---- create above / drop below ----'],
    ['-- migrate:up', '-- Down'],
  ])('mean nothing between %j and %j', async (up, down) => {
    const section = `${up}\nselect 1;\n-- Down-payments\nselect 2;\n-- rollback\nselect 3;\n`;
    const list = await folder({
      '1_a.sql': `${section}${down}\n-- up() has added it\nselect 4;\n`,
    });
    expect(list.step('1_a')).toMatchObject({ sql: section });
  });

  test.each(['-- rollback', '-- Down Migration (run by hand)', '-- Down - drops a'])(
    '%j ends the up section if no marker does',
    async (down) => {
      const section = '-- migrate:up\ncreate table a (x);\n';
      const list = await folder({ '1_a.sql': `${section}${down}\ndrop table a;\n` });
      expect(list.step('1_a')).toMatchObject({ sql: section });
    },
  );

  describe.each([
    {
      remark: '-- Down-payments',
      rest: '-- Down-payments\ncreate table deposit (id);\n',
      marked: '-- Down-payments\ncreate table deposit (id);\n-- migrate:down\n',
      ran: '',
      tables: 'loan,deposit',
    },
    {
      remark: '-- up() adds',
      rest: '-- rollback\n-- up() adds\ncreate table deposit (id);\n',
      marked: '-- migrate:down\n-- up() adds\ncreate table deposit (id);\n',
      ran: '-- up() adds\ncreate table deposit (id);\n',
      tables: 'loan',
    },
  ])('if $remark decides what runs', ({ remark, rest, marked, ran, tables }) => {
    const START = '-- Up\ncreate table loan (id);\n';
    const TABLES = "select name from sqlite_schema where name in ('first', 'loan', 'deposit')";
    const reason = new RegExp(`${remark.replace('()', '..')}.*create table deposit \\(id\\)`);

    test.each([undefined, '2_a'])(
      'a new database refuses the file until it has a marker (lenient until %s)',
      async (lenientUntil) => {
        const load = (text: string): Promise<Migrations> =>
          folder({ '1_first.sql': 'create table first (id)', '2_a.sql': text }, { lenientUntil });
        const unclear = await load(START + rest);
        const { db, deploy, list } = newTarget();
        expect(lintTried(unclear)).toMatchObject([{ code: 'T6', level: 'error' }]);
        expect(await preflight(db, [unclear])).toMatchObject([{ verdict: 'refused' }]);
        const refusal = await deploy(unclear);
        expect(refusal).toMatch(/^MIGRATION_INVALID: 2_a is refused.*'-- migrate:down'/);
        expect(refusal).toMatch(reason);
        expect(await list(TABLES)).toBe('');
        expect(await deploy(await load(START + marked))).toBe('applied');
        expect(await list(TABLES)).toBe(`first,${tables}`);
      },
    );

    test('a database that has applied the file goes on, with or without the marker', async () => {
      const { db, deploy, logged } = newTarget();
      await deploy([sqlMigration('1_a', START + ran)]);
      const next = { '2_b.sql': 'create table b (id)' };
      for (const [text, problem] of [
        [rest, reason],
        [marked, /took a comment for/],
      ] as const) {
        const list = await folder({ '1_a.sql': START + text, ...next });
        expect(await deploy(list)).toBe('applied');
        const findings = await verifySchema(db, { migrations: [list] });
        expect(findings.filter(({ ok }) => !ok)).toMatchObject([
          { text: expect.stringMatching(problem) },
        ]);
      }
      expect(logged).toContainEqual(expect.stringMatching(reason));
    });

    test('repeatable SQL is refused, since it runs again', async () => {
      const files = { '1_a.sql': START, 'b.repeatable.sql': START + rest };
      await expect(folder(files)).rejects.toThrow(reason);
    });
  });

  test('a remark that decides nothing is accepted', async () => {
    const sql = '-- migrate:up\n-- Up-front costs\nselect 1;\n';
    const list = await folder({ '1_a.sql': `${sql}-- Down: all of it\nselect 2;\n` });
    expect(list.step('1_a')).toMatchObject({ sql });
  });

  test.each([
    ['new', 'deposit'],
    ['old', ''],
  ])('a template with the old reading migrates a tenant that is %s', async (age, names) => {
    const ran = '-- migrate:up\ncreate table kind (name);\n';
    const migrations = await folder({
      '1_a.sql': `${ran}-- Down-payments\ninsert into kind values ('deposit');\n-- migrate:down`,
      '2_b.sql': 'create view names as select name from kind',
    });
    const [template, tenant] = [newTarget(), newTarget()];
    await tenant.db.execute('create table own (x)');
    for (const each of age === 'old' ? [template, tenant] : [template])
      await each.deploy([sqlMigration('1_a', ran)]);
    const client = connect({
      ...template.options,
      schema: { migrations, databases: `*${tenant.db.name}` },
    });
    try {
      await expect.poll(() => tenant.list('select name from names')).toBe(names);
    } finally {
      await client.close();
    }
  });

  test('a history with the old reading opens, and verify reports it until either remedy', async () => {
    const ran = '-- migrate:up\ncreate table kind (name);\n';
    const list = await folder({
      '1_a.sql': `${ran}-- Down-payments\ninsert into kind values ('deposit');\n-- migrate:down\ndrop table kind;`,
    });
    const { db, deploy } = newTarget();
    const problems = async (each: Migrations): Promise<string[]> =>
      (await verifySchema(db, { migrations: [each] })).flatMap(({ ok, text }) => (ok ? [] : text));
    await deploy([sqlMigration('1_a', ran)]);
    expect(await deploy(list)).toBe('applied');
    expect(await problems(list)).toEqual([expect.stringContaining('took a comment for')]);
    expect(
      await problems(await folder({ '1_a.sql': `${ran}-- migrate:down\ndrop table kind;` })),
    ).toEqual([]);
    const value = `1_a=${list.program.entry('1_a')?.checksum}`;
    await operate(db, { action: 'rerecord', namespace: 'app', value, by: 'test', reason: '' });
    expect(await problems(list)).toEqual([]);
  });
});

describe("TypeORM's classes", () => {
  const typeorm = (name: string, sql: string): string =>
    `exports.${name} = class ${name} { up(tx) { return tx.executeMultiple('${sql}'); } };`;
  const load = (files: Record<string, string>, lenientUntil?: string): Promise<Migrations> =>
    folder(files, { handle: (tx) => tx, lenientUntil });
  const FIRST = {
    '1.cjs': typeorm(
      'Plan1700000000100',
      'create table plan (price); insert into plan values (10)',
    ),
  };
  const SEED = typeorm('Seed1700000000200', 'insert into plan values (5)');
  const CENTS = typeorm('Cents1700000000300', 'update plan set price = price * 100');
  const PRICES = 'select price from plan';

  test.each<[string, Record<string, string>, string]>([
    ['another order', { '3.cjs': CENTS, '5.cjs': SEED }, '1000,5'],
    ['a second class', { '3.cjs': CENTS + SEED }, '1000'],
  ])('%s builds a new database, and is refused in an old one', async (_, files, built) => {
    const list = await load({ ...FIRST, ...files });
    expect(findings(list, 'O7')).toHaveLength(1);
    const [fresh, old, late] = [newTarget(), newTarget(), newTarget()];
    expect(await Promise.all([fresh.deploy(list), fresh.deploy(list)])).toEqual([
      'applied',
      'applied',
    ]);
    expect(
      await fresh.deploy(
        await load({ ...FIRST, ...files, '9.cjs': typeorm('Next1700000000900', 'select 1') }),
      ),
    ).toBe('applied');
    expect(await fresh.list(PRICES)).toBe(built);
    for (const each of [old, late]) await each.deploy(await load(FIRST));
    expect(await preflight(old.db, [list])).toMatchObject([{ verdict: 'refused' }]);
    expect(await old.deploy(list)).toMatch(/^MIGRATION_INVALID: 3 is refused/);
    expect(await old.deploy(await load({ ...FIRST, '2.cjs': SEED, '3.cjs': CENTS }))).toBe(
      'applied',
    );
    expect(await old.list(PRICES)).toBe('1000,500');
    expect(await late.deploy(await load({ ...FIRST, ...files }, '3'))).toBe('applied');
  });

  test('an older class from a merged branch may follow applied ones, as in TypeORM', async () => {
    const { deploy } = newTarget();
    await deploy(await load({ ...FIRST, '3.cjs': CENTS }));
    expect(await deploy(await load({ ...FIRST, '3.cjs': CENTS, '5.cjs': SEED }))).toBe('applied');
  });
});

test('statements that a function does not await are committed with it, also after a handled failure', async () => {
  const { deploy, list } = newTarget();
  const step = codeMigration('1', {
    revision: 1,
    run: async (tx) => {
      await tx.execute('create table item (id unique)');
      [1, 2].forEach(async (id) => {
        await tx.execute('insert into item values (0)').catch(() => undefined);
        await new Promise((resolve) => setImmediate(resolve));
        await tx.execute('insert into item values (?)', [id]);
      });
    },
  });
  expect(await deploy([step])).toBe('applied');
  expect(await list('select id from item order by id')).toBe('0,1,2');
});

test('lint and the log name ignored options, and no others', async () => {
  const list = await folder({
    '1_a.sql': `-- quorate: mayLoseRows=a, stallMs=5
    -- quorate: checks.before=select 1 from (select 1 as kind) where kind = 2
    create table a (x);
    -- quorate: recreate=a
    -- quorate: kind=contract`,
  });
  const expected = [/stallMs in line 1 is ignored/, /kind in line 5 is ignored/].map((each) =>
    expect.stringMatching(each),
  );
  expect(findings(list, 'T5')).toEqual(expected);
  const { deploy, logged } = newTarget();
  expect(await deploy(list)).toBe('applied');
  expect(logged.filter((line) => line.includes('ignored'))).toEqual(expected);
});

describe('a check below the first statement', () => {
  const SHOP = {
    '1_shop.sql': "create table shop (id, fax); insert into shop values (1, '555-0100')",
  };
  const CHECK = '-- quorate: checks.before=select id from shop where fax is not null\n';
  const PRAGMA = 'PRAGMA foreign_keys=OFF;\n';
  const DROP = 'alter table shop drop column fax;\n';
  const release = (text: string): Promise<Migrations> =>
    folder({ ...SHOP, '2_note.sql': 'create table note (id)', '3_no_fax.sql': text });

  test('refuses the whole release in a database that existed before, until it is moved', async () => {
    const { db, deploy, list } = newTarget();
    await deploy(await folder(SHOP));
    const misplaced = await release(PRAGMA + CHECK + DROP);
    expect(await deploy(misplaced)).toMatch(
      /^MIGRATION_INVALID: 3_no_fax is refused: the option checks.before in line 2 is ignored/,
    );
    expect(lintTried(misplaced)).toContainEqual(
      expect.objectContaining({ code: 'T5', level: 'error' }),
    );
    expect(await preflight(db, [misplaced])).toMatchObject([{ verdict: 'refused' }]);
    expect(await list("select name from sqlite_schema where name = 'note'")).toBe('');
    const moved = await release(CHECK + PRAGMA + DROP);
    expect(await deploy(moved)).toMatch(/^PRECHECK_FAILED/);
    expect(await list('select fax from shop')).toBe('555-0100');
    await db.execute('update shop set fax = null');
    expect(await deploy(moved)).toBe('applied');
  });

  test('is refused in a tenant that is behind its template', async () => {
    const migrations = await release(PRAGMA + CHECK + DROP);
    const [template, tenant] = [newTarget(), newTarget()];
    await tenant.deploy(await folder(SHOP));
    const schema = { migrations, databases: `*${tenant.db.name}` };
    const client = connect({ ...template.options, schema });
    try {
      await client.schema?.ready();
      await expect(tenant.list('select fax from shop')).rejects.toThrow('3_no_fax is refused');
    } finally {
      await client.close();
    }
    expect(await tenant.list('select fax from shop')).toBe('555-0100');
  });

  test('builds a new database, which later releases open with or without the move', async () => {
    const { deploy } = newTarget();
    expect(await deploy(await release(PRAGMA + CHECK + DROP))).toBe('applied');
    const files = { ...SHOP, '2_note.sql': 'create table note (id)', '4_b.sql': 'select 1' };
    for (const text of [PRAGMA + CHECK + DROP, CHECK + PRAGMA + DROP])
      expect(await deploy(await folder({ ...files, '3_no_fax.sql': text }))).toBe('applied');
  });
});

test.each([
  ['create table __drizzle_migrations (id)', /What differs: table __drizzle_migrations was added$/],
  [
    'alter table a add y; drop index by_x; create view w as select 1',
    /What differs: table a was changed; index by_x was dropped; view w was added$/,
  ],
  ['alter table older add y', /cannot tell exactly.* table older/],
])('drift is named: %s', async (change, expected) => {
  const files = {
    '1_a.sql': 'create table a (x); create index by_x on a (x)',
    'views.repeatable.sql': 'drop view if exists v; create view v as select x from a',
  };
  const { db, deploy } = newTarget();
  await db.execute('create table older (x)');
  await deploy(await folder(files));
  await db.executeMultiple(change);
  expect((await verifySchema(db)).find(({ check }) => check === 'drift')?.text).toMatch(expected);
  expect(await deploy(await folder({ ...files, '2_b.sql': 'create table b (x)' }))).toMatch(
    expected,
  );
});
