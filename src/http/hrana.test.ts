import { afterAll, assert, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { TestPort, TestSocket } from '../../test/support/http/port.ts';

let port: TestPort;

beforeAll(async () => {
  port = await TestPort.open('127.0.0.1:9741', {}, { streamsPerConnection: 8 });
  await port.run('create table item (id integer primary key, name text unique, amount)');
});

afterAll(() => port.close());

const integer = (value: bigint | number): object => ({ type: 'integer', value: String(value) });
const float = (value: number): object => ({ type: 'float', value });
const text = (value: string): object => ({ type: 'text', value });

describe('values', () => {
  test('keep their exact types in both directions', async () => {
    const args = [
      integer(2n ** 63n - 1n),
      integer(-(2n ** 63n)),
      float(1),
      float(1e300),
      text('a\u0000"\u2028é😀'),
      { type: 'blob', base64: 'AQID/w' },
      { type: 'blob', base64: 'AQID/w==' },
      { type: 'null' },
    ];
    const marks = args.map(() => '?').join();
    const [result] = await port.run({ sql: `select ${marks}, typeof(?3), 9e999, -0.0`, args });
    const [row] = result.rows;
    expect(row.slice(0, 6)).toEqual(args.slice(0, 6));
    expect(row[6]).toEqual(args[5]);
    expect(row.slice(7, 10)).toEqual([
      { type: 'null' },
      text('real'),
      float(Number.POSITIVE_INFINITY),
    ]);
    expect(Object.is(row[10].value, -0)).toBe(true);
  });

  test.each([
    [{ type: 'integer', value: 5 }, 'digits'],
    [{ type: 'integer', value: '9223372036854775808' }, '64 bits'],
    [{ type: 'integer', value: '1e3' }, 'digits'],
    [{ type: 'float', value: null }, 'number'],
    [{ type: 'blob', base64: 'A' }, 'base64'],
    [{ type: 'blob', base64: 'A*==' }, 'base64'],
    [{ type: 'date', value: 1 }, 'type of a value'],
    [null, 'object'],
  ])('%j is refused, and nothing is stored', async (value, reason) => {
    const [error] = await port.run({ sql: 'insert into item (amount) values (?)', args: [value] });
    expect(error).toMatchObject({ code: 'PROTOCOL', message: expect.stringContaining(reason) });
    const [{ rows }] = await port.run('select count(*) from item');
    expect(rows).toEqual([[integer(0)]]);
  });
});

describe('parameters', () => {
  test('are found by position, by name with or without prefix, and a name has priority over a position', async () => {
    const stmt = {
      sql: 'select ?1, :a, @b, $c',
      args: [integer(1), integer(0)],
      named_args: [
        { name: 'a', value: integer(2) },
        { name: '@b', value: integer(3) },
        { name: 'c', value: integer(4) },
      ],
    };
    const [{ rows }] = await port.run(stmt);
    expect(rows).toEqual([[integer(1), integer(2), integer(3), integer(4)]]);
  });

  test.each([
    [{ sql: 'select ?, ?', args: [integer(1)] }, 'parameter 2 has no value'],
    [{ sql: 'select 1', args: [integer(1)] }, '1 values were given, but the statement has only 0'],
    [{ sql: 'select :a', named_args: [{ name: 'b', value: integer(1) }] }, 'no parameter b'],
  ])('%j is refused', async (stmt, reason) => {
    const [error] = await port.run(stmt);
    expect(error).toMatchObject({ code: 'PARAMETERS', message: expect.stringContaining(reason) });
  });
});

describe('a stream over HTTP', () => {
  const begin = { type: 'execute', stmt: { sql: 'begin' } };
  const insert = { type: 'execute', stmt: { sql: "insert into item (name) values ('x')" } };

  test('continues only with the baton of the last answer, at its own database', async () => {
    const first = await port.post('/v2/pipeline', { requests: [begin, insert] });
    const { baton } = first.json;
    const next = await port.post('/v2/pipeline', { baton, requests: [insert] });
    expect(next.json.results[0].error).toMatchObject({
      code: 'SQLITE_CONSTRAINT',
      message: 'UNIQUE constraint failed: item.name',
    });
    expect(next.json.baton).not.toBe(baton);
    for (const [path, wrong] of [
      ['/v2/pipeline', baton],
      ['/v2/pipeline', `${next.json.baton.slice(0, -1)}`],
      ['/other/v2/pipeline', next.json.baton],
    ]) {
      const refused = await port.post(path, { baton: wrong, requests: [insert] });
      expect(refused).toMatchObject({
        status: 400,
        json: { code: 'BATON', message: expect.stringContaining('--http-url') },
      });
    }
    const close = { type: 'close' };
    const last = await port.post('/v2/pipeline', { baton: next.json.baton, requests: [close] });
    expect(last.json.baton).toBe(null);
    expect((await port.run('select count(*) from item'))[0].rows).toEqual([[integer(0)]]);
  });

  test('is rolled back if nobody continues it', async () => {
    const { json } = await port.post('/v3/pipeline', { requests: [begin, insert] });
    port.clock.ring(10_000);
    const late = await port.post('/v3/pipeline', { baton: json.baton, requests: [insert] });
    expect(late).toMatchObject({ status: 400, json: { code: 'STREAM_EXPIRED' } });
    const [written] = await port.run("insert into item (name) values ('x') returning name");
    expect(written.rows).toEqual([[text('x')]]);
    await port.run('delete from item');
  });

  const run = (sql: string): object => ({ type: 'execute', stmt: { sql } });

  test.each([
    [['select 1']],
    [['pragma foreign_keys = on', "insert into item (name) values ('x')", 'delete from item']],
    [['begin', 'select 1', 'commit']],
  ])('continues after any time if it has nothing to lose: %s', async (statements) => {
    let { baton } = (await port.post('/v3/pipeline', { requests: statements.map(run) })).json;
    for (let i = 0; i < 3; i++) {
      port.clock.ring(10_000);
      const late = await port.post('/v3/pipeline', { baton, requests: [run('select 7 as n')] });
      expect(late.json.results[0].response.result.rows).toEqual([[integer(7)]]);
      expect(late.json.baton).not.toBe(baton);
      const twice = await port.post('/v3/pipeline', { baton, requests: [] });
      expect(twice.json.code).toBe('BATON');
      baton = late.json.baton;
    }
    port.clock.ring(10_000);
    const asks = [
      'select last_insert_rowid()',
      "insert into item (name) values ('y')",
      'select last_insert_rowid() > 0',
      'delete from item',
    ];
    const { results } = (await port.post('/v3/pipeline', { baton, requests: asks.map(run) })).json;
    expect(results[0].error.code).toBe('SESSION_STATE');
    expect(results[2].response.result.rows).toEqual([[integer(1)]]);
  });

  test.each([
    [run('pragma foreign_keys = off')],
    [run('create temp table kept (a)')],
    [run("attach '' as more")],
    [{ type: 'sequence', sql: 'select 1; create temp table kept (a); select 2' }],
    [{ type: 'store_sql', sql_id: 1, sql: 'select 1' }],
    [run('begin')],
    [run('savepoint a')],
  ])('ends together with what was made on it: %j', async (request) => {
    const { baton } = (await port.post('/v3/pipeline', { requests: [request] })).json;
    port.clock.ring(10_000);
    const late = await port.post('/v3/pipeline', { baton, requests: [run('select 1')] });
    expect(late).toMatchObject({ status: 400, json: { code: 'STREAM_EXPIRED' } });
  });

  test('counts against a limit, of which one address may use half', async () => {
    const batons: string[] = [];
    for (let i = 0; i < 4; i++) {
      batons.push((await port.post('/v3/pipeline', { requests: [] })).json.baton);
    }
    const refused = await port.post('/v3/pipeline', { requests: [] });
    expect(refused).toMatchObject({ status: 503, json: { code: 'TOO_MANY_STREAMS' } });
    for (const baton of batons) {
      await port.post('/v3/pipeline', { baton, requests: [{ type: 'close' }] });
    }
    expect((await port.run('select 1'))[0].rows).toHaveLength(1);
  });

  test('knows whether an error has ended its transaction', async () => {
    const { json } = await port.post('/v3/pipeline', {
      requests: [
        { type: 'execute', stmt: { sql: "insert into item (id, name) values (5, 'five')" } },
        begin,
        { type: 'execute', stmt: { sql: 'insert into item (id) values (5)' } },
        { type: 'get_autocommit' },
        { type: 'execute', stmt: { sql: 'insert or rollback into item (id) values (5)' } },
        { type: 'execute', stmt: { sql: 'insert into item (id) values (6)' } },
        { type: 'get_autocommit' },
        { type: 'execute', stmt: { sql: 'delete from item' } },
        { type: 'close' },
      ],
    });
    const [, , , going, , unaware, over, aware] = json.results;
    expect(going.response.is_autocommit).toBe(false);
    // A statement that a client sends before it knows of the rollback must not run outside the transaction.
    expect(unaware.error.code).toBe('TX_ABORTED');
    expect(over.response.is_autocommit).toBe(true);
    expect(aware.response.result.affected_row_count).toBe(1);
  });

  test('does not deny the changes of a script that has partly run', async () => {
    const errorOf = async (sql: string): Promise<string> => {
      const requests = [{ type: 'sequence', sql }, { type: 'close' }];
      return (await port.post('/v3/pipeline', { requests })).json.results[0].error.message;
    };
    const write = 'insert into item (amount) values (1)';
    await port.run(
      'create table owner (id integer primary key)',
      'create table pet (owner references owner on delete cascade)',
      'insert into owner values (1)',
      'insert into pet values (1)',
    );
    expect(await errorOf('select 1; drop table owner')).toMatch(/no changes were committed\)$/);
    expect(await errorOf(`${write}; drop table owner`)).toMatch(
      /may or may not have been committed/,
    );
    expect(await errorOf(`${write}; select * from missing`)).toBe('no such table: missing');
    await port.run('delete from item');
  });

  test('keeps the state of its SQLite connection, and loses it at its end', async () => {
    const results = await port.run(
      'create temp table mine (x)',
      'insert into mine values (7)',
      'select last_insert_rowid(), changes()',
    );
    expect(results[2].rows).toEqual([[integer(1), integer(1)]]);
    expect((await port.run('select * from mine'))[0].code).toBe('SQLITE_ERROR');
    const attached = await port.run("attach '' as x", 'create table x.y (a)', 'detach x');
    expect(attached.map(({ code }) => code)).toEqual([undefined, undefined, undefined]);
    const [, , told] = await port.run(
      "attach '' as x",
      'create table x.y (a)',
      'pragma x.table_info(y)',
    );
    expect(told.rows).toHaveLength(1);
  });
});

