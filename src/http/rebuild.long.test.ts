import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { TestPort, TestSocket } from '../../test/support/http/port.ts';

/** How tools rebuild a table. In libSQL the first statement changes nothing. */
const REBUILD = [
  'PRAGMA foreign_keys = OFF',
  'CREATE TABLE parent_new (id INTEGER PRIMARY KEY, name TEXT NOT NULL)',
  'INSERT INTO parent_new SELECT * FROM parent',
  'DROP TABLE parent',
  'ALTER TABLE parent_new RENAME TO parent',
];
const ON = 'PRAGMA foreign_keys = ON';
const CLOSE = { type: 'close' };

let port: TestPort;
let socket: TestSocket;
let lastStream = 0;

beforeAll(async () => {
  port = await TestPort.open('127.0.0.1:9747');
  socket = await TestSocket.open(port.url);
  socket.send({ type: 'hello' });
});

afterAll(async () => {
  socket.socket.close();
  await port.close();
});

beforeEach(async () => {
  await port.run(
    'DROP TABLE IF EXISTS child',
    'DROP TABLE IF EXISTS parent',
    'DROP TABLE IF EXISTS parent_new',
    'CREATE TABLE parent (id INTEGER PRIMARY KEY, name TEXT)',
    'CREATE TABLE child (id INTEGER PRIMARY KEY, parent REFERENCES parent ON DELETE CASCADE)',
    "INSERT INTO parent VALUES (1, 'a')",
    'INSERT INTO child VALUES (1, 1), (2, 1)',
  );
});

interface Failure {
  readonly code: string;
  readonly message: string;
}

const execute = (sql: string): object => ({ type: 'execute', stmt: { sql } });
const batch = (...texts: readonly string[]): object => ({
  type: 'batch',
  batch: { steps: texts.map((sql) => ({ stmt: { sql } })) },
});
/** A request as `batch()` of libSQL's clients sends it. */
const transaction = (...texts: readonly string[]): object => ({
  type: 'batch',
  batch: {
    steps: ['BEGIN', ...texts, 'COMMIT'].map((sql, i) => ({
      stmt: { sql },
      condition: i === 0 ? undefined : { type: 'ok', step: i - 1 },
    })),
  },
});
const sequence = (sql: string): object => ({ type: 'sequence', sql });

const errorOf = (result: {
  error?: Failure;
  response?: { result?: { step_errors?: (Failure | null)[] } };
}): Failure | undefined =>
  result.error ?? result.response?.result?.step_errors?.find((each) => each !== null) ?? undefined;

/** Sends requests and gives the first error. */
async function send(path: string, ...requests: readonly object[]): Promise<Failure | undefined> {
  const { json } = await port.post(path, { requests });
  return json.results.map(errorOf).find((error?: Failure) => error !== undefined);
}

async function onSocket(...requests: readonly object[]): Promise<Failure | undefined> {
  const id = ++lastStream;
  await socket.ask({ type: 'open_stream', stream_id: id });
  const answers = [...requests, { type: 'close_stream' }].map((each) =>
    socket.ask({ ...each, stream_id: id }),
  );
  const failed = (await Promise.all(answers)).find(({ message }) => message !== undefined);
  return failed;
}

/** One statement as a call of its own, on a stream that ends with it. */
const LONE: Readonly<Record<string, (sql: string) => Promise<Failure | undefined>>> = {
  'execute, version 2': (sql) => send('/v2/pipeline', execute(sql), CLOSE),
  'execute, version 3': (sql) => send('/v3/pipeline', execute(sql), CLOSE),
  'a batch': (sql) => send('/v3/pipeline', batch(sql), CLOSE),
  'a batch, as the client for Rust': (sql) =>
    send('/v3/pipeline', batch(sql), { type: 'get_autocommit' }, CLOSE),
  'the end of a longer batch': (sql) => send('/v3/pipeline', batch('SELECT 1', sql), CLOSE),
  'a sequence': (sql) => send('/v3/pipeline', sequence(`${sql};`), CLOSE),
  'the end of a longer sequence': (sql) =>
    send('/v3/pipeline', sequence(`SELECT 1; ${sql}`), CLOSE),
  'the last of several requests': (sql) =>
    send('/v3/pipeline', execute('CREATE TABLE IF NOT EXISTS other (x)'), execute(sql), CLOSE),
  'a WebSocket': (sql) => onSocket(execute(sql)),
  'a sequence on a WebSocket': (sql) => onSocket(sequence(sql)),
};

