import { expect, test } from 'vitest';
import type { World } from '../../proof/sim/world/world.ts';
import { Deployments } from '../../test/support/migrations/advice/deployments.ts';
import { FORMS } from '../../test/support/migrations/advice/forms.ts';
import { Copy, story, undeclared, until } from '../../test/support/migrations/copies.ts';
import type { Executor } from '../client/public.ts';
import {
  batchMigration,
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

async function withHotFix(world: World, database: string, hotFix: Step): Promise<Deployments> {
  const app = new Deployments(world, database);
  expect(await app.outcomeOf(hotFix.name, [USER, hotFix])).toBe('applied');
  return app;
}

const UNDOES = 'would undo what that has done to table user.';
const FIX = `create table note (a); ${ADD_PHONE}`;

test.each([
  ['contract', 'function', 'expand', 'SQL'],
  ['contract', 'function', 'expand', 'function'],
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
          [rebuild('price real', 'phone integer'), UNDOES],
          [rebuild('price real', 'phone'), 'applied'],
          ['create table person as select id from user; drop table user', UNDOES],
          ['alter table user drop legacy', 'applied'],
          ['alter table user rename to person', 'applied'],
        ];
        for (const [i, [sql, outcome]] of cases.entries()) {
          const app = await withHotFix(world, `case-${i}`, hotFix);
          expect(await app.outcomeOf('2_late', [USER, late(sql), hotFix]), sql).toContain(outcome);
        }
        const sql = rebuild('price real', 'phone');
        const advised = kind === 'contract' ? [late(sql, ['3_fix']), hotFix] : [hotFix, late(sql)];
        const app = await withHotFix(world, 'advised', hotFix);
        expect(await app.outcomeOf('2_late', [USER, ...advised])).toBe('applied');
      },
      ONE_NODE,
    ),
);

test.each([
  [ADD_PHONE, rebuild('price real', 'phone').replace('phone from', 'null from')],
  [
    `${ADD_PHONE}; alter table user drop legacy`,
    `${rebuild('phone')}; alter table user add legacy`,
  ],
  [`${rebuild('price real not null')}; ${ADD_PHONE}`, rebuild('price real', 'phone')],
  [`${ADD_PHONE}; alter table user alter price set not null`, rebuild('price real', 'phone')],
  [`${ADD_PHONE}; alter table user add check (phone <> '')`, rebuild('price real', 'phone')],
  [ADD_PHONE, rebuild('price real', 'legacy', 'phone').replace('phone from', 'null from')],
  [
    'create unique index by_price on user (price)',
    `alter table user rename to old; ${USER.sql}; insert into user select * from old`,
  ],
])('a late rebuild undoes a hot-fix although it has all its columns: %s', (fix, sql) =>
  story(
    76,
    async (world) => {
      const hotFix = FORMS.SQL('3_fix', 'breaking', fix);
      const contract = FORMS.SQL('2_late', 'contract', sql);
      const app = await withHotFix(world, 'app', hotFix);
      expect(await app.outcomeOf('2_late', [USER, contract, hotFix])).toContain('would undo');
    },
    ONE_NODE,
  ),
);

/** Removes duplicates by way of another table. */
function reinsertion(columns: string): string {
  return `create temp table kept as select ${columns} from user group by price; delete from user;
    insert into user (${columns}) select * from kept`;
}

const EMPTIES = 'would undo what that has done to the values of column user.phone.';
const ROWS = `insert into user (id, price, phone) values (1, 1, '555'), (2, 2, '556');
  insert into user (id, price) values (3, 3), (4, 3), (5, 3), (6, 3)`;
