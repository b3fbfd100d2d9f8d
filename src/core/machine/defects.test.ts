import { describe, expect, test } from 'vitest';
import { loadSqlite } from '../../../proof/sim/platform.ts';
import { deepStatement } from '../../../test/support/deep-statements.ts';
import { ForkClient, forksOf } from '../../../test/support/machine/fork-client.ts';
import { onSqlThread, ReaderWorld, World } from '../../../test/support/machine/world.ts';
import { DamagedPage, type Defect, LIMITS, must, SeededRandom } from '../../common/base/index.ts';
import type { FaultPoint, Faults } from '../engine/index.ts';
import { Forks, type FromMachine, ShortReader } from './index.ts';

const MARK = '/* defect */';
const DEEP = deepStatement('inlined sums', 150);
const SLOW = deepStatement('inlined CASE', 40);
const ENDLESS =
  'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n';

/** Lets every statement with the mark meet an exception. */
function defectAt(at: FaultPoint, error: Error = new TypeError('a defect')): Faults {
  return {
    strikes: (point, sql) => {
      if (point === at && sql.includes(MARK)) throw error;
      return false;
    },
  };
}

function leader(faults?: Faults): World {
  const world = new World(faults && { faults });
  world.lead();
  for (const database of ['main.db', 'other']) {
    for (const sql of DEEP.schema.split('; ').filter(Boolean)) world.run(sql, [], { database });
  }
  world.settle();
  return world;
}

const ofKind = <K extends FromMachine['kind']>(sent: readonly FromMachine[], kind: K) =>
  sent.filter((each): each is FromMachine & { kind: K } => each.kind === kind);

describe('on a reader (M40)', () => {
  const readerOf = (world: World, faults: Faults): ReaderWorld =>
    new ReaderWorld(world.machine.directory, world.clock, 0, {}, undefined, faults);

  test.each([
    ['INTERNAL', `SELECT a FROM c0 ${MARK}`],
    ['STATEMENT_TOO_DEEP', DEEP.query],
  ])('a statement fails with %s, and what else SQLite held may be retried', (code, sql) => {
    const world = leader();
    const reader = readerOf(world, defectAt('step'));
    reader.statement('BEGIN', { session: 5 });
    reader.rows('SELECT a FROM c0', { session: 5 });
    const unread = reader.statement(ENDLESS.replace('count(*)', 'i'), { database: 'other' });
    expect(reader.end(reader.statement(sql))).toMatchObject({
      failure: { code, retryable: false },
    });
    const displaced = { failure: { code: 'SNAPSHOT_TOO_OLD', retryable: true } };
    expect(reader.end(unread)).toMatchObject(displaced);
    expect(reader.end(reader.statement('SELECT 1', { session: 5 }))).toMatchObject(displaced);
    expect(reader.code(reader.statement('ROLLBACK', { session: 5 }))).toBe('done');
    expect(reader.rows('SELECT b FROM c0', { session: 5 })).toEqual([[1]]);
    expect(reader.reader.held.connections).toBe(0);
    expect([...world.machine.databases.values()].map(({ store }) => store.pinCount)).toEqual([
      0, 0,
    ]);
    expect(ofKind(reader.port.sent, 'defect')).toMatchObject([
      { defect: { thread: 'reader', database: 'main.db', isTooDeep: code !== 'INTERNAL' } },
    ]);
  });

  test('a statement that is suspended for the culprit is not blamed', () => {
    const world = leader();
    const reader = new ReaderWorld(world.machine.directory, world.clock);
    world.clock.tickMs = 0.01;
    let culprit = 0;
    reader.port.onDrain = () => {
      if (reader.reader.guard.running === undefined) return;
      reader.port.onDrain = undefined;
      culprit = reader.statement(DEEP.query);
    };
    const suspended = reader.statement(ENDLESS, { database: 'other', timeoutMs: 2_000 });
    expect([reader.code(culprit), reader.code(suspended)]).toEqual([
      'STATEMENT_TOO_DEEP',
      'SNAPSHOT_TOO_OLD',
    ]);
    expect(reader.rows('SELECT b FROM c0')).toEqual([[1]]);
  });

  test('a damaged page stops the node', () => {
    const reader = readerOf(leader(), defectAt('page', new DamagedPage('page 2 is damaged')));
    expect(() => reader.statement(`SELECT a FROM c0 ${MARK}`)).toThrow('page 2 is damaged');
  });

  test('a timeout ends a compilation (E16)', () => {
    const world = leader();
    const reader = new ReaderWorld(world.machine.directory, world.clock);
    world.clock.tickMs = 1;
    expect(reader.code(reader.statement(SLOW.query, { timeoutMs: 50 }))).toBe('TIMEOUT');
  });
});

