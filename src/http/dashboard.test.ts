import { request } from 'node:http';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Answer, TestPort } from '../../test/support/http/port.ts';
import { longTest } from '../../test/support/long-test.ts';
import { seedsOr } from '../../test/support/seeds.ts';
import { randomBelow, SeededRandom } from '../common/base/index.ts';
import type { SqlReport } from '../dashboard/public.ts';

const JSON_TYPE = { 'content-type': 'application/json' };
const ENDLESS = 'with recursive c (n) as (select 1 union all select n + 1 from c) select';
const CONTROL = /^(begin|savepoint|commit|rollback$)/;
let reading: TestPort;
let writing: TestPort;

beforeAll(async () => {
  reading = await TestPort.open('127.0.0.1:9744');
  writing = await TestPort.open('127.0.0.1:9745', { dashboard: 'write', tokens: ['key'] });
  await reading.run('create table t (id integer primary key, name text)');
  await reading.run("insert into t (name) values ('Ada'), ('<b>Bob</b>')");
});

afterAll(async () => {
  await reading.close();
  await writing.close();
});

const ask = (name: string, question: object, headers = {}): Promise<Answer> =>
  reading.post(`/dashboard/api/${name}`, question, { ...JSON_TYPE, ...headers });

async function run(sql: string): Promise<Answer['json']> {
  return (await ask('sql', { database: 'app', sql })).json;
}

/** Unlike `fetch` it sends every header that it is told. */
function raw(method: string, path: string, headers: Record<string, string>): Promise<number> {
  return new Promise((resolve, reject) => {
    const asked = request(reading.url + path, { method, headers }, (response) => {
      response.resume();
      resolve(response.statusCode ?? 0);
    });
    asked.on('error', reject);
    asked.end(method === 'POST' ? '{}' : undefined);
  });
}

describe('the page', () => {
  test('may run only its own code, and cannot be shown in another page', async () => {
    const response = await fetch(`${reading.url}/dashboard/`);
    expect(response.status).toBe(200);
    expect(await response.text()).toContain('<title>Quorate</title>');
    const policy = response.headers.get('content-security-policy') ?? '';
    expect(policy).toContain("default-src 'none'; script-src 'self';");
    expect(policy).toContain("frame-ancestors 'none'");
    expect(policy).not.toContain('unsafe');
  });

  test('is found under the usual path', async () => {
    for (const path of ['/', '/dashboard']) {
      const { url } = await fetch(reading.url + path);
      expect(url).toBe(`${reading.url}/dashboard/`);
    }
    expect((await fetch(`${reading.url}/dashboard/../../package.json`)).status).toBe(404);
    expect((await fetch(`${reading.url}/dashboard/constructor`)).status).toBe(404);
  });
});

describe('a read-only dashboard', () => {
  test('shows rows as text, whatever they contain', async () => {
    const { statements, error } = await run('select * from t; select count(*) as n from t');
    expect(error).toBeUndefined();
    expect(statements).toMatchObject([
      {
        columns: ['id', 'name'],
        rows: [
          [1, 'Ada'],
          [2, '<b>Bob</b>'],
        ],
      },
      { columns: ['n'], rows: [[2]] },
    ]);
  });

  test.each([
    "insert into t (name) values ('Eve')",
    "with e (n) as (select 'Eve') insert into t (name) select n from e",
    "select 1; /* select */ update t set name = 'Eve'",
    "insert into t (name) values ('Eve') returning id",
    'drop table t',
    'pragma user_version = 7',
    'pragma query_only = off',
    "begin; insert into t (name) values ('Eve'); commit",
    "commit; insert into t (name) values ('Eve')",
    "attach 'other' as other",
    'vacuum',
  ])('refuses %s', async (sql) => {
    expect((await run(sql)).error).toContain('this dashboard is read-only');
    const { statements } = await run('select count(*), max(name) from t');
    expect(statements[0].rows).toEqual([[2, 'Ada']]);
  });

  test('changes no roles', async () => {
    for (const [name, question] of [
      ['transfer', { id: '1' }],
      ['assign', { id: '1', role: 'spare' }],
    ] as const) {
      expect(await ask(name, question)).toMatchObject({ status: 403, json: { code: 'READ_ONLY' } });
    }
  });
});

