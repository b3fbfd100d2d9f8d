import { expect, test } from 'vitest';
import { story } from '../../test/support/migrations/copies.ts';
import { deploymentsForFile } from '../../test/support/migrations/deployments.ts';
import { instance } from '../../test/support/migrations/instance.ts';
import { checkWithoutCluster } from '../app/files/check-migrations.ts';
import { codeMigration, defineMigrations, operate, type Step, sqlMigration } from './index.ts';

const { newTarget, folder } = deploymentsForFile();
const TABLE = 'create table post (id integer primary key, title text)';
const FILL = "insert into post (title) values ('one'), ('two')";

function steps(...files: string[]): Step[] {
  return files.map((sql, i) => sqlMigration(`000${i + 1}_step`, sql, { kind: 'breaking' }));
}

function findings(...files: string[]) {
  const found = checkWithoutCluster([defineMigrations({ entries: steps(...files) })]);
  return found.filter(({ code }) => code === 'V5');
}

function rebuild(columns: string, copied = 'id, title'): string {
  return `create table new_post (id integer primary key, title text, ${columns});
    insert into new_post (${copied}) select ${copied} from post; drop table post; alter table new_post rename to post`;
}

async function filled(first = TABLE) {
  const target = newTarget();
  expect(await target.deploy(steps(first))).toBe('applied');
  await target.db.execute(FILL);
  return target;
}

test('check reports the defaults that cannot be right, and no others', () => {
  const wrong = `a jsonb default [], b JSON default ["user"], c json default "x", d json default '',
    e integer default current_timestamp, f integer default (datetime('now'))`;
  expect(findings(`create table t (${wrong})`).map(({ level, fix }) => `${level} ${fix}`)).toEqual(
    [
      "error write DEFAULT '[]'.",
      `error write DEFAULT '["user"]'.`,
      `error write DEFAULT '"x"'.`,
      "error write JSON in single quotes, such as DEFAULT '{}'.",
      'warn write DEFAULT (unixepoch())',
      'warn write DEFAULT (unixepoch())',
    ].map((start) => expect.stringContaining(start)),
  );
  const right = `a json default '[]', b jsonb default (jsonb('{}')), c json default null, d json default "{}",
    e json default -1, f json default (nullif(1, 1)), g json default true, h json default (json_array()),
    i text default [], j datetime default current_timestamp, k integer default '',
    l integer default (strftime('%s', current_timestamp)), m integer default (unixepoch())`;
  expect(findings(`create table t (${right})`)).toEqual([]);
});

test('a default is reported by the migration that sets it, and not by those that keep it', () => {
  const found = findings(
    `${TABLE}; alter table post add tags json default []`,
    rebuild('tags json default []', 'id, title, tags'),
    'alter table post rename tags to labels; alter table post rename to note',
    'alter table note rename to post',
    rebuild("labels json default '[]'", 'id, title, labels'),
    rebuild('labels json default []', 'id, title, labels'),
  );
  expect(found.map(({ migration }) => migration)).toEqual(['0001_step', '0006_step']);
});

test.each([
  'alter table post add tags jsonb default []',
  'alter table post add tags jsonb default ["user"]',
  rebuild('tags jsonb not null default []'),
  `alter table post rename to old; create table post (id integer primary key, title text, tags json default []);
    insert into post (id, title) select * from old; drop table old`,
])('rows do not get a wrong default, but the corrected one: %s', async (sql) => {
  const { deploy, list } = await filled();
  const refusal = await deploy(steps(TABLE, sql));
  expect(refusal).toMatch(/^MIGRATION_FAILED: 0002_step: .* post\.tags gives .* existing rows/);
  const corrected = sql.replace(/default \[.*?\]/, String(/DEFAULT '.*?'/.exec(refusal)));
  expect(await deploy(steps(TABLE, corrected))).toBe('applied');
  expect(await list('select json_type(tags) from post')).toBe('array,array');
});

test('a function is refused too, and a release before its first migration', async () => {
  const { deploy, list } = await filled();
  const add = 'alter table post add tags json default []';
  const code = codeMigration('0002_code', {
    revision: 1,
    run: async (tx) => void (await tx.execute(add)),
  });
  expect(await deploy([...steps(TABLE), code])).toContain("write DEFAULT '[]'");
  expect(await deploy(steps(TABLE, 'create table other (a)', add))).toContain('by a dry run');
  expect(await list("select name from sqlite_schema where name = 'other'")).toBe('');
});

