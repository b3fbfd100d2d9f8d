import { describe, expect, test } from 'vitest';
import { packed } from '../../../../test/support/batches.ts';
import { ManualClock } from '../../../../test/support/machine/world.ts';
import { request } from '../../../../test/support/node/cluster.ts';
import { failure, logIndex, type Term } from '../../../common/base/index.ts';
import { NodeRecorder } from '../../../common/metrics/index.ts';
import type {
  SessionMessage,
  ShortAnswer,
  SqlAnswer,
  StatementResult,
} from '../../machine/index.ts';
import type { NodeRequest, RequestResult, RunningRequest } from '../contract.ts';
import { IndexWaiters } from '../local-data.ts';
import { OutcomeTracker } from '../outcomes.ts';
import { Gate } from './answer-gate.ts';
import type { RequestNode } from './request-context.ts';
import { RequestRouter } from './router.ts';
import { SealTracker } from './seal-tracker.ts';

const WRITE = 'insert into t values(1)';

const NO_FORKS = { mayBegin: () => true, read: () => undefined, write: () => undefined };
const DECLINING_SNAPSHOT = { read: () => undefined, leave: () => 1, end: () => undefined };

/** A request router; the test plays its threads. */
class RouterFixture {
  readonly clock = new ManualClock();
  readonly seals = new SealTracker(new OutcomeTracker());
  readonly gate = new Gate(this.seals, 1 << 20, () => undefined);
  readonly posted: SessionMessage[] = [];
  readonly consensus = { isDiskFull: false };
  readonly node: { stopping: boolean };
  readonly router: RequestRouter;

  /** How often this thread was asked for an answer. */
  tries = 0;
  declines = false;

  #readNow(): ShortAnswer | undefined {
    this.tries++;
    if (this.declines) return undefined;
    return { index: logIndex(1), rows: undefined, end: { kind: 'done', results: [] } };
  }

  constructor(hasShortReader = false) {
    const port = { post: (message: SessionMessage) => void this.posted.push(message) };
    const node = {
      options: {
        clock: this.clock,
        machine: port,
        readers: [port],
        directory: { find: () => undefined },
        shortReader: hasShortReader
          ? {
              answer: () => this.#readNow(),
              encodingSnapshot: () => DECLINING_SNAPSHOT,
            }
          : undefined,
        // Declines all transactions.
        forks: hasShortReader ? NO_FORKS : undefined,
        recorder: new NodeRecorder(this.clock),
      },
      timers: { electionTimeoutMs: 50 },
      isLeader: true,
      leader: undefined,
      stopping: false,
      consensus: this.consensus,
      seals: this.seals,
      gate: this.gate,
      raft: {
        log: { lastIndex: logIndex(1) },
        commit: logIndex(1),
        term: 1 as Term,
        voters: [1n],
      },
      epochs: {
        isActive: true,
        epoch: 1,
        isCurrent: () => true,
        termOf: () => 1,
        install: () => undefined,
      },
      statistics: { storing: undefined },
      localData: {
        applied: new IndexWaiters(logIndex(0)),
        proven: () => undefined,
        isDetached: () => false,
      },
      reads: {
        rounds: { ask: () => undefined },
        leased: () => undefined,
        ask: () => undefined,
        provenStaleness: () => ({ ageMs: 0, lag: 0 }),
      },
    };
    this.node = node;
    this.router = new RequestRouter(node as unknown as RequestNode);
    this.seals.begin(1, logIndex(1));
  }

  run(work: Partial<NodeRequest>): {
    readonly running: RunningRequest;
    readonly result: RequestResult | undefined;
  } {
    let result: RequestResult | undefined;
    const running = this.router.execute(request(WRITE, work), {
      rows: () => undefined,
      end: (end) => {
        result = end;
      },
    });
    return {
      running,
      get result() {
        return result;
      },
    };
  }

  answer(
    answer: Pick<SqlAnswer, 'observed' | 'end'>,
    state: SqlAnswer['state'] = { transaction: 'none', aborted: false, ownConnection: false },
  ): void {
    const submit = this.posted.findLast(({ kind }) => kind === 'submit');
    if (submit?.kind !== 'submit') throw new Error('nothing was submitted');
    const { request: number, session } = submit;
    const whole = { kind: 'answer', session, request: number, rows: [], state, ...answer } as const;
    this.router.answered(whole);
  }

  stop(): void {
    this.node.stopping = true;
    this.router.stop();
  }

  publish(): void {
    const index = logIndex(2);
    const where = { index, term: 1 as Term };
    this.seals.accept({ epoch: 1, database: 'main', sequence: 1, isLast: true, ...where });
    this.seals.commit(index, 1 as Term);
    this.gate.committed(where, { database: 'main', sequence: 1 });
  }
}

