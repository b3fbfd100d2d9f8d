import { expect, test } from 'vitest';
import type { World } from '../../../proof/sim/world/world.ts';
import { Copy, story, undeclared } from '../../../test/support/migrations/copies.ts';
import {
  changeColumns,
  codeMigration,
  defineMigrations,
  type MigrationsOptions,
  operate,
  type Step,
  sqlMigration,
  verifySchema,
} from '../index.ts';

const AUTO = { kind: 'auto', mayLoseRows: true } as const;
const INIT = sqlMigration(
  '0001_init',
  `create table post (id integer primary key, title); create table tag (id integer primary key, title);
   create table reply (post references post on delete cascade); create view titles as select * from post`,
  AUTO,
);
const TAG = sqlMigration('0002_tag', 'alter table tag add color', AUTO);
const FIX = sqlMigration('0003_fix', 'create index post_title on post (title)', AUTO);
const ADD_NOTE = 'alter table tag add note';
const NOTE_LOST = 'the values of column tag.note lost';

let starts = 0;

/** Lets a release start and stop. Returns 'serves', or its error. */
async function run(
  world: World,
  entries: readonly Step[],
  more: Partial<MigrationsOptions> = {},
): Promise<string> {
  const { schema } = new Copy(
    world,
    `c${starts++}`,
    defineMigrations({ entries: [INIT, ...entries], ...more }),
  );
  const verdict = await schema.ready().then(
    () => 'serves',
    ({ message }) => message,
  );
  await schema.close();
  return verdict;
}

test.each([
  ['alter table tag add x', 'alter table post add x', 'serves'],
  ['create table a as select * from post', 'create table b as select * from post', 'serves'],
  ['alter table post add x', 'alter table post add y', 'both may touch post'],
  [
    'alter table tag drop title; alter table tag add title',
    'update tag set title = 1',
    'the values that 0003_fix may have written to tag.title lost',
  ],
  [
    'create table fresh (id integer primary key, title); insert into fresh (id) select id from tag; drop table tag; alter table fresh rename to tag',
    'update tag set title = 1',
    'the values that 0003_fix may have written to tag.title lost',
  ],
  ...[
    'create table fresh (id integer primary key, title); insert into fresh select id, title from tag; drop table tag; alter table fresh rename to tag; alter table tag drop title; alter table tag add title',
    'create table label as select id, title from tag; drop table tag; alter table label rename title to name; alter table label drop name',
  ].map((sql) => [
    sql,
    'update tag set title = 1',
    'the values that 0003_fix may have written to tag.title lost',
  ]),
  [
    'drop table tag; create table tag (id integer primary key, title)',
    "insert into tag values (1, 'a')",
    'the values that 0003_fix may have written to tag.title lost',
  ],
  [
    'alter table tag add fresh text; update tag set fresh = title; alter table tag drop title; alter table tag rename fresh to title',
    'update tag set title = 1',
    'move it to the end',
  ],
  [
    'create table label (id integer primary key, title); insert into label select id, title from tag; drop table tag',
    ADD_NOTE,
    NOTE_LOST,
  ],
  [
    'create table label as select id, title from tag; drop table tag',
    'alter table tag add check (title > 0)',
    'table tag loses `check (title > 0)`',
  ],
  [
    'create temp table kept as select id, title from tag; delete from tag; insert into tag (id, title) select * from kept',
    ADD_NOTE,
    NOTE_LOST,
  ],
  ['replace into tag (id, title) select id, lower(title) from tag', ADD_NOTE, NOTE_LOST],
  [
    "insert into tag (title) values ('a')",
    'drop table tag; create table tag (id integer primary key, title unique on conflict replace, note)',
    NOTE_LOST,
  ],
  [
    'create temp table kept as select * from tag; delete from tag; insert into tag select * from kept',
    ADD_NOTE,
    'move it to the end',
  ],
  [
    "insert into tag (id, title) values (1, 'a') on conflict do update set title = 'a'",
    ADD_NOTE,
    'move it to the end',
  ],
  ['delete from tag where id = 1', ADD_NOTE, 'may write to tag, and Quorate cannot tell'],
  ['update tag set note = 1', ADD_NOTE, 'cannot tell what 0002_feature would undo'],
  [
    'drop view titles; create view titles as select title from post',
    'drop view titles; create view titles as select * from post where id > 0',
    'loses `CREATE VIEW titles as select * from post where id > 0`',
  ],
  [
    'create index if not exists i on tag (id, title)',
    'create unique index if not exists i on tag (title)',
    'would not make these changes: the schema gets `CREATE INDEX i on tag (id, title)`',
  ],
  [
    'create index if not exists i on tag (title)',
    'create index if not exists i on tag (title)',
    'move it to the end',
  ],
  ['insert into tag select * from post', 'update post set title = 1', 'both may touch post'],
  [
    'create table a as select 1 from tag join titles using (id)',
    'delete from post',
    'both may touch post',
  ],
  ['create table a as select * from reply', 'delete from post', 'both may touch reply'],
  ['create table a as select name from sqlite_schema', 'create table b (x)', 'any table'],
  [
    'create virtual table f using fts5(x); create table a as select * from f_docsize',
    'create table b (x)',
    'any table',
  ],
  ['pragma user_version = 1', 'pragma user_version = 2', 'the pragma user_version'],
  ['create table a (x references tag)', 'alter table tag rename to label', 'order may matter'],
])('%s, overtaken by %s: %s', (feature, fix, verdict) =>
  story(81, async (world) => {
    const hotFix = sqlMigration('0003_fix', fix, AUTO);
    expect(await run(world, [hotFix])).toBe('serves');
    expect(await run(world, [sqlMigration('0002_feature', feature, AUTO), hotFix])).toContain(
      verdict,
    );
  }),
);

