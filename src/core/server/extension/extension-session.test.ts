import { describe, expect, test } from 'vitest';
import {
  encodeRequest,
  packed,
  type SentRequest,
  type SentRun,
} from '../../../../test/support/batches.ts';
import { HELLO_WORD, SessionHarness, settle } from '../../../../test/support/session-harness.ts';
import { LIMITS, logIndex, QuorateError } from '../../../common/base/index.ts';
import { sha256 } from '../../../common/platform/index.ts';
import {
  ExtensionRowsWriter,
  encodeClientRequest,
  HELLO,
  RELEASE,
} from '../../../common/wire/index.ts';

function run(request: number, part: Partial<SentRun> = {}): SentRequest {
  return {
    type: 'run',
    request,
    stream: 0,
    deadlineMs: 0,
    consistency: 'linearizable',
    kind: 'statement',
    mode: 'write',
    minimumIndex: logIndex(0),
    maxStalenessMs: undefined,
    maxStalenessEntries: undefined,
    declaration: '',
    inTransaction: false,
    database: 'db',
    statements: [{ sql: 'SELECT 1', parameters: { kind: 'positional', values: [] } }],
    ...part,
  };
}

const openStream = (request: number, stream: number): SentRequest => ({
  type: 'open-stream',
  request,
  stream,
  readOnly: false,
  idleMs: 0,
  totalMs: 7_000,
  database: 'streamed',
});

function batch(more: boolean): Uint8Array {
  const writer = new ExtensionRowsWriter();
  writer.beginFirst(['x']);
  writer.beginRow();
  writer.integer(1n);
  return writer.end(more);
}

describe('Hello', () => {
  test('reports the node, its limits and the leader', () => {
    const at = SessionHarness.open({ requestsInFlightPerConnection: 9 }, '');
    at.ask(HELLO);
    expect(at.answers()).toEqual([
      {
        type: 'hello',
        version: 1,
        nodeId: 1n,
        address: '127.0.0.1:9711',
        requestsInFlight: 9,
        batchesAhead: 2,
        messageBytes: LIMITS.clientMessageBytes,
        // A client of 0.9.0 reads bits 11 and 12.
        features: 0b11_1101_1111_1110,
        idleMs: LIMITS.transactionIdleMs,
        release: RELEASE,
      },
      { type: 'leader', term: 1, id: 1n, address: '127.0.0.1:9711' },
    ]);
  });

  test.each([RELEASE - 1, RELEASE, RELEASE + 1])(
    'accepts the release %i, and tells its own',
    (release) => {
      const at = SessionHarness.open({}, '');
      at.ask({ type: 'hello', version: 1, release });
      expect(at.answers()).toMatchObject([{ type: 'hello', release: RELEASE }, { type: 'leader' }]);
      expect(at.ended).toBeUndefined();
    },
  );

  test('refuses a later release, after telling its own', () => {
    const release = RELEASE + 2;
    const at = SessionHarness.open({}, '');
    at.ask({ type: 'hello', version: 1, release });
    expect(at.answers()).toMatchObject([
      { type: 'hello', release: RELEASE },
      {
        type: 'failure',
        code: 'RELEASE_UNSUPPORTED',
        message: expect.stringContaining(`0.${release}.0`),
      },
    ]);
    expect(at.ended).toBeDefined();
  });

  test('refuses a peer that tells no release, in place of the answer', () => {
    const at = SessionHarness.open({}, '');
    at.ask({ ...HELLO, release: undefined });
    expect(at.answers()).toMatchObject([
      { code: 'RELEASE_UNSUPPORTED', message: expect.stringContaining('0.8.0 or older') },
    ]);
    expect(at.ended).toBeDefined();
  });

  test('is followed by news of concurrent transactions', async () => {
    const at = SessionHarness.open({}, '');
    at.ask(HELLO);
    at.take();
    at.ask({ type: 'activity', request: 1 });
    await settle();
    const json = '{"entries":[],"conflicts":[],"migrations":[]}';
    expect(at.answers()).toEqual([{ type: 'activity', request: 1, json }]);
    at.ask(run(2));
    at.node.calls[0].sink.locked?.('last-retry');
    expect(at.answers()).toEqual([{ type: 'locked', request: 2, reason: 5 }]);
  });

  test('no request of the extension works before it', () => {
    const at = SessionHarness.open({}, '');
    at.ask(run(1));
    expect(at.plain()).toMatchObject([{ type: 'failure', code: 1005 }]);
    expect(at.ended).toBeDefined();
    expect(at.node.calls.length).toBe(0);
  });

  test('another version is refused', () => {
    const at = SessionHarness.open({}, '');
    at.ask({ type: 'hello', version: 2 });
    expect(at.plain()).toMatchObject([{ type: 'failure', code: 1005 }]);
    expect(at.ended).toBeDefined();
  });

  test('a change of leader is reported once', () => {
    const at = SessionHarness.extension();
    const leader = { id: 2n, address: 'b:2' };
    at.node.leader = leader;
    at.node.emit({ kind: 'leader', leader });
    at.node.emit({ kind: 'leader', leader });
    at.node.leader = undefined;
    at.node.emit({ kind: 'leader', leader: undefined });
    expect(at.answers()).toEqual([
      { type: 'leader', term: 1, id: 2n, address: 'b:2' },
      { type: 'leader', term: 1, id: 0n, address: '' },
    ]);
    at.session.close();
    expect(at.node.listeners).toBe(0);
  });

  test('plain requests work at the same time', () => {
    const at = SessionHarness.extension();
    at.send({ type: 'leader' });
    expect(at.plain()).toEqual([{ type: 'server', id: 1n, address: '127.0.0.1:9711' }]);
  });
});