const ROW_CHANGES = [
  [reinsertion('id, price'), EMPTIES],
  ['replace into user (id, price) select id, price * 2 from user', EMPTIES],
  ['insert or replace into user (id, price) values (2, 7)', EMPTIES],
  ['delete from user; insert into user (id) values (1)', EMPTIES],
  ['delete from user; insert into user (id) values (50)', EMPTIES],
  ['delete from user where id > 2; replace into user (id) values (2)', EMPTIES],
  ['alter table user rename to person; replace into person (id) values (2)', EMPTIES],
  ['replace into user (id) values (2); alter table user rename id to user_id', EMPTIES],
  [
    'delete from user where id = 2; alter table user drop legacy; insert into user (id) values (2)',
    EMPTIES,
  ],
  ['delete from user where id < 3; insert into user (id) values (50), (51), (52)', 'applied'],
  // SQLite gives the new row the id of a deleted one.
  ['delete from user where id > 1; insert into user (price) values (7)', 'applied'],
  ['delete from user where id > 1; insert into user (id, price) values (null, 7)', 'applied'],
  ['delete from user where id > 1; insert into user (price) select id from user', 'applied'],
  [
    'delete from user where id = 2; insert into user (id) values (9); update user set rowid = 2 where id = 3',
    'applied',
  ],
  ["replace into user (id, phone) values (2, '557')", 'applied'],
  [reinsertion('id, price, phone'), 'applied'],
  ['insert or replace into user (id, price) values (3, 7), (50, 7)', 'applied'],
  ['insert into user (id) values (1) on conflict do update set price = 7', 'applied'],
  ['delete from user where id in (2, 3); insert into user (price) values (7)', 'applied'],
  ['delete from user where id > 1', 'applied'],
  ['delete from user where id < 3', 'applied'],
  ['delete from user', 'applied'],
];

test.each([
  ['SQL', 'phone'],
  ['SQL', 'phone text not null default 0'],
  ['function', "phone default ('none' -- so far\n)"],
  ['batch', 'phone default price'],
  ['script', 'phone default "no number"'],
])("a late contract (%s) may change rows, but not empty a hot-fix's column: %s", (form, column) =>
  story(
    79,
    async (world) => {
      const hotFix = FORMS.SQL('3_fix', 'expand', `alter table user add ${column}`);
      const uncopied = `create table fresh (id integer primary key, ${column});
        insert into fresh (id) select id from user; drop table user; alter table fresh rename to user`;
      for (const [i, [sql, outcome]] of [...ROW_CHANGES, [uncopied, EMPTIES]].entries()) {
        const app = await withHotFix(world, `case-${i}`, hotFix);
        await app.tool.executeMultiple(ROWS);
        const rows = await app.rows();
        const late = FORMS[form]('2_late', 'contract', sql);
        expect(await app.outcomeOf('2_late', [USER, late, hotFix]), sql).toContain(outcome);
        if (outcome === EMPTIES) expect(await app.rows()).toEqual(rows);
      }
    },
    ONE_NODE,
  ),
);

test.each([
  ['update tag set name = replace(name, 1, 2)', 'applied'],
  ['insert into tag (name) values (1)', 'the values of column tag.Color.'],
])(
  'a trigger of the hot-fix may reset its column, but a conflict clause may not: %s',
  (sql, outcome) =>
    story(
      80,
      async (world) => {
        const first = sqlMigration('1_tag', 'create table tag (name unique on conflict replace)');
        const fix = `alter table tag add Color collate nocase default 'RED'; insert into tag values (1, 'red');
        create trigger reset after update of name on tag begin update tag set color = null; end`;
        const hotFix = FORMS.SQL('3_fix', 'breaking', fix);
        for (const [name, form] of Object.entries(FORMS)) {
          const app = new Deployments(world, name);
          expect(await app.run([first, hotFix])).toBeUndefined();
          const late = form('2_late', 'contract', sql);
          expect(await app.outcomeOf('2_late', [first, late, hotFix]), name).toContain(outcome);
        }
      },
      ONE_NODE,
    ),
);

const TAG = 'create table tag (id integer primary key, name, hidden)';
const TAGS = "insert into tag (name, color) values ('a', 1), ('b', 2), ('c', 3)";
const COLOR = 'alter table tag add color';
const SEED = "delete from tag where name = 'a'; insert into tag (name) values ('d')";
const REPLACE_A = "replace into tag (name) values ('A')";
const COLORS = 'the values of column tag.color.';