describe('a batch', () => {
  const ok = (step: number): object => ({ type: 'ok', step });
  const not = (cond: object): object => ({ type: 'not', cond });
  const steps = (...list: readonly [string, object?][]): object => ({
    steps: list.map(([sql, condition]) => ({ stmt: { sql }, condition })),
  });
  const runBatch = async (batch: object) => {
    const { json } = await port.post('/v3/pipeline', {
      requests: [{ type: 'batch', batch }, { type: 'close' }],
    });
    return json.results[0].response?.result ?? json.results[0].error;
  };
  /** As clients of libSQL send it. */
  const transaction = (mode: string, ...statements: readonly string[]): object => {
    const open = not({ type: 'is_autocommit' });
    const follow = (step: number): object => ({ type: 'and', conds: [ok(step), open] });
    return steps(
      [`BEGIN ${mode}`],
      ...statements.map((sql, i): [string, object] => [sql, follow(i)]),
      ['COMMIT', follow(statements.length)],
      ['ROLLBACK', not(ok(statements.length + 1))],
    );
  };

  test('runs steps by their conditions', async () => {
    const result = await runBatch(
      steps(
        ['select 1'],
        ['selec'],
        ['select 3', ok(1)],
        ['select 4', { type: 'error', step: 1 }],
        ['select 5', { type: 'or', conds: [ok(1), ok(3)] }],
        ['select 6', { type: 'and', conds: [ok(0), { type: 'is_autocommit' }] }],
        ['select 7', not(ok(2))],
      ),
    );
    const ran = result.step_results.map((each: unknown) => each !== null);
    expect(ran).toEqual([true, false, false, true, true, true, true]);
    const failed = result.step_errors.map((each: unknown) => each !== null);
    expect(failed).toEqual([false, true, false, false, false, false, false]);
  });

  test('has one connection', async () => {
    const result = await runBatch(
      steps(["insert into item values (70, 'x', 1)"], ['select last_insert_rowid()']),
    );
    expect(result.step_results[1].rows).toEqual([[integer(70)]]);
    await port.run('delete from item');
  });

  test('that is a transaction returns the results of all its statements', async () => {
    const result = await runBatch(
      transaction('IMMEDIATE', "insert into item values (1, 'a', 1.0)", 'select * from item'),
    );
    expect(result.step_errors).toEqual([null, null, null, null, null]);
    expect(result.step_results[1]).toMatchObject({ affected_row_count: 1, last_insert_rowid: '1' });
    expect(result.step_results[2]).toMatchObject({
      cols: [{ name: 'id', decltype: 'INTEGER' }, { name: 'name' }, { decltype: null }],
      rows: [[integer(1), text('a'), float(1)]],
    });
    expect(result.step_results[4]).toBe(null);
  });

  test('that is a transaction has no effect if a statement fails, and names that statement', async () => {
    const result = await runBatch(
      transaction('DEFERRED', 'delete from item', "insert into item values (1, 'a', 1)", 'selec'),
    );
    expect(result.step_results.map((each: unknown) => each !== null)).toEqual([
      true,
      true,
      true,
      false,
      false,
      true,
    ]);
    expect(result.step_errors[3].code).toBe('SQLITE_ERROR');
    expect((await port.run('select amount from item'))[0].rows).toEqual([[float(1)]]);
  });

  test('that only reads cannot write, while its stream can afterwards', async () => {
    const result = await runBatch(transaction('TRANSACTION READONLY', 'delete from item'));
    expect(result.step_errors[1].code).toBe('SQLITE_READONLY');
    const results = await port.run(
      'BEGIN TRANSACTION READONLY',
      'delete from item',
      'COMMIT',
      'delete from item',
    );
    expect(results[1].code).toBe('SQLITE_READONLY');
    expect(results[3].affected_row_count).toBe(1);
  });

  test.each([
    [steps(['select 1', ok(0)]), 'only to earlier steps'],
    [steps(['select 1'], ['select 2', { type: 'maybe' }]), 'type of a batch condition'],
    [{ steps: [{ stmt: {} }] }, 'exactly one of sql and sql_id'],
    [{ steps: 'select 1' }, 'must be an array'],
  ])('%j is refused', async (batch, reason) => {
    expect(await runBatch(batch)).toMatchObject({ message: expect.stringContaining(reason) });
  });

  test('refuses endlessly nested conditions', async () => {
    let condition: object = { type: 'is_autocommit' };
    for (let i = 0; i < 40; i++) condition = not(condition);
    const { message } = await runBatch(steps(['select 1', condition]));
    expect(message).toContain('levels');
  });
});