test('Who tells each side who the other one is', () => {
  const at = SessionHarness.extension();
  const question = { id: 2n, address: 'b:2', start: { birth: 1n, starts: 2, mark: 3n } };
  at.ask({ type: 'who', request: 4, ...question });
  expect(at.node.askedBy).toMatchObject([question]);
  expect(at.answers()).toMatchObject([
    {
      type: 'who',
      request: 4,
      id: 1n,
      address: '127.0.0.1:9711',
      start: { birth: 5n, starts: 6, mark: 7n },
      configuration: { members: at.node.members },
      remembered: undefined,
    },
  ]);
});

describe('Run', () => {
  test('everything of the request reaches the node', () => {
    const at = SessionHarness.extension();
    const statements = [
      { sql: 'INSERT', parameters: { kind: 'named', values: [['a', 1n]] } },
      { sql: 'SELECT', parameters: { kind: 'positional', values: ['x', null] } },
    ] as const;
    at.ask(
      run(5, {
        kind: 'batch',
        mode: 'deferred',
        consistency: 'session',
        deadlineMs: 250,
        minimumIndex: logIndex(88),
        statements,
      }),
    );
    expect(at.node.last.session).toBeUndefined();
    expect(at.node.last.request).toEqual({
      type: 'run',
      request: 5,
      stream: 0,
      database: 'db',
      work: { action: 'batch', statements: packed(statements), mode: 'deferred' },
      format: 'extension',
      consistency: 'session',
      minimumIndex: 88,
      maxStalenessMs: undefined,
      maxStalenessEntries: undefined,
      declaration: '',
      inTransaction: false,
      timeoutMs: 250,
    });
    at.ask(run(6, { consistency: 'local', maxStalenessMs: 40, maxStalenessEntries: 3 }));
    expect(at.node.last.request).toMatchObject({
      work: { action: 'statement', rows: 'send' },
      consistency: 'local',
      maxStalenessMs: 40,
      maxStalenessEntries: 3,
    });
  });

  test('a script takes no named parameters', () => {
    const at = SessionHarness.extension();
    const sql = 'INSERT; INSERT';
    at.ask(
      run(1, {
        kind: 'script',
        statements: [{ sql, parameters: { kind: 'named', values: [['a', 1n]] } }],
      }),
    );
    at.ask(
      run(2, {
        kind: 'script',
        statements: [{ sql, parameters: { kind: 'positional', values: [1n] } }],
      }),
    );
    expect(at.answers()).toMatchObject([{ type: 'failure', request: 1, code: 'BAD_PARAMETERS' }]);
    expect(at.node.last.request.work).toEqual({
      action: 'script',
      sql,
      parameters: { kind: 'positional', values: [1n] },
      rows: 'drop',
    });
  });

  test('many run at the same time and are answered in any order', () => {
    const at = SessionHarness.extension();
    for (let i = 1; i <= 20; i++) at.ask(run(i));
    expect(at.node.calls.length).toBe(20);
    at.node.calls[19].done(
      [{ rowsAffected: 2, lastInsertRowid: -5n, columns: ['x'], columnTypes: [''] }],
      true,
    );
    at.node.calls[0].done();
    expect(at.answers()).toEqual([
      {
        type: 'end',
        request: 20,
        index: 7,
        nodeId: 1n,
        inTransaction: true,
        results: [{ rowsAffected: 2, lastInsertRowid: -5n, columns: ['x'], columnTypes: [''] }],
      },
      expect.objectContaining({ type: 'end', request: 1, inTransaction: false }),
    ]);
  });

  test('batches carry the number of their statement; Credit reaches the node', () => {
    const at = SessionHarness.extension();
    at.ask(run(3, { kind: 'batch' }));
    const call = at.node.last;
    for (const more of [true, false, false]) call.rows(batch(more));
    at.ask({ type: 'credit', request: 3, batches: 2 });
    at.ask({ type: 'credit', request: 99, batches: 2 });
    expect(call.credits).toBe(2);
    expect(
      at.answers().map((answer) => (answer.type === 'rows' ? answer.statementIndex : -1)),
    ).toEqual([0, 0, 1]);
  });

  test('a long batch arrives complete', () => {
    const at = SessionHarness.extension();
    at.ask(run(3));
    const long = new Uint8Array(1_000_000).map((_, i) => i);
    at.node.last.rows(long);
    const [rows, ...more] = at.answers();
    expect(more).toEqual([]);
    if (rows?.type !== 'rows') throw new Error('no rows');
    expect(rows).toMatchObject({ request: 3, statementIndex: 0 });
    // Comparing a million elements one by one takes half a minute.
    expect(Buffer.compare(rows.batch, long)).toBe(0);
  });

  test('a client that grants unlimited credit but reads nothing gets no more than the connection holds', () => {
    const at = SessionHarness.extension();
    at.ask(run(3));
    const call = at.node.last;
    at.ask({ type: 'credit', request: 3, batches: 1_000_000 });
    expect(call.credits).toBe(4);
    at.buffered = 10_000_000;
    for (let i = 0; i < 6; i++) call.rows(batch(true));
    expect(call.credits).toBe(4);
    at.drain();
    expect(call.credits).toBe(8);
    call.rows(batch(true));
    expect(call.credits).toBe(9);
  });

  test('too much unread output withdraws the queries that have sent no rows, and nothing else', () => {
    const at = SessionHarness.extension({ statementMemoryBytes: 1_000_000 });
    for (const request of [run(1), run(2), run(3, { kind: 'batch' })]) at.ask(request);
    const [started, unstarted] = at.node.calls;
    started.rows(batch(true));
    expect(unstarted.interrupts).toBe(0);
    at.buffered = 1_000_001;
    started.rows(batch(true));
    expect(at.node.calls.map(({ interrupts }) => interrupts)).toEqual([0, 1, 0]);
    unstarted.fail({ code: 'SQLITE_INTERRUPT', message: 'interrupted' });
    expect(at.answers().at(-1)).toMatchObject({ code: 'TOO_MANY_REQUESTS', retryable: true });
  });

  test('a failure is sent with all its details', () => {
    const at = SessionHarness.extension();
    at.ask(run(3));
    at.node.last.fail(
      {
        code: 'SQLITE_CONSTRAINT',
        message: 'UNIQUE',
        rawCode: 2067,
        extendedCode: 'SQLITE_CONSTRAINT_UNIQUE',
        offset: 4,
        statementIndex: 1,
        retryable: true,
        outcome: 'rolled-back',
        leader: 'b:2',
      },
      [{ rowsAffected: 1 }],
    );
    expect(at.answers()).toEqual([
      {
        type: 'failure',
        request: 3,
        code: 'SQLITE_CONSTRAINT',
        message: 'UNIQUE',
        rawCode: 2067,
        extendedCode: 'SQLITE_CONSTRAINT_UNIQUE',
        offset: 4,
        statementIndex: 1,
        retryable: true,
        outcome: 'rolled-back',
        leader: 'b:2',
        inTransaction: false,
        results: [{ rowsAffected: 1, lastInsertRowid: 0n, columns: [], columnTypes: [] }],
      },
    ]);
  });

  test('above the limit a request is refused, and nothing of it has happened', () => {
    const at = SessionHarness.extension({ requestsInFlightPerConnection: 2 });
    for (const id of [1, 2, 3]) at.ask(run(id));
    expect(at.node.calls.length).toBe(2);
    expect(at.answers()).toMatchObject([
      { request: 3, code: 'TOO_MANY_REQUESTS', retryable: true, outcome: 'rolled-back' },
    ]);
    at.node.calls[0].done();
    at.ask(run(3));
    expect(at.node.calls.length).toBe(3);
  });

  test('a limit of one request still admits a request of the transaction that holds the write lock', () => {
    const at = SessionHarness.extension({ requestsInFlightPerConnection: 1 });
    for (const id of [1, 2, 3]) at.ask(run(id));
    expect(at.node.calls.length).toBe(2);
    expect(at.answers()).toMatchObject([{ request: 3, code: 'TOO_MANY_REQUESTS' }]);
  });

  test('a database at the limit keeps out no request for another one', () => {
    const at = SessionHarness.extension({ requestsInFlightPerConnection: 2 });
    for (const id of [1, 2]) at.ask(run(id));
    for (const id of [3, 4]) at.ask(run(id, { database: 'other' }));
    expect(at.node.calls.length).toBe(3);
    expect(at.answers()).toMatchObject([{ request: 4, code: 'TOO_MANY_REQUESTS' }]);
  });

  test('an id already in use ends the connection', () => {
    const at = SessionHarness.extension();
    at.ask(run(1));
    at.ask(run(1));
    expect(at.plain()).toMatchObject([{ type: 'failure', code: 1005 }]);
    expect(at.ended).toBeDefined();
    expect(at.node.last.interrupts).toBe(1);
  });

  test('Cancel interrupts a request, which is still answered', () => {
    const at = SessionHarness.extension();
    at.ask(run(1));
    at.ask({ type: 'cancel', request: 1 });
    at.ask({ type: 'cancel', request: 1 });
    at.ask({ type: 'cancel', request: 42 });
    expect(at.node.last.interrupts).toBe(1);
    expect(at.answers()).toEqual([]);
    at.node.last.fail({ code: 'SQLITE_INTERRUPT' });
    expect(at.answers()).toMatchObject([{ request: 1, code: 'SQLITE_INTERRUPT' }]);
  });
});