describe('values', () => {
  test('keep their exact form, even if JSON would change them', async () => {
    const sql = `select 9007199254740993, 2.0, 0.5, 9e999, null, x'00ff', ''`;
    expect((await run(sql)).statements[0].rows[0]).toEqual([
      { kind: 'integer', text: '9007199254740993' },
      { kind: 'real', text: '2.0' },
      0.5,
      { kind: 'real', text: 'Infinity' },
      null,
      { kind: 'blob', text: '00ff' },
      '',
    ]);
  });

  longTest('of 50 MB are shortened, and show their length', async () => {
    const { statements } = await run('select hex(zeroblob(25000000)); select zeroblob(50000000)');
    const [[text], [blob]] = statements.map(({ rows }: { rows: unknown[][] }) => rows[0]);
    expect(text).toMatchObject({ kind: 'text', length: 50_000_000 });
    expect(text.text.length).toBeLessThan(100_000);
    expect(blob).toMatchObject({ kind: 'blob', length: 50_000_000 });
  });

  test('never exceed the limit of an answer', async () => {
    const { statements } = await run(
      `${ENDLESS} replace(hex(zeroblob(8000)), '0', 'x') from c limit 900`,
    );
    expect(statements[0].cut).toContain('fit into the size limit');
    expect(JSON.stringify(statements).length).toBeLessThan(5_000_000);
  });
});

test('endless rows are cut', async () => {
  const { statements } = await run(`${ENDLESS} n from c`);
  expect(statements[0].rows).toHaveLength(1_000);
  expect(statements[0].columns).toEqual(['n']);
  expect(statements[0].cut).toContain('LIMIT');
});

test('a failing statement shows the reason, after the results of earlier ones', async () => {
  const { statements, error } = await run('select 1; select * from nowhere; select 2');
  expect(statements).toHaveLength(1);
  expect(error).toContain('no such table: nowhere');
  expect((await run('  -- nothing')).statements).toEqual([]);
});

longTest('a thousand tables are listed, with columns, rows and sizes', async () => {
  const names = Array.from({ length: 1_000 }, (_, i) => `many "${i}" <i>`);
  const sql = names.map((name) => `create table "${name.replaceAll('"', '""')}" (a, b int);`);
  await reading.post('/many/v3/pipeline', {
    requests: [{ type: 'sequence', sql: `begin; ${sql.join('')} commit` }, { type: 'close' }],
  });
  await reading.post('/many/v3/pipeline', {
    requests: [
      {
        type: 'sequence',
        sql: `insert into "many ""7"" <i>" (a) values (1), (2); create table w (a text primary key) without rowid; insert into w values ('x'), ('y'), ('z')`,
      },
      { type: 'close' },
    ],
  });
  const { json } = await ask('tables', { database: 'many' });
  expect(json.tables).toHaveLength(1_001);
  expect(json.tables.find(({ name }: { name: string }) => name === names[7])).toEqual({
    name: names[7],
    kind: 'table',
    columns: [
      { name: 'a', type: '' },
      { name: 'b', type: 'INT' },
    ],
  });
  const { sizes } = (await ask('sizes', { database: 'many' })).json;
  expect(sizes).toHaveLength(1_001);
  const rows = new Map(sizes.map((size: { name: string; rows: number }) => [size.name, size.rows]));
  expect([rows.get(names[7]), rows.get(names[8]), rows.get('w')]).toEqual([2, 0, 3]);
});

test('a view of a missing table does not hide the columns of others', async () => {
  const sql = 'create table whole (a int); create view broken as select * from gone';
  await reading.post('/views/v3/pipeline', {
    requests: [{ type: 'sequence', sql }, { type: 'close' }],
  });
  const { json } = await ask('tables', { database: 'views' });
  expect(json.tables).toEqual([
    { name: 'broken', kind: 'view', columns: [] },
    { name: 'whole', kind: 'table', columns: [{ name: 'a', type: 'INT' }] },
  ]);
});