describe('describe', () => {
  const describing = async (...sql: readonly string[]) => {
    const { json } = await port.post('/v3/pipeline', {
      requests: [
        ...sql.slice(0, -1).map((each) => ({ type: 'execute', stmt: { sql: each } })),
        { type: 'describe', sql: sql.at(-1) },
        { type: 'close' },
      ],
    });
    return json.results.at(-2).response?.result ?? json.results.at(-2).error;
  };

  test.each([
    ['outside of a transaction', []],
    ['inside of one', ['begin']],
  ])('describes a statement, %s', async (_, before) => {
    expect(await describing(...before, 'select id, id, :x from item where id = ?5;')).toEqual({
      params: [{ name: ':x' }, { name: null }, { name: null }, { name: null }, { name: '?5' }],
      cols: [
        { name: 'id', decltype: 'INTEGER' },
        { name: 'id', decltype: 'INTEGER' },
        { name: ':x', decltype: null },
      ],
      is_explain: false,
      is_readonly: true,
    });
    expect(await describing(...before, 'delete from item')).toMatchObject({ is_readonly: false });
    expect((await describing(...before, 'selec')).code).toBe('SQLITE_ERROR');
  });

  test.each([
    'delete from item returning id',
    'select id, id as "id:1" from item',
    'explain delete from item',
    'pragma table_info(item)',
    'create table other (x)',
    '; commit',
  ])('describes "%s" alike inside and outside a transaction', async (sql) => {
    const outside = await describing(sql);
    expect(outside).toHaveProperty('cols');
    expect(await describing('begin', sql)).toEqual(outside);
  });

  test('sees the tables of its own transaction', async () => {
    const { cols } = await describing(
      'begin',
      'create table young (a text)',
      'select * from young',
    );
    expect(cols).toEqual([{ name: 'a', decltype: 'TEXT' }]);
  });
});

