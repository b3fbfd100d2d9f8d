import { afterAll, beforeAll, expect, test } from 'vitest';
import { TestPort, TestSocket } from '../../test/support/http/port.ts';

/** All streams share one connection to the node, and there are more of them than it has places. */
const PLACES = 16;
const MANY = 50;
const SELECT = 'select count(*) from item';
const TRANSACTION = ['begin immediate', 'insert into item values (null)', 'commit'];

let port: TestPort;

beforeAll(async () => {
  port = await TestPort.open('127.0.0.1:9745', {}, {}, { requestsInFlightPerConnection: PLACES });
});

afterAll(() => port.close());

const execute = (sql: string): object => ({ type: 'execute', stmt: { sql } });

test('many transactions at once over HTTP wait for each other', async () => {
  await port.run('create table item (id integer primary key)');
  const transact = async (): Promise<void> => {
    let baton: string | undefined;
    for (const sql of TRANSACTION) {
      const requests = [execute(sql), ...(sql === 'commit' ? [{ type: 'close' }] : [])];
      const { json } = await port.post('/v3/pipeline', { baton, requests });
      expect(json.results?.[0] ?? json).toMatchObject({ type: 'ok' });
      baton = json.baton;
    }
  };
  await Promise.all(Array.from({ length: MANY }, transact));
  const [{ rows }] = await port.run(SELECT);
  expect(rows).toEqual([[{ type: 'integer', value: String(MANY) }]]);
});

test('the same holds for those of one WebSocket', async () => {
  const [{ rows: before }] = await port.run(SELECT);
  const socket = await TestSocket.open(port.url);
  socket.send({ type: 'hello' });
  const transact = async (id: number): Promise<void> => {
    await socket.ask({ type: 'open_stream', stream_id: id });
    for (const sql of TRANSACTION) {
      const answer = await socket.ask({ ...execute(sql), stream_id: id });
      expect(answer).toMatchObject({ type: 'execute' });
    }
    await socket.ask({ type: 'close_stream', stream_id: id });
  };
  await Promise.all(Array.from({ length: MANY }, (_, id) => transact(id)));
  socket.socket.close();
  const [{ rows }] = await port.run(SELECT);
  expect(Number(rows[0][0].value) - Number(before[0][0].value)).toBe(MANY);
});