test('a migration is applied if no existing row gets the wrong default', async () => {
  const { deploy } = await filled();
  const files = [
    TABLE,
    "alter table post add tags json default []; update post set tags = '[]'",
    rebuild("tags json default ''", 'id, title, tags'),
    'alter table post add at integer default 0; create table draft (id)',
    'alter table draft add tags json default []',
  ];
  expect(await deploy(steps(...files))).toBe('applied');
});

test('a history with seeds still builds a new database, and the advice repairs its rows', async () => {
  const { deploy, list } = newTarget();
  const files = {
    '1.sql': `${TABLE}; ${FILL}`,
    '2.sql': "update post set title = 'x'",
    '3.sql': rebuild('tags json default []'),
  };
  const history = await folder(files);
  expect(await deploy(history)).toBe('applied');
  const [{ fix }] = checkWithoutCluster([history]).filter(({ code }) => code === 'V5');
  const repair = { '4.sql': fix.slice(fix.indexOf('UPDATE')) };
  const repaired = await folder({ ...files, ...repair }, { lenientUntil: '3' });
  expect(checkWithoutCluster([repaired]).filter(({ level }) => level === 'error')).toEqual([]);
  expect(await deploy(repaired)).toBe('applied');
  expect(await list('select tags from post')).toBe('[],[]');
  const behind = newTarget();
  expect(await behind.deploy(await folder({ '1.sql': files['1.sql'] }))).toBe('applied');
  expect(await behind.deploy(history)).toMatch(/^MIGRATION_FAILED/);
  expect(await behind.deploy(repaired)).toBe('applied');
});

test('the advice for an INTEGER column stores numbers', async () => {
  const [{ fix }] = findings('create table t (at integer default current_timestamp)');
  const [seconds, ms] = [...fix.matchAll(/(DEFAULT \(.*?\)) for/g)].map((each) => each[1]);
  const { deploy, list } = newTarget();
  const sql = `create table t (a integer ${seconds}, b integer ${ms}); insert into t default values`;
  expect(findings(sql)).toEqual([]);
  expect(await deploy(steps(sql))).toBe('applied');
  expect(await list('select typeof(a) || typeof(b) || (abs(b / 1000 - a) <= 1) from t')).toBe(
    'integerinteger1',
  );
});

test('a rebuild that runs online is refused by its dry run, and without one at the switch', async () => {
  const { db, deploy, list } = await filled();
  await db.execute(`with recursive n(i) as (select 1 union all select i + 1 from n limit 30000)
    insert into post (title) select i from n`);
  const release = (value: string) => [
    ...steps(TABLE),
    sqlMigration('0002_tags', rebuild(`tags jsonb not null default ${value}`), {
      kind: 'breaking',
      stallMs: 1,
    }),
  ];
  const copied = 'select done > 0 from __quorate_schema_job';
  expect(await deploy(release('[]'))).toMatch(/DEFAULT '\[\]'.*by a dry run/);
  expect(await list(copied)).toBe('0');
  const decision = { namespace: 'app', value: '0002_tags', by: 'test', reason: 'it is large' };
  await operate(db, { action: 'skip-dry-run', ...decision });
  expect(await deploy(release('[]'))).toContain("DEFAULT '[]'");
  expect(await list(copied)).toBe('1');
  expect(await deploy(release("'[]'"))).toBe('applied');
  expect(await list('select distinct tags from post')).toBe('[]');
});

test('tenants with rows follow a template that has applied a wrong default', () =>
  story(72, async (world) => {
    const add = [
      'create table other (a)',
      rebuild('tags json default []'),
      'create table more (a)',
    ];
    const [before, migrations] = [[], add].map((files) =>
      defineMigrations({ entries: steps(TABLE, ...files) }),
    );
    const [old, client] = ['old', 'new'].map((id) => instance(world, id));
    for (const name of ['tenant-a', 'tenant-b']) {
      await using tenant = old.database(name, { schema: { migrations: before } });
      await tenant.execute(FILL);
    }
    const schema = { migrations, databases: 'tenant-*' };
    await client.database('template', { schema }).schema?.ready();
    for (const name of ['tenant-b', 'tenant-new']) {
      await using tenant = client.database(name, { schema: { migrations } });
      await tenant.schema?.ready();
    }
    const counts = ['tenant-a', 'tenant-b', 'tenant-new'].map((name) =>
      client.database(name).first('select count(tags) as n from post'),
    );
    expect(await Promise.all(counts)).toEqual([{ n: 2 }, { n: 2 }, { n: 0 }]);
  }));