describe('a cursor', () => {
  const endless = 'with recursive n(x) as (select 1 union all select x + 1 from n) select x from n';

  test('ends its statement when the client disconnects', async () => {
    const response = await fetch(`${port.url}/v3/cursor`, {
      method: 'POST',
      body: JSON.stringify({ batch: { steps: [{ stmt: { sql: endless } }] } }),
    });
    const reader = response.body?.getReader();
    let seen = '';
    while (!seen.includes('"value":"100"')) {
      seen += new TextDecoder().decode((await reader?.read())?.value);
    }
    expect(seen.split('\n')[1]).toBe(
      '{"type":"step_begin","step":0,"cols":[{"name":"x","decltype":null}]}',
    );
    await reader?.cancel();
    // The stream's next request waits for the statement's end.
    await finish(port, JSON.parse(seen.split('\n')[0]).baton, 'select 1');
  });

  /** Starts a cursor, and reads no more than its first row. */
  async function begun(on: TestPort, baton: string | null, ...statements: string[]) {
    const batch = { steps: statements.map((sql) => ({ stmt: { sql } })) };
    const body = JSON.stringify({ baton, batch });
    const response = await fetch(`${on.url}/v3/cursor`, { method: 'POST', body });
    assert(response.body !== null);
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let seen = '';
    const readMore = async (): Promise<boolean> => {
      const { value = '', done } = await reader.read();
      seen += value;
      return !done;
    };
    while (!seen.includes('"row"') && (await readMore()));
    return {
      baton: JSON.parse(seen.split('\n', 1)[0]).baton,
      disconnect: () => reader.cancel(),
      async entries() {
        while (await readMore());
        return seen
          .trimEnd()
          .split('\n')
          .slice(1)
          .map((line) => JSON.parse(line));
      },
    };
  }

  async function finish(on: TestPort, baton: string, ...statements: string[]) {
    const requests = statements.map((sql) => ({ type: 'execute', stmt: { sql } }));
    const body = { baton, requests: [...requests, { type: 'close' }] };
    const { json } = await on.post('/v3/pipeline', body);
    expect(json.results.filter(({ type }: { type: string }) => type !== 'ok')).toEqual([]);
  }

  /** More than the sockets on its way can hold. */
  const large = `select x, zeroblob(20000) from (${endless} limit 700)`;

  test('keeps its transaction if the client takes one row and disconnects', async () => {
    await port.run('create table taken (x)');
    const cursor = await begun(port, null, 'begin', 'insert into taken values (1)', large);
    await cursor.disconnect();
    await finish(port, cursor.baton, 'insert into taken values (2)', 'commit');
    expect((await port.run('select sum(x) from taken'))[0].rows).toEqual([[integer(3)]]);
  });

  test('finishes its writes if the client takes one row and disconnects', async () => {
    await port.run('create table returned (x, filler)');
    const insert = `insert into returned ${large} returning *`;
    const cursor = await begun(port, null, insert, 'delete from returned where x > 600');
    await cursor.disconnect();
    await finish(port, cursor.baton);
    expect((await port.run('select count(*) from returned'))[0].rows).toEqual([[integer(600)]]);
  });

  test('still sends all rows if the client writes before it has read them', async () => {
    const cursor = await begun(port, null, large);
    await finish(port, cursor.baton, 'create table between_rows (x)');
    const entries = await cursor.entries();
    const numbers = entries.filter(({ type }) => type === 'row').map(({ row }) => row[0]);
    expect(numbers).toEqual(Array.from({ length: 700 }, (_, i) => integer(i + 1)));
    expect(entries.at(-1).type).toBe('step_end');
  });

  test('ends with an error if its unread rows do not fit into memory, and its stream goes on', async () => {
    const small = await TestPort.open('127.0.0.1:0', {}, { clientMessageBytes: 1_000_000 });
    onTestFinished(() => small.close());
    const cursor = await begun(small, null, 'begin', `select zeroblob(20000) from (${endless})`);
    await finish(small, cursor.baton, 'commit');
    expect((await cursor.entries()).at(-1).error.code).toBe('RESULT_TOO_LARGE');
  });

  test('over a WebSocket returns as many entries as requested, and frees its stream', async () => {
    const socket = await TestSocket.open(port.url);
    socket.send({ type: 'hello', jwt: null });
    await socket.ask({ type: 'open_stream', stream_id: 1 });
    const batch = { steps: [{ stmt: { sql: endless } }] };
    await socket.ask({ type: 'open_cursor', stream_id: 1, cursor_id: 5, batch });
    const fetched = await socket.ask({ type: 'fetch_cursor', cursor_id: 5, max_count: 3 });
    expect(fetched.entries.map(({ type }: { type: string }) => type)).toEqual([
      'step_begin',
      'row',
      'row',
    ]);
    const waits = socket.ask({ type: 'execute', stream_id: 1, stmt: { sql: 'select 1' } });
    await socket.ask({ type: 'close_cursor', cursor_id: 5 });
    expect((await waits).result.rows).toHaveLength(1);
    socket.socket.close();
  });
});