const ONE = { rowsAffected: 1, lastInsertRowid: 1n, columns: [], columnTypes: [] };
const WROTE = {
  kind: 'speculative',
  epoch: 1,
  database: 'main',
  sequence: 1,
  wrote: true,
} as const;
const NOT_LEADER = { code: 'NOT_LEADER', message: 'not leader', rawCode: 10250, retryable: true };

test('a script whose first statement is committed is not reported as rolled back if leadership ends during the second', () => {
  const fixture = new RouterFixture();
  const sql = 'insert into t values(1); insert into t values(2)';
  const outcome = fixture.run({
    work: { action: 'script', sql, parameters: { kind: 'positional', values: [] }, rows: 'drop' },
  });
  fixture.answer({ observed: WROTE, end: { kind: 'failed', failure: NOT_LEADER, results: [ONE] } });
  expect(outcome.result).toBeUndefined();
  fixture.publish();
  expect(outcome.result).toMatchObject({
    kind: 'failed',
    results: [ONE],
    failure: {
      code: 'OUTCOME_UNKNOWN',
      outcome: 'unknown',
      retryable: false,
      message: expect.stringContaining('check which ones took effect before you retry'),
    },
  });
});

test('a script that wrote nothing before leadership ended may be retried', () => {
  const fixture = new RouterFixture();
  const sql = 'select 1; insert into t values(2)';
  const outcome = fixture.run({
    work: { action: 'script', sql, parameters: { kind: 'positional', values: [] }, rows: 'drop' },
  });
  const observed = { ...WROTE, sequence: 0, wrote: false };
  fixture.answer({ observed, end: { kind: 'failed', failure: NOT_LEADER, results: [ONE] } });
  fixture.gate.committed({ term: 1 as Term, index: logIndex(2) });
  expect(outcome.result).toMatchObject({
    kind: 'failed',
    failure: { code: 'NOT_LEADER', outcome: 'rolled-back', retryable: true },
  });
});

test('a write of a forgotten epoch has an unknown outcome: it may have been committed (M1)', () => {
  const fixture = new RouterFixture();
  const outcome = fixture.run({});
  fixture.publish();
  for (let epoch = 2; epoch <= 7; epoch++) {
    fixture.seals.end();
    fixture.seals.begin(epoch, logIndex(2));
  }
  fixture.answer({ observed: WROTE, end: { kind: 'done', results: [ONE] } });
  expect(outcome.result).toMatchObject({
    kind: 'failed',
    failure: {
      code: 'OUTCOME_UNKNOWN',
      outcome: 'unknown',
      retryable: false,
      message: expect.stringContaining('check whether it took effect before you retry it'),
    },
  });
});

test("the load of a thread falls once when a failed request's session closes, and not again when the thread answers", () => {
  const fixture = new RouterFixture();
  const limits = { transactionIdleMs: 0, transactionTotalMs: 0 };
  const session = fixture.router.openSession({ readOnly: false, ...limits, lost: () => undefined });
  session.submit(request(WRITE, {}), { rows: () => undefined, end: () => undefined });
  const { machine } = fixture.router.context;
  expect(machine.load).toBe(1);
  fixture.stop();
  session.close();
  expect(machine.load).toBe(0);
  fixture.answer({ observed: WROTE, end: { kind: 'done', results: [ONE] } });
  expect(machine.load).toBe(0);
});