test.each([
  [`${TAG}; create unique index k on tag (name collate nocase)`, COLOR, REPLACE_A, COLORS],
  [`${TAG}; create unique index k on tag (lower(name) desc)`, COLOR, REPLACE_A, COLORS],
  [`${TAG}; create unique index k on tag (name)`, COLOR, REPLACE_A, 'applied'],
  [`${TAG}; create unique index k on tag (hidden)`, COLOR, SEED, 'applied'],
  [
    `${TAG}; create unique index k on tag (length(name)) where main.tag.hidden`,
    COLOR,
    SEED,
    'applied',
  ],
  [
    `${TAG}; create unique index k on tag (name)`,
    COLOR,
    `${SEED}; update tag set name = 'a' where name = 'b'`,
    'applied',
  ],
  [
    `${TAG}; create unique index k on tag (name collate nocase)`,
    COLOR,
    `${REPLACE_A}; update tag set name = lower(name)`,
    COLORS,
  ],
  [
    `${TAG}; create unique index k on tag (name)`,
    COLOR,
    "delete from tag where id > 1; create unique index j on tag (length(name)); insert into tag (name) values ('long')",
    'applied',
  ],
  ['create table tag (name primary key collate nocase) without rowid', COLOR, REPLACE_A, COLORS],
  ['create table tag (name, hidden)', COLOR, SEED, 'applied'],
  ['create table tag (name, hidden)', COLOR, SEED.replace("'d'", "'a'"), COLORS],
  [TAG, `${COLOR} default (random())`, 'replace into tag (id) values (1)', COLORS],
  [TAG, `${COLOR} default (random())`, 'replace into tag (id) values (9)', 'applied'],
  [
    `${TAG}; create table seen (n);
      create trigger see after insert on seen begin replace into tag (id) values (new.n); end`,
    COLOR,
    'insert into seen values (1)',
    COLORS,
  ],
  [
    `${TAG}; create table seen (n)`,
    `${COLOR}; create trigger see after insert on seen begin replace into tag (id) values (new.n); end`,
    'insert into seen values (1)',
    'applied',
  ],
  [
    TAG,
    `${COLOR}; create trigger pick after insert on tag begin update tag set color = random() where id = new.id; end`,
    'replace into tag (id) values (1)',
    COLORS,
  ],
  [
    TAG,
    `${COLOR}; create trigger pick after update of hidden on tag begin update tag set color = random(); end`,
    `${SEED}; insert into tag (id) values (2) on conflict do update set hidden = 1`,
    'applied',
  ],
])('a row that comes back is known by its keys: %s; %s; %s', (table, fix, sql, outcome) =>
  story(
    81,
    async (world) => {
      const first = sqlMigration('1_tag', table);
      const hotFix = FORMS.SQL('3_fix', 'breaking', `${fix}; ${TAGS}`);
      for (const [name, form] of Object.entries(FORMS)) {
        const app = new Deployments(world, name);
        expect(await app.run([first, hotFix])).toBeUndefined();
        const late = form('2_late', 'contract', sql);
        expect(await app.outcomeOf('2_late', [first, late, hotFix]), name).toContain(outcome);
      }
    },
    ONE_NODE,
  ),
);

test.each([
  ['replace into user (id, price) select id, 7 from user', EMPTIES],
  ['replace into user select * from user', 'applied'],
  ['update user set price = replace(price, 1, 2)', 'applied'],
])("a late backfill must keep the values of a contract's column: %s", (statement, outcome) =>
  story(
    82,
    async (world) => {
      const hotFix = FORMS.SQL('3_fix', 'contract', ADD_PHONE);
      const app = await withHotFix(world, 'app', hotFix);
      await app.tool.executeMultiple(ROWS);
      const run = `${statement} where id > :after and id <= :upto`;
      const late = batchMigration('2_late', { table: 'user', key: 'id', rows: 2, run });
      expect(await app.outcomeOf('2_late', [USER, late, hotFix])).toContain(outcome);
      expect(await app.tool.query('select id from user where phone')).toHaveLength(2);
    },
    ONE_NODE,
  ),
);