describe('streams', () => {
  test('the credit for a waiting request reaches the node when the request begins', () => {
    const at = SessionHarness.extension();
    at.ask(openStream(1, 8));
    at.ask(run(2, { stream: 8 }));
    at.ask(run(3, { stream: 8 }));
    at.ask({ type: 'credit', request: 3, batches: 2 });
    at.node.calls[0].done();
    expect(at.node.calls.map(({ credits }) => credits)).toEqual([0, 2]);
  });

  test('requests go to the session of the stream, in order', () => {
    const at = SessionHarness.extension();
    at.ask(openStream(1, 8));
    at.ask(run(2, { stream: 8 }));
    at.ask(run(3, { stream: 8 }));
    at.ask(run(4));
    const [session] = at.node.sessions;
    expect(session.options).toMatchObject({ transactionIdleMs: 5_000, transactionTotalMs: 7_000 });
    expect(at.node.calls.map((call) => call.session === session)).toEqual([true, true, false]);
    expect(at.node.calls[0].request.database).toBe('streamed');
    at.node.calls[0].done();
    at.node.calls[1].done();
    expect(at.answers().map((answer) => ('request' in answer ? answer.request : 0))).toEqual([
      1, 2, 3,
    ]);
  });

  test('Close comes after all earlier requests and rolls back', () => {
    const at = SessionHarness.extension();
    at.ask(openStream(1, 8));
    at.ask(run(2, { stream: 8 }));
    at.ask({ type: 'close-stream', request: 3, stream: 8 });
    at.ask(run(4, { stream: 8 }));
    expect(at.node.sessions[0].closed).toBe(false);
    at.node.last.done();
    expect(at.node.sessions[0].closed).toBe(true);
    expect(at.answers()).toMatchObject([
      { type: 'end', request: 1 },
      { type: 'failure', request: 4, code: 'STREAM_NOT_FOUND', outcome: 'rolled-back' },
      { type: 'end', request: 2 },
      { type: 'end', request: 3 },
    ]);
    at.ask(run(5, { stream: 8 }));
    at.ask({ type: 'close-stream', request: 6, stream: 8 });
    expect(at.answers()).toMatchObject([
      { request: 5, code: 'STREAM_NOT_FOUND' },
      { type: 'end', request: 6 },
    ]);
  });

  test('the number of streams is limited, and open ones continue', () => {
    const at = SessionHarness.extension({ streamsPerConnection: 1 });
    at.ask(openStream(1, 8));
    at.ask(openStream(2, 9));
    expect(at.answers()).toMatchObject([{ type: 'end' }, { code: 'TOO_MANY_STREAMS' }]);
    at.ask(run(3, { stream: 8 }));
    at.ask(run(4));
    expect(at.node.calls).toHaveLength(2);
  });

  test('the end of the connection closes streams and ends running requests', () => {
    const at = SessionHarness.extension();
    at.ask(openStream(1, 8));
    at.ask(run(2, { stream: 8 }));
    at.ask(run(3));
    at.take();
    at.session.close();
    expect(at.node.sessions[0].closed).toBe(true);
    expect(at.node.calls.map(({ interrupts }) => interrupts)).toEqual([0, 1]);
    at.node.calls[1].rows(batch(false));
    at.node.calls[1].done();
    expect(at.take()).toEqual([]);
  });
});