describe('the answer of a statement in a transaction does not leave in time', () => {
  const observed = { ...WROTE, wrote: false };
  const state = { transaction: 'write', aborted: false, ownConnection: true } as const;

  /** A statement whose answer is held until its deadline has passed. */
  function late(
    results: readonly StatementResult[],
    isBegun = true,
    transaction: SqlAnswer['state']['transaction'] = 'write',
  ) {
    const fixture = new RouterFixture();
    let isLost = false;
    const lost = (): void => {
      isLost = true;
    };
    const limits = { transactionIdleMs: 0, transactionTotalMs: 0 };
    const session = fixture.router.openSession({ readOnly: false, ...limits, lost });
    const ends: RequestResult[] = [];
    const sink = { rows: () => undefined, end: (end: RequestResult) => void ends.push(end) };
    session.submit(request(WRITE, {}), sink);
    const index = logIndex(0);
    const before = isBegun ? state : { ...state, transaction: 'none' as const };
    fixture.gate.committed({ term: 1 as Term, index: logIndex(2) });
    fixture.answer(
      { observed: { kind: 'published', index }, end: { kind: 'done', results } },
      before,
    );
    session.submit(request(WRITE, { timeoutMs: 100 }), sink);
    fixture.answer({ observed, end: { kind: 'done', results } }, { ...state, transaction });
    expect(ends).toHaveLength(1);
    fixture.clock.advance(200);
    return { end: ends[1], isLost, closed: fixture.posted.at(-1)?.kind === 'close-session' };
  }

  test('its changes are rolled back with the transaction, since the client is told that it failed', () => {
    expect(late([ONE])).toMatchObject({
      end: { inTransaction: false, failure: { code: 'TIMEOUT', outcome: 'rolled-back' } },
      isLost: true,
      closed: true,
    });
  });

  test('a setting ends with its connection', () => {
    expect(late([ONE], false, 'none')).toMatchObject({
      end: { inTransaction: false, failure: { code: 'TIMEOUT', outcome: 'rolled-back' } },
      isLost: true,
      closed: true,
    });
  });

  test('a query leaves the transaction open', () => {
    expect(late([{ ...ONE, rowsAffected: 0, columns: ['a'] }])).toMatchObject({
      end: { inTransaction: true, failure: { code: 'TIMEOUT', outcome: undefined } },
      isLost: false,
      closed: false,
    });
  });

  test('a transaction that the statement began is reported as open, so that the client ends it', () => {
    expect(late([ONE], false)).toMatchObject({ end: { inTransaction: true }, isLost: false });
  });
});

describe('a thread was told to interrupt', () => {
  const failure = { code: 'SQLITE_INTERRUPT', message: '', rawCode: 9, retryable: false };
  const observed = { ...WROTE, sequence: 0, wrote: false };

  test('for the deadline: TIMEOUT, whichever clock was first', () => {
    const fixture = new RouterFixture();
    const outcome = fixture.run({ timeoutMs: 100 });
    fixture.clock.advance(200);
    // Nothing is left to wait for when the answer comes.
    fixture.gate.committed({ term: 1 as Term, index: logIndex(2) });
    fixture.answer({ observed, end: { kind: 'failed', failure, results: [] } });
    expect(outcome.result).toMatchObject({
      failure: { code: 'TIMEOUT', outcome: 'rolled-back', retryable: true },
    });
  });

  test('by the client: SQLITE_INTERRUPT', () => {
    const fixture = new RouterFixture();
    const outcome = fixture.run({ timeoutMs: 100 });
    fixture.answer({ observed, end: { kind: 'failed', failure, results: [] } });
    fixture.gate.committed({ term: 1 as Term, index: logIndex(2) });
    expect(outcome.result).toMatchObject({ failure: { code: 'SQLITE_INTERRUPT' } });
  });
});