/** Returns inserts of rising numbers into table `o`, among transactions, savepoints and statements that fail. */
function randomScript(random: SeededRandom): string {
  const pick = (texts: readonly string[]): string => texts[randomBelow(random, texts.length)];
  const texts: string[] = [];
  for (let n = 1; n <= 12; n++) {
    const name = pick(['a', 'A', 'b']);
    const isOpen = /^(begin|savepoint)/.test(texts.findLast((sql) => CONTROL.test(sql)) ?? '');
    const insert = `insert into o (a) values (${n})`;
    const failing = [
      `${insert}, (${n})`,
      `insert or rollback into o (a) values (${n}), (${n})`,
      `insert or fail into o (a) values (${n}), (${n})`,
      `insert into o values (${n}, -1)`,
    ];
    const control = isOpen
      ? ['commit', 'rollback', `savepoint ${name}`, `savepoint ${name}`]
      : ['begin', `savepoint ${name}`];
    if (isOpen && texts.includes(`savepoint ${name}`))
      control.push(`release ${name}`, `rollback to ${name}`, `rollback to ${name}`);
    const rare = [pick(failing), `${ENDLESS} n from c`];
    texts.push(randomBelow(random, 12) === 0 ? pick(rare) : pick([insert, pick(control)]));
  }
  return [...texts, pick(['commit', 'commit', 'release a', 'select 1'])].join(';\n');
}

describe('with writing enabled', () => {
  const key = { ...JSON_TYPE, authorization: 'Bearer key' };
  const post = async (question: object): Promise<Answer['json']> =>
    (await writing.post('/dashboard/api/sql', { database: 'app', ...question }, key)).json;
  const write = (sql: string): Promise<Answer['json']> => post({ sql, mayWrite: true });

  test('statements write, and an open transaction at the end is undone', async () => {
    const { statements } = await write('create table w (a); insert into w values (1), (2)');
    expect(statements[1]).toMatchObject({ changed: 2, columns: [] });
    expect((await write('begin; delete from w')).error).toContain('rolled back');
    expect((await write('select count(*) from w')).statements[0].rows).toEqual([[2]]);
    expect((await write('begin; delete from w where a = 1; commit')).error).toBeUndefined();
    expect((await write('select a from w')).statements[0].rows).toEqual([[2]]);
  });

  longTest('a write is reported as committed exactly if its row exists afterwards', async () => {
    await write('create table o (a unique, parent references o (a) deferrable initially deferred)');
    for (const seed of seedsOr(60)) {
      const sql = randomScript(new SeededRandom(seed));
      const { statements, failed }: SqlReport = await write(sql);
      const ended = [...statements, ...(failed === undefined ? [] : [failed])];
      const inserts = ended.filter((each) => each.sql.includes('insert'));
      // OR FAIL keeps a part of its changes, for which the node has no other word than 'unknown'.
      const kept = inserts.filter(
        (each) => each.outcome === (each.sql.includes('or fail') ? 'unknown' : 'committed'),
      );
      const [{ rows }] = (await write('select a from o order by a; delete from o')).statements;
      expect(
        kept.map((each) => [Number(/\d+/.exec(each.sql))]),
        sql,
      ).toEqual(rows);
    }
  });

  test('a run that is sent twice runs once, and can be asked for later', async () => {
    const sql = 'create table once (a); insert into once values (1); select * from once';
    await Promise.all([1, 2].map(() => post({ sql, id: 'twice', mayWrite: true })));
    const stop = async (id: string): Promise<Answer['json']> =>
      (await writing.post('/dashboard/api/stop-sql', { id }, key)).json;
    expect((await stop('twice')).report.statements).toMatchObject([
      { outcome: 'committed' },
      { outcome: 'committed', changed: 1 },
      { rows: [] },
    ]);
    expect(await stop('other')).toEqual({});
    expect((await write('select count(*) from once')).statements[0].rows).toEqual([[1]]);
  });

  test.each([
    ['begin', 'end it with COMMIT'],
    ['pragma foreign_keys = off', 'not kept from one run to the next'],
    ['select 1; create temp table gone (a)', 'not kept from one run to the next'],
    ['select last_insert_rowid()', 'not kept from one run to the next'],
  ])('%s is refused, since it depends on another run', async (sql, message) => {
    expect((await write(sql)).error).toContain(message);
  });

  test('a write with a placeholder is refused before anything runs', async () => {
    await write("create table bound (a); insert into bound values ('why?') -- really?");
    for (const placeholder of ['?', ':a', '$1']) {
      const sql = `insert into bound values (1); update bound set a = ${placeholder}`;
      expect((await write(sql)).error).toContain('has a placeholder');
      expect((await post({ sql, isPlan: true })).error).toBeUndefined();
    }
    expect((await write('select a from bound')).statements[0].rows).toEqual([['why?']]);
  });

  test('local data is never written', async () => {
    const question = { database: 'app', sql: 'create table local (a)', mayWrite: true };
    const { json } = await writing.post('/dashboard/api/local-sql', question, key);
    expect(json.error).toContain('local data can only be read');
  });

  test('a link and a query plan write nothing', async () => {
    await write('create table kept (a); insert into kept values (1)');
    expect((await post({ sql: 'delete from kept' })).error).toContain('press Run');
    const sql = 'select a from kept; delete from kept';
    const { statements } = await post({ sql, isPlan: true, mayWrite: true });
    expect(statements).toHaveLength(2);
    expect(statements[0].rows[0]).toContain('SCAN kept');
    expect((await write('select count(*) from kept')).statements[0].rows).toEqual([[1]]);
  });

  test('a token is needed, and a ticket brings it into a browser once', async () => {
    const question = { database: 'app', sql: 'select 1' };
    for (const headers of [JSON_TYPE, { ...key, authorization: 'Bearer old' }]) {
      expect(await writing.post('/dashboard/api/sql', question, headers)).toMatchObject({
        status: 401,
        json: { code: 'UNAUTHORIZED' },
      });
      expect(await writing.post('/dashboard/api/ticket', {}, headers)).toMatchObject({
        status: 401,
      });
    }
    const { json } = await writing.post('/dashboard/api/ticket', {}, key);
    const enter = (): Promise<Answer> => writing.post('/dashboard/api/enter', json, JSON_TYPE);
    expect(await enter()).toMatchObject({ status: 200, json: { token: 'key' } });
    expect(await enter()).toMatchObject({ status: 401 });
  });
});