describe('a WebSocket', () => {
  test('runs requests of a stream in order, with the texts that were stored at that time', async () => {
    const socket = await TestSocket.open(port.url, 'hrana2');
    socket.send({ type: 'hello', jwt: null });
    const answers = await Promise.all([
      socket.ask({ type: 'open_stream', stream_id: 1 }),
      socket.ask({ type: 'store_sql', sql_id: 3, sql: 'select 3' }),
      socket.ask({ type: 'execute', stream_id: 1, stmt: { sql: 'begin' } }),
      socket.ask({ type: 'execute', stream_id: 1, stmt: { sql_id: 3 } }),
      socket.ask({ type: 'close_sql', sql_id: 3 }),
      socket.ask({ type: 'get_autocommit', stream_id: 1 }),
      socket.ask({ type: 'close_stream', stream_id: 1 }),
      socket.ask({ type: 'execute', stream_id: 1, stmt: { sql: 'select 1' } }),
    ]);
    expect(answers[3].result.rows).toEqual([[integer(3)]]);
    expect(answers[5].is_autocommit).toBe(false);
    expect(answers[7].code).toBe('STREAM_NOT_FOUND');
    socket.socket.close();
  });

  test.each([
    ['no JSON', 1002],
    ['{"type":"request","request_id":1,"request":{"type":"open_stream","stream_id":1}}', 1002],
    ['[]', 1002],
    [Buffer.from('{}'), 1003],
  ])('with %s is closed', async (message, code) => {
    const socket = await TestSocket.open(port.url);
    socket.socket.send(message);
    expect(await socket.closed()).toBe(code);
  });

  test('that stays silent is closed', async () => {
    const socket = await TestSocket.open(port.url);
    port.clock.ring(5_000);
    expect(await socket.closed()).toBe(1006);
  });

  test('rolls back open transactions when it ends', async () => {
    const socket = await TestSocket.open(port.url);
    socket.send({ type: 'hello' });
    await socket.ask({ type: 'open_stream', stream_id: 1 });
    await socket.ask({ type: 'execute', stream_id: 1, stmt: { sql: 'begin immediate' } });
    socket.socket.terminate();
    expect((await port.run("insert into item values (9, 'nine', 9)"))[0].affected_row_count).toBe(
      1,
    );
  });
});