describe('a failed write reports its outcome', () => {
  const BUSY = { code: 'WRITE_QUEUE_TIMEOUT', message: 'locked', rawCode: 5, retryable: true };
  const observed = { ...WROTE, sequence: 0, wrote: false };

  test.each([
    BUSY,
    { ...BUSY, code: 'WRITE_QUEUE_FULL' },
    { code: 'LEADERSHIP_TRANSFER', message: 'handed over', rawCode: 10506, retryable: true },
    { code: 'SQLITE_CONSTRAINT', message: 'not null', rawCode: 1299, retryable: false },
  ])('$code: rolled back', (failure) => {
    const fixture = new RouterFixture();
    const outcome = fixture.run({});
    fixture.answer({ observed, end: { kind: 'failed', failure, results: [] } });
    fixture.gate.committed({ term: 1 as Term, index: logIndex(2) });
    expect(outcome.result).toMatchObject({
      failure: { code: failure.code, outcome: 'rolled-back' },
    });
  });

  test('a script that fails midway reports the outcome of the failed statement, and how many took effect', () => {
    const fixture = new RouterFixture();
    const sql = 'insert into t values(1); insert into u values(2)';
    const outcome = fixture.run({
      work: { action: 'script', sql, parameters: { kind: 'positional', values: [] }, rows: 'drop' },
    });
    const failure = {
      code: 'SQLITE_ERROR',
      message: 'no such table: u',
      rawCode: 1,
      statementIndex: 1,
      retryable: false,
    };
    fixture.answer({ observed: WROTE, end: { kind: 'failed', failure, results: [ONE] } });
    fixture.publish();
    expect(outcome.result).toMatchObject({
      results: [ONE],
      failure: {
        code: 'SQLITE_ERROR',
        outcome: 'rolled-back',
        statementIndex: 1,
        retryable: false,
      },
    });
  });

  test('no outcome is reported if the transaction continues, or had ended before the statement', () => {
    const fixture = new RouterFixture();
    const session = fixture.router.openSession({
      readOnly: false,
      transactionIdleMs: 0,
      transactionTotalMs: 0,
      lost: () => undefined,
    });
    const results: RequestResult[] = [];
    const sink = {
      rows: () => undefined,
      end: (result: RequestResult) => void results.push(result),
    };
    const failing = (code: string, state: SqlAnswer['state']): void => {
      session.submit(request('insert into t values(1)', {}), sink);
      const failure = { ...BUSY, code };
      fixture.answer({ observed, end: { kind: 'failed', failure, results: [] } }, state);
    };
    fixture.gate.committed({ term: 1 as Term, index: logIndex(2) });
    failing('SQLITE_CONSTRAINT', { transaction: 'write', aborted: false, ownConnection: true });
    failing('TX_ABORTED', { transaction: 'none', aborted: true, ownConnection: true });
    expect(results.map((result) => result.kind === 'failed' && result.failure.outcome)).toEqual([
      undefined,
      undefined,
    ]);
  });

  test('a request that times out or is interrupted before a thread gets it has no effect', () => {
    const fixture = new RouterFixture();
    const outcome = fixture.run({});
    fixture.stop();
    expect(outcome.result).toMatchObject({ failure: { outcome: 'unknown' } });
    const after = fixture.run({});
    expect(after.result).toMatchObject({
      failure: { code: 'NODE_STOPPED', outcome: 'rolled-back' },
    });
  });
});