test('pages of other sites, and pages under a foreign name, are refused', async () => {
  const path = '/dashboard/api/tables';
  const own = new URL(reading.url).host;
  expect(await raw('POST', path, { ...JSON_TYPE, host: own, origin: 'http://evil.test' })).toBe(
    403,
  );
  expect(await raw('POST', path, { ...JSON_TYPE, host: 'evil.test' })).toBe(403);
  const renamed = { host: 'evil.test', origin: 'http://evil.test' };
  expect(await raw('POST', path, { ...JSON_TYPE, ...renamed })).toBe(403);
  // Behind a proxy that replaces the header `Host`, the browser says whether the page is the dashboard's own.
  const proxied = (origin: string, site: string): Promise<number> =>
    raw('POST', '/dashboard/api/past', { ...JSON_TYPE, host: own, origin, 'sec-fetch-site': site });
  expect(await proxied('https://127.0.0.1:8443', 'same-origin')).toBe(200);
  expect(await proxied('https://127.0.0.1:8443', 'same-site')).toBe(403);
  expect(await proxied('https://evil.test', 'same-origin')).toBe(403);
  // Requests that a form of another site could send.
  expect(await raw('POST', path, { host: own, 'content-type': 'text/plain' })).toBe(415);
  expect(await raw('GET', path, { host: own })).toBe(404);
});

test.each([{}, { database: 7, sql: 'select 1' }, { database: 'app', sql: ['select 1'] }])(
  'an invalid question is refused: %j',
  async (question) => {
    expect(await ask('sql', question)).toMatchObject({
      status: 400,
      json: { code: 'BAD_REQUEST' },
    });
  },
);