test('a function is watched after it has rolled back a deletion, and gets its own row ids', () =>
  story(
    83,
    async (world) => {
      const hotFix = FORMS.SQL('3_fix', 'expand', ADD_PHONE);
      const app = await withHotFix(world, 'app', hotFix);
      await app.tool.executeMultiple(ROWS);
      const run = async (tx: Executor): Promise<void> => {
        await tx.executeMultiple('savepoint attempt; delete from user; rollback to attempt');
        await tx.execute('insert into user (id) values (50)');
        await tx.execute('replace into user (id) values (last_insert_rowid() - 49 + changes())');
      };
      const late = codeMigration('2_late', { kind: 'contract', revision: 1, run });
      expect(await app.outcomeOf('2_late', [USER, late, hotFix])).toContain(EMPTIES);
    },
    ONE_NODE,
  ));

test.each([0, 1])(
  'a contract must keep the column of a hot-fix that has overtaken another migration, at position %i',
  (position) =>
    story(
      75,
      async (world) => {
        const feature = FORMS.SQL('2_tag', 'expand', 'create table tag (name)');
        const contract = FORMS.function('3_clean', 'contract', rebuild('price real'));
        const hotFix = FORMS.SQL('4_fix', 'expand', ADD_PHONE);
        const entries = [contract, hotFix].toSpliced(position, 0, feature);
        const app = await withHotFix(world, 'app', hotFix);
        expect(await app.outcomeOf('3_clean', [USER, ...entries])).toContain(UNDOES);
      },
      ONE_NODE,
    ),
);

test('the next leader knows what a hot-fix has done, if the leader is lost during a late contract', () =>
  story(77, async (world) => {
    const hotFix = FORMS.function('3_fix', 'contract', ADD_PHONE);
    const app = await withHotFix(world, 'app', hotFix);
    let runs = 0;
    const run = async (tx: Executor): Promise<void> => {
      await tx.executeMultiple(rebuild('price real'));
      if (runs++ === 0) world.fleet.leader?.stop(false);
    };
    const contract = codeMigration('2_late', { kind: 'contract', revision: 1, run });
    expect(await app.outcomeOf('2_late', [USER, contract, hotFix])).toContain(UNDOES);
    expect(runs).toBe(2);
    expect(await app.tool.query('select phone from user')).toEqual([]);
  }));

test('two instances that start together both learn of the refusal, and its remedy ends it', () =>
  story(78, async (world) => {
    const hotFix = FORMS.SQL('3_fix', 'expand', ADD_PHONE);
    const app = await withHotFix(world, 'app', hotFix);
    await app.tool.execute('insert into user (phone) values (555)');
    const stale = [USER, FORMS.SQL('2_late', 'contract', rebuild('price real')), hotFix];
    const outcomes = await Promise.all([0, 1].map(() => app.outcomeOf('2_late', stale)));
    for (const outcome of outcomes) expect(outcome).toContain(UNDOES);
    const advised = FORMS.SQL('2_late', 'contract', rebuild('phone'), ['3_fix']);
    const instances = [0, 1].map(() => app.start([USER, advised, hotFix]));
    await until(world, 'the contract', () => instances.some((each) => each.count('committed') > 0));
    for (const { database } of instances)
      expect(await database.query('select * from user')).toEqual([{ id: 1, phone: 555 }]);
  }));

test('a function whose script fails halfway reports that failure', () =>
  story(
    72,
    async (world) => {
      const failing = FORMS.script('2_half', 'expand', 'create table note (a); drop table missing');
      expect(await new Deployments(world, 'app').outcomeOf('2_half', [USER, failing])).toBe(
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