describe('a short read', () => {
  const done = { kind: 'done', results: [] } as const;
  const seen = { kind: 'published', index: logIndex(1) } as const;
  const read = request('select 1', { consistency: 'local' });

  test('is answered at once, or by a reader thread if this thread declines it', () => {
    const fixture = new RouterFixture(true);
    expect(fixture.run(read).result).toMatchObject({ kind: 'done', index: 1 });
    fixture.declines = true;
    const outcome = fixture.run(read);
    expect(fixture.posted.map(({ kind }) => kind)).toEqual(['submit']);
    fixture.answer({ observed: seen, end: done });
    expect(outcome.result?.kind).toBe('done');
    expect(fixture.tries).toBe(2);
    // The same text now goes to the SQL thread at once, another one does not.
    fixture.run(read);
    expect([fixture.tries, fixture.posted.length]).toEqual([2, 2]);
    fixture.run(request('select 2', { consistency: 'local' }));
    expect(fixture.tries).toBe(3);
    // A query that keeps taking too long is tried again ever more rarely.
    for (let i = 0; i < 64; i++) fixture.run(read);
    expect(fixture.tries).toBe(8);
  });

  test('many that wait in a session end one after another, however many they are', () => {
    const fixture = new RouterFixture(true);
    const session = fixture.router.openSession({
      readOnly: false,
      transactionIdleMs: 0,
      transactionTotalMs: 0,
      lost: () => undefined,
    });
    const ended: number[] = [];
    const sink = (i: number) => ({ rows: () => undefined, end: () => void ended.push(i) });
    const write = request('insert into t values (1)', { consistency: 'local' });
    session.submit(write, sink(0));
    for (let i = 1; i <= 60; i++) session.submit(read, sink(i));
    expect(ended).toEqual([]);
    fixture.answer({ observed: seen, end: done });
    // Single reads are gathered now and then.
    fixture.clock.advance(0);
    expect(ended).toEqual(Array.from({ length: 61 }, (_, i) => i));
  });

  test('is never a batch or a script', () => {
    const fixture = new RouterFixture(true);
    fixture.run({ ...read, work: { action: 'batch', mode: 'read', statements: packed([]) } });
    expect(fixture.tries).toBe(0);
    expect(fixture.posted).toHaveLength(1);
  });
});

test('a transaction on the consensus thread moves to the SQL thread when it must, unless the disk is full', () => {
  const fixture = new RouterFixture(true);
  const options = { readOnly: false, transactionIdleMs: 50, transactionTotalMs: 0 };
  const session = fixture.router.openSession({ ...options, lost: () => undefined });
  const ends: string[] = [];
  const submit = (sql: string): void => {
    const end = (result: RequestResult): void => {
      ends.push(result.kind === 'failed' ? result.failure.code : result.kind);
    };
    session.submit(request(sql, { format: 'dqlite' }), { rows: () => undefined, end });
  };
  submit('begin');
  fixture.consensus.isDiskFull = true;
  submit('select 1');
  expect(fixture.posted).toEqual([]);
  expect(ends).toEqual(['done', 'DISK_FULL']);
  fixture.consensus.isDiskFull = false;
  submit('select 1');
  expect(fixture.posted).toMatchObject([{ kind: 'submit', begun: 0, transactionIdleMs: 50 }]);
});

test('a transaction that gets the write lock of a database which this thread cannot read gives it back', () => {
  const fixture = new RouterFixture(true);
  const options = { readOnly: false, transactionIdleMs: 0, transactionTotalMs: 0 };
  const session = fixture.router.openSession({ ...options, lost: () => undefined });
  const ends: RequestResult[] = [];
  session.submit(request('begin immediate', {}), {
    rows: () => undefined,
    end: (end) => ends.push(end),
  });
  const granted = {
    observed: { kind: 'published', index: logIndex(1) },
    end: { kind: 'done', results: [] },
    lent: { epoch: 1 },
  };
  fixture.answer(granted as unknown as SqlAnswer);
  expect(ends).toMatchObject([{ failure: { code: 'TX_ABORTED', retryable: true } }]);
  expect(fixture.posted.at(-1)).toMatchObject({ kind: 'close-session' });
});