describe('on the SQL thread (M40)', () => {
  test.each([
    ['INTERNAL', `INSERT INTO result SELECT zeroblob(10000) FROM c0 ${MARK}`],
    ['STATEMENT_TOO_DEEP', `INSERT INTO result ${DEEP.query}`],
  ])('%s inside SQLite costs open transactions and settings, but no commit', (code, sql) => {
    const world = leader(defectAt('allocation'));
    const other = { database: 'other', session: 5 };
    world.run('INSERT INTO result VALUES (1)');
    world.run('BEGIN', [], other);
    world.run('INSERT INTO result VALUES (2)', [], other);
    const waiting = world.statement('INSERT INTO result VALUES (3)', [], { database: 'other' });
    world.run('PRAGMA foreign_keys = OFF', [], { session: 6 });
    expect(world.end(world.statement(sql))).toMatchObject({ failure: { code, retryable: false } });
    expect(world.end(world.statement('COMMIT', [], other))).toMatchObject({
      failure: { code: 'TX_ABORTED', retryable: true },
    });
    expect(world.code(waiting)).toBe('done');
    expect(ofKind(world.others, 'session-lost')).toMatchObject([{ session: 6 }]);
    expect(ofKind(world.others, 'defect')).toMatchObject([{ defect: { thread: 'sql' } }]);
    world.settle();
    const reader = new ReaderWorld(world.machine.directory, world.clock);
    expect(reader.rows('SELECT a FROM result')).toEqual([[1]]);
    expect(reader.rows('SELECT a FROM result', { database: 'other' })).toEqual([[3]]);
  });

  test('a transaction on another thread keeps its write lock', () => {
    const world = leader();
    const client = new ForkClient(world, 5, forksOf(world));
    expect(client.begin()).toBe(true);
    const deep = world.statement(onSqlThread(`SELECT * FROM (${DEEP.query})`), [], {
      database: 'other',
      session: 6,
    });
    expect(world.code(deep)).toBe('STATEMENT_TOO_DEEP');
    expect(world.aborted).toEqual([]);
    expect(must(world.machine.databases.get('main.db')).owner?.id).toBe(5);
  });

  test.each([
    ['rolled-back', `INSERT INTO result VALUES (2) ${MARK}`],
    ['unknown', `INSERT INTO result VALUES (1); INSERT INTO result VALUES (2) ${MARK}`],
  ])(
    'a defect in a commit stops the node, after a final error with the outcome %s',
    (outcome, sql) => {
      const world = leader(defectAt('commit'));
      expect(() =>
        world.submit({
          action: 'script',
          sql,
          parameters: { kind: 'positional', values: [] },
          rows: 'drop',
        }),
      ).toThrow('a defect');
      expect(ofKind(world.port.sent, 'fatal')).toMatchObject([
        { culprit: { failure: { code: 'INTERNAL', retryable: false, outcome } } },
      ]);
      world.clock.advance(1_000);
      expect(world.port.sent.at(-1)?.kind).toBe('fatal');
      expect(world.seals).toEqual([]);
    },
  );

  test('a damaged page stops the node, and blames no request', () => {
    const world = leader(defectAt('step', new DamagedPage('page 2 is damaged')));
    expect(() => world.statement(`INSERT INTO result VALUES (1) ${MARK}`)).toThrow('is damaged');
    expect(ofKind(world.port.sent, 'fatal')).toMatchObject([{ culprit: undefined }]);
  });

  test('a write that is compiled when the epoch ends may be retried (E16)', () => {
    const world = leader();
    world.port.onDrain = () => {
      if (world.machine.guard.running === undefined) return;
      world.port.onDrain = undefined;
      world.port.put({ kind: 'unlead', epoch: world.epoch });
    };
    expect(world.code(world.statement(`INSERT INTO result ${SLOW.query}`))).toBe('NOT_LEADER');
  });
});

describe.each(['short', 'forReads'] as const)('on a fast path (Forks.%s)', (kind) => {
  function fastPath(faults?: Faults) {
    const { machine, clock } = leader();
    const defects: Defect[] = [];
    const forks = Forks[kind]({
      module: loadSqlite,
      clock,
      random: new SeededRandom(3),
      directory: () => machine.directory,
      engineBytes: LIMITS.engineBytes,
      faults,
      onDefect: (defect) => defects.push(defect),
    });
    const reader = new ShortReader(forks);
    const read = (sql: string) => reader.read('main.db', '', sql, (statement) => statement.step());
    return { read, defects };
  }

  test('a read that meets a defect is left to a reader, and the defect is reported (M40)', () => {
    const { read, defects } = fastPath(defectAt('page'));
    expect(read(`SELECT a FROM c0 ${MARK}`)).toBeUndefined();
    const thread = kind === 'short' ? 'consensus' : 'application';
    expect(defects).toMatchObject([{ thread, reason: 'a defect' }]);
    expect(read('SELECT a FROM c0')?.taken).toBe(true);
  });

  test('so is one that is slow to compile (M8, E16)', () => {
    const { read, defects } = fastPath();
    expect(read(deepStatement('inlined CASE', 5).query)?.taken).toBe(true);
    expect(read(deepStatement('inlined CASE', 10).query)).toBeUndefined();
    expect(read(SLOW.query)).toBeUndefined();
    expect(defects).toEqual([]);
  });
});