/** Like `LONE`, but nothing shows beforehand that the stream will end. */
const UNKNOWN_END: typeof LONE = {
  'a baton': async (sql) => {
    const { json } = await port.post('/v2/pipeline', { requests: [execute(sql)] });
    await port.post('/v2/pipeline', { baton: json.baton, requests: [CLOSE] });
    return errorOf(json.results[0]);
  },
  'a cursor': async (sql) => {
    const body = JSON.stringify({ batch: { steps: [{ stmt: { sql } }] } });
    const response = await fetch(`${port.url}/v3/cursor`, { method: 'POST', body });
    const [{ baton }, ...entries] = (await response.text())
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    await port.post('/v3/pipeline', { baton, requests: [CLOSE] });
    return entries.find(({ error }) => error !== undefined)?.error;
  },
  'a transaction': (sql) => send('/v3/pipeline', transaction(sql), CLOSE),
  'a WebSocket that waits': async (sql) => {
    const id = ++lastStream;
    await socket.ask({ type: 'open_stream', stream_id: id });
    const answer = await socket.ask({ ...execute(sql), stream_id: id });
    await socket.ask({ type: 'close_stream', stream_id: id });
    return answer.message === undefined ? undefined : answer;
  },
};

/** Runs statements until one fails. */
async function until(
  run: (sql: string) => Promise<Failure | undefined>,
  texts: readonly string[],
): Promise<Failure | undefined> {
  for (const sql of texts) {
    const failure = await run(sql);
    if (failure !== undefined) return failure;
  }
  return undefined;
}

const childrenLeft = async (): Promise<number> =>
  Number((await port.run('SELECT count(*) FROM child'))[0].rows[0][0].value);

describe('a single call', () => {
  test.each(Object.entries(LONE))(
    'that switches foreign keys off is refused: %s',
    async (_, run) => {
      expect(await until(run, REBUILD)).toMatchObject({ code: 'SESSION_STATE' });
      expect(await run(ON)).toBe(undefined);
      expect(await run('CREATE TEMP TABLE mine (x)')).toMatchObject({ code: 'SESSION_STATE' });
      expect(await childrenLeft()).toBe(2);
    },
  );

  test.each(Object.entries({ ...LONE, ...UNKNOWN_END }))(
    'does not drop a table to which rows of other tables refer: %s',
    async (_, run) => {
      const failure = await until(run, REBUILD.slice(1));
      expect(failure).toMatchObject({
        code: 'DROP_CASCADES',
        message: expect.stringContaining('child'),
      });
      expect(await childrenLeft()).toBe(2);
      expect(await run('DELETE FROM child')).toBe(undefined);
      expect(await run('DROP TABLE parent')).toBe(undefined);
    },
  );
});

describe('a rebuilt table keeps the rows that refer to it,', () => {
  const ALL = [...REBUILD, ON];
  const [OFF, ...REST] = REBUILD;
  const WAYS: Readonly<Record<string, () => Promise<Failure | undefined>>> = {
    'in a pipeline': () => send('/v2/pipeline', ...ALL.map(execute), CLOSE),
    'in a batch': () => send('/v3/pipeline', batch(...ALL), CLOSE),
    'as migrate() of the client for JavaScript': () =>
      send('/v3/pipeline', batch(OFF, 'BEGIN', ...REST, 'COMMIT', ON), CLOSE),
    'in a sequence': () => send('/v3/pipeline', sequence(ALL.join(';\n')), CLOSE),
    'in a sequence with a transaction': () =>
      send('/v3/pipeline', sequence([OFF, 'BEGIN', ...REST, 'COMMIT'].join(';\n')), CLOSE),
    'on a WebSocket': () => onSocket(...ALL.map(execute)),
    'with batons': () => {
      let baton: string | undefined;
      return until(async (sql) => {
        const { json } = await port.post('/v3/pipeline', { baton, requests: [execute(sql)] });
        baton = json.baton;
        return errorOf(json.results[0]);
      }, ALL);
    },
  };
  test.each(Object.entries(WAYS))('%s', async (_, rebuild) => {
    expect(await rebuild()).toBe(undefined);
    expect(await childrenLeft()).toBe(2);
    const [orphans] = await port.run('PRAGMA foreign_key_check');
    expect(orphans.rows).toEqual([]);
  });
});