test('a transaction on the consensus thread ends with the epoch', () => {
  const fixture = new RouterFixture(true);
  const options = { readOnly: false, transactionIdleMs: 0, transactionTotalMs: 0 };
  const session = fixture.router.openSession({ ...options, lost: () => undefined });
  const ends: string[] = [];
  const submit = (sql: string): void => {
    const end = (result: RequestResult): void => {
      ends.push(result.kind === 'failed' ? result.failure.code : result.kind);
    };
    session.submit(request(sql, { format: 'dqlite' }), { rows: () => undefined, end });
  };
  submit('begin');
  fixture.router.epochEnded();
  submit(WRITE);
  expect(ends).toEqual(['done', 'TX_ABORTED']);
  expect(fixture.posted).toEqual([]);
});

test('after a loss of leadership a session refuses everything, also if the SQL thread had answered before', () => {
  const fixture = new RouterFixture();
  let losses = 0;
  const lost = (): void => void losses++;
  const limits = { transactionIdleMs: 0, transactionTotalMs: 0 };
  const session = fixture.router.openSession({ readOnly: false, ...limits, lost });
  const ends: RequestResult[] = [];
  const submit = (): void => {
    const end = (result: RequestResult): void => void ends.push(result);
    session.submit(request(WRITE, {}), { rows: () => undefined, end });
  };
  fixture.gate.committed({ term: 1 as Term, index: logIndex(2) });
  submit();
  submit();
  fixture.router.epochEnded();
  expect([ends.length, losses]).toEqual([0, 0]);
  const failed = { kind: 'failed', failure: NOT_LEADER, results: [] } as const;
  const inside = { transaction: 'write', aborted: false, ownConnection: true } as const;
  fixture.answer({ observed: { kind: 'published', index: logIndex(0) }, end: failed }, inside);
  submit();
  fixture.router.epochEnded();
  const hasOutcome = { retryable: true, outcome: 'rolled-back' };
  expect(ends.slice(1)).toMatchObject([
    { inTransaction: false, failure: { code: 'NOT_LEADER', ...hasOutcome } },
    { inTransaction: false, failure: { code: 'TX_ABORTED', ...hasOutcome } },
  ]);
  expect(losses).toBe(1);
});

test.each(['TIMEOUT', 'WRITE_QUEUE_TIMEOUT', 'SQLITE_INTERRUPT'])(
  'the majority is not blamed for a deadline at which the SQL thread has answered %s',
  (code) => {
    const fixture = new RouterFixture();
    const outcome = fixture.run({ timeoutMs: 100 });
    fixture.clock.advance(200);
    const failure = { code, message: '', rawCode: 9, retryable: false };
    fixture.answer({
      observed: { ...WROTE, wrote: false },
      end: { kind: 'failed', failure, results: [] },
    });
    expect(outcome.result).toMatchObject({
      failure: {
        code: 'TIMEOUT',
        outcome: 'rolled-back',
        message: 'the request exceeded its deadline',
      },
    });
  },
);

test('if no reader can start for a read-only transaction that moves, its queries fail (M12)', () => {
  const fixture = new RouterFixture(true);
  const limits = { transactionIdleMs: 0, transactionTotalMs: 0 };
  const session = fixture.router.openSession({ readOnly: true, ...limits });
  const results: RequestResult[] = [];
  const sink = { rows: () => undefined, end: (result: RequestResult) => void results.push(result) };
  session.submit(request('begin', { consistency: 'local' }), sink);
  session.submit(request('select 1', { consistency: 'local' }), sink);
  const failed = failure('OVERLOADED', 'no thread');
  fixture.answer({
    observed: { kind: 'published', index: logIndex(0) },
    end: { kind: 'failed', failure: failed, results: [] },
  });
  expect(results).toMatchObject([{ kind: 'done' }, { failure: { code: 'OVERLOADED' } }]);
  expect(fixture.posted).toMatchObject([{ work: { sql: 'begin' }, begun: 1 }]);
});