test('a trigger of the repeatable SQL counts, unless it comes after the proof', () =>
  story(82, async (world) => {
    const repeatable = [
      'create trigger if not exists t after update on post begin delete from tag; end',
    ];
    const update = sqlMigration('0003_fix', 'update post set title = 1', AUTO);
    await run(world, [update]);
    expect(await run(world, [TAG, update], { repeatable })).toBe('serves');
    expect(await run(world, [TAG, update], { repeatable })).toBe('serves');
    const other = sqlMigration('0002_other', 'insert into tag (title) values (1)', AUTO);
    expect(await run(world, [TAG, other, update], { repeatable })).toContain('both may touch tag');
  }));

test('the older release keeps serving, and a release needs all that is listed up to servesFrom', () =>
  story(83, async (world) => {
    const old = new Copy(world, 'old', defineMigrations({ entries: [INIT, FIX] }));
    await old.schema.ready();
    const migrations = defineMigrations({ entries: [INIT, TAG, FIX], servesFrom: FIX.name });
    const next = new Copy(world, 'new', migrations, { mode: 'wait' });
    await world.sleep(2_000);
    expect(next.schema.reports).toMatchObject([{ canServe: false }]);
    await next.schema.up();
    await next.database.query('select color from tag');
    await old.database.execute('insert into tag (title) values (1)');
    expect((await next.schema.verify()).filter(({ ok }) => !ok)).toEqual([]);
  }));

test('a column change and a function in the common history are no obstacle, but a swapped function is', () =>
  story(84, async (world) => {
    const code = (name: string) =>
      codeMigration(name, { revision: 1, run: () => Promise.resolve() });
    const common = [
      code('0001a_code'),
      ...changeColumns('0001b_t', 'tag.title to name text set name = title, title = name'),
    ];
    await run(world, [...common, FIX]);
    expect(await run(world, [...common, code('0002_code'), FIX])).toMatch(
      /0002_code is a function.* cannot tell what 0002_code would undo/,
    );
    expect(await run(world, [...common, TAG, FIX])).toBe('serves');
  }));

test('verify reports an order that is neither proved nor accepted', () =>
  story(85, async (world) => {
    const other = sqlMigration('0004_tag', 'alter table tag add size', AUTO);
    await run(world, [TAG, other]);
    const migrations = [defineMigrations({ entries: [INIT, other, TAG] })];
    const findings = await verifySchema(undeclared(world), { migrations });
    expect(findings.filter(({ ok }) => !ok)).toMatchObject([
      { text: expect.stringContaining('accept-order') },
    ]);
  }));

test.each([
  ['0002_size', 'serves'],
  ['0003_size', 'serves'],
  ['0004_size', 'accept-order'],
])('an order is accepted by the old or new name of a renumbered file: %s', (name, expected) =>
  story(88, async (world) => {
    const size = sqlMigration('0002_size', 'alter table tag add size', AUTO);
    await run(world, [size]);
    const decision = {
      namespace: 'app',
      value: `${TAG.name}\n${name}`,
      by: 'operator',
      reason: '',
    };
    await operate(undeclared(world), { action: 'accept-order', ...decision });
    expect(await run(world, [TAG, { ...size, name: '0003_size' }])).toContain(expected);
  }),
);

test('a file is taken for a renumbered one only if its title and SQL are the same, and that one is not squashed', () =>
  story(86, async (world) => {
    const count = (name: string) => sqlMigration(name, 'insert into tag (title) values (1)', AUTO);
    await run(world, [count('0002_count'), TAG]);
    expect(await run(world, [count('0005_count'), TAG])).toBe('serves');
    expect(await run(world, [count('0005_other'), TAG])).toContain('rename it back');
    expect(await run(world, [{ ...FIX, name: '0005_count' }, TAG])).toContain('restore 0002_count');
    const base = defineMigrations({ entries: [INIT, count('0002_count')] }).baseAt('0002_count');
    expect(await run(world, [], { base, entries: [TAG, count('0005_count')] })).toBe('serves');
    expect(await undeclared(world).query('select 1 from tag')).toHaveLength(2);
  }));

test('a squashed list serves a database with another order once it has the checksum from the error', () =>
  story(87, async (world) => {
    await run(world, [FIX]);
    await run(world, [TAG, FIX]);
    const base = defineMigrations({ entries: [INIT, TAG, FIX] }).baseAt(FIX.name);
    const [chain = ''] = (await run(world, [], { base, entries: [] })).match(/[0-9a-f]{64}/) ?? [];
    const formerly = [{ version: base.version, chain, contracts: base.contracts }];
    expect(await run(world, [], { base: { ...base, formerly }, entries: [] })).toBe('serves');
  }));