describe('other requests', () => {
  test('Read index', async () => {
    const at = SessionHarness.extension();
    at.ask({ type: 'read-index', request: 1, deadlineMs: 0 });
    await settle();
    at.node.refusal = new QuorateError('NOT_LEADER', 'not leader', {
      leader: 'b:2',
      retryable: true,
    });
    at.ask({ type: 'read-index', request: 2, deadlineMs: 30 });
    await settle();
    expect(at.node.changes).toEqual(['read-index 10000', 'read-index 30']);
    expect(at.answers()).toMatchObject([
      { type: 'read-index', request: 1, index: 41 },
      { type: 'failure', request: 2, code: 'NOT_LEADER', leader: 'b:2', retryable: true },
    ]);
  });

  test('Describe', () => {
    const at = SessionHarness.extension();
    at.ask({ type: 'describe', request: 1, database: 'db', sql: 'SELECT :a' });
    expect(at.node.last.request.work).toEqual({ action: 'describe', sql: 'SELECT :a' });
    const description = {
      parameters: [':a'],
      columns: [':a'],
      columnTypes: [''],
      readonly: true,
      tail: 9,
    };
    at.node.last.end({ kind: 'described', description: { ...description } });
    expect(at.answers()).toEqual([{ type: 'description', request: 1, description }]);
  });

  test('Status is JSON, with large ids as strings', () => {
    const at = SessionHarness.extension();
    at.node.members = [{ id: 2n ** 63n, address: 'x:1', role: 'voter' }];
    at.ask({ type: 'status', request: 1 });
    const [status] = at.answers();
    if (status.type !== 'status') throw new Error(status.type);
    expect(JSON.parse(status.json)).toMatchObject({
      id: 1,
      role: 'leader',
      members: [{ id: '9223372036854775808', address: 'x:1', role: 'voter' }],
    });
  });

  test('Digest covers all pages; an unknown database is a failure', async () => {
    const at = SessionHarness.extension();
    const image = new Uint8Array(5 * 4096).map((_, i) => i % 251);
    at.node.images.set('db', image);
    at.ask({ type: 'digest', request: 1, database: 'db' });
    at.ask({ type: 'digest', request: 2, database: 'other' });
    await settle();
    const hash = sha256();
    hash.update(image);
    const answers = at.answers();
    expect(answers).toHaveLength(2);
    expect(answers).toContainEqual({
      type: 'digest',
      request: 1,
      index: 9,
      pages: 5,
      sha256: Uint8Array.from(hash.digest()),
    });
    expect(answers).toContainEqual(
      expect.objectContaining({ request: 2, code: 'DATABASE_NOT_FOUND' }),
    );
  });

  test('a malformed message is answered with a plain Failure and ends the connection', () => {
    const at = SessionHarness.extension();
    const message = encodeRequest(run(1)).slice();
    message[8 + 20] = 9;
    at.receive(message);
    expect(at.plain()).toMatchObject([{ type: 'failure', code: 1005 }]);
    expect(at.ended).toBeDefined();
    at.receive(encodeClientRequest({ type: 'leader' }));
    expect(at.take()).toEqual([]);
  });

  test('both protocols work if they arrive byte by byte', () => {
    const at = SessionHarness.open({}, '');
    const bytes = [
      ...encodeRequest(HELLO),
      ...encodeRequest(run(1)),
      ...encodeClientRequest({ type: 'leader' }),
    ];
    for (const byte of bytes) at.receive(new Uint8Array([byte]));
    expect(at.node.calls.length).toBe(1);
    expect(at.take().map(({ type }) => type)).toEqual([32, 40, 1]);
    expect(HELLO_WORD.length).toBe(8);
  });

  test('before a planned shutdown new requests are sent elsewhere, and running ones are answered', () => {
    const at = SessionHarness.extension();
    at.ask(openStream(1, 7));
    at.ask(run(2));
    at.answers();
    expect(at.session.idle).toBe(false);
    at.node.sessions[0].inTransaction = true;
    at.session.refuse();
    at.ask(run(3));
    at.ask(run(4, { stream: 7 }));
    expect(at.answers()).toMatchObject([
      {
        type: 'failure',
        request: 3,
        code: 'NODE_STOPPED',
        retryable: true,
        outcome: 'rolled-back',
      },
    ]);
    for (const call of at.node.calls) call.done();
    expect(at.answers().map((answer) => ('request' in answer ? answer.request : 0))).toEqual([
      2, 4,
    ]);
    expect(at.session.idle).toBe(true);
    at.node.sessions[0].inTransaction = false;
    at.ask(run(5, { stream: 7 }));
    expect(at.answers()).toMatchObject([{ request: 5, code: 'NODE_STOPPED' }]);
  });

  test('after the grace period requests are cancelled, and each keeps the outcome that the node reports', () => {
    const at = SessionHarness.extension();
    for (const request of [1, 2, 3]) at.ask(run(request));
    at.session.withdraw();
    expect(at.node.calls.map(({ interrupts }) => interrupts)).toEqual([1, 1, 1]);
    const [queued, proposed, lost] = at.node.calls;
    queued.fail({ code: 'SQLITE_INTERRUPT', outcome: 'rolled-back' });
    proposed.done();
    lost.fail({ code: 'SQLITE_INTERRUPT', outcome: 'unknown' });
    at.session.dismiss();
    at.ask(run(4));
    expect(at.node.calls.length).toBe(3);
    expect(at.answers()).toMatchObject([
      { request: 1, code: 'NODE_STOPPED', outcome: 'rolled-back', retryable: true },
      { request: 2, type: 'end' },
      { request: 3, code: 'NODE_STOPPED', outcome: 'unknown', retryable: false },
      { request: 0, code: 'NODE_STOPPED' },
    ]);
  });
});
