import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TestPort } from '../../test/support/http/port.ts';

let port: TestPort;

beforeAll(async () => {
  port = await TestPort.open('127.0.0.1:9749');
  await port.run('create table item (id integer primary key, name text unique)');
});

afterAll(() => port.close());

describe('version 1 over HTTP', () => {
  test('executes a statement at the database of the path', async () => {
    // A float has this type in Django's backend.
    const args = [
      { type: 'integer', value: '5' },
      { type: 'real', value: 1.5 },
    ];
    const body = { stmt: { sql: 'select ? as a, ?', args } };
    const { status, json } = await port.post('/v1/execute', body);
    expect([status, json.result.cols[0]]).toEqual([200, { name: 'a', decltype: null }]);
    expect(json.result.rows).toEqual([[args[0], { type: 'float', value: 1.5 }]]);
    const missing = await port.post('/other/v1/execute', { stmt: { sql: 'select * from item' } });
    expect(missing.status).toBe(400);
  });

  test('runs a batch in the form of the client for Python', async () => {
    const ok = (step: number): object => ({ type: 'ok', step });
    const steps = [
      { stmt: { sql: 'BEGIN DEFERRED' } },
      { stmt: { sql: "insert into item values (1, 'a')", want_rows: true }, condition: ok(0) },
      { stmt: { sql: 'COMMIT' }, condition: ok(1) },
      { stmt: { sql: 'ROLLBACK' }, condition: { type: 'not', cond: ok(2) } },
    ];
    const { status, json } = await port.post('/v1/batch', { batch: { steps } });
    expect([status, json.result.step_results[1].last_insert_rowid]).toEqual([200, '1']);
  });

  test('refuses wrong statements with 400, by which Django recognises what has failed', async () => {
    const sql = "insert into item (name) values ('b') returning name";
    expect(await port.post('/v1/execute', { stmt: { sql } })).toMatchObject({ status: 200 });
    expect(await port.post('/v1/execute', { stmt: { sql } })).toMatchObject({
      status: 400,
      json: { code: 'SQLITE_CONSTRAINT', message: 'UNIQUE constraint failed: item.name' },
    });
    expect(await port.post('/v1/execute', { stmt: 5 })).toMatchObject({ status: 400 });
  });
});

describe('POST / from before Hrana', () => {
  test('runs statements as one transaction, with plain JSON values', async () => {
    const q = 'select ? as a, ?, ?, ?, ?, ?';
    const params = [1, 1.5, 'x', null, { base64: 'AQI' }, true];
    const statements = [
      'create table t (x)',
      { q, params },
      { q: 'select :n n', params: { n: 7 } },
    ];
    const { status, json } = await port.post('/', { statements });
    expect(status).toBe(200);
    expect(json[1].results.columns[0]).toBe('a');
    expect(json[1].results.rows).toEqual([[1, 1.5, 'x', null, { base64: 'AQI' }, 1]]);
    expect(json[2].results).toEqual({ columns: ['n'], rows: [[7]] });
  });

  test.each([
    [['insert into item (id) values (50)', 'selec'], 'syntax error'],
    [['insert into item (id) values (50)', 'COMMIT'], 'remove BEGIN'],
    [['insert into item (id) values (50)', { q: 'select ?', params: [2 ** 60] }], 'exactly'],
  ])('%j has no effect, and the answer says why', async (statements, reason) => {
    const { status, json } = await port.post('/', { statements });
    expect([status, json.error]).toEqual([400, expect.stringContaining(reason)]);
    expect((await port.run('select * from item where id = 50'))[0].rows).toEqual([]);
  });
});
