import { expect, it } from 'vitest';
import { loadSqlite } from '../../proof/sim/platform.ts';
import { FakeCluster } from '../../test/fakes/fake-cluster.ts';
import { Release, SchemaCluster, type Step } from '../../test/support/machine/schema-cluster.ts';
import { DatabaseReader } from '../client/in-process/local-reader.ts';
import { must, QuorateError, SeededRandom } from '../common/base/index.ts';
import { Forks, ShortReader } from '../core/machine/index.ts';
import { NodePages } from './in-process/pages.ts';
import { SharedFreshness } from './in-process/shared-freshness.ts';
import { takeValues } from './in-process/take-values.ts';

const STEP: Step = {
  name: '0001',
  kind: 'expand',
  sql: "create table t(a integer primary key, b); insert into t values (1, 'x'), (2, 'y')",
};
const QUERY = 'select b from t order by b';
const ROWS = '[{"b":"x"},{"b":"y"}]';
/** SQLite calls itself for each level of it: that takes more stack than anything before it asks for. */
const DEEP = `select a${' + (a'.repeat(600)}${')'.repeat(600)} from t`;

/** Makes the call ever further from the end of the stack, until it has succeeded twenty times. Returns the errors. */
function atEveryDepth(call: () => void, step = 1): unknown[] {
  const thrown: unknown[] = [];
  let well = 0;
  let level = 0;
  const descend = (): void => {
    try {
      descend();
    } catch (error) {
      thrown.push(error);
    }
    if (++level % step !== 0 || well >= 20) return;
    try {
      call();
      well++;
    } catch (error) {
      thrown.push(error);
      well = 0;
    }
  };
  descend();
  return thrown;
}

function published() {
  const cluster = new SchemaCluster();
  const release = new Release(STEP);
  cluster.register('1', release);
  cluster.migrate(release, STEP.name);
  const settle = (): void => {
    cluster.world.settle();
    cluster.world.settle();
  };
  settle();
  const { directory } = cluster.world.machine;
  const store = must(directory.find('main.db'));
  const options = {
    directory: () => directory,
    module: loadSqlite,
    engineBytes: 2 ** 30,
    clock: cluster.world.clock,
    random: new SeededRandom(1),
  };
  const change = (sql: string): void => {
    cluster.use(release, sql);
    settle();
  };
  /** Shared pins are let go of. */
  const pause = (): void => cluster.world.clock.advance(10);
  return { store, options, change, pause };
}

function localReader({ options }: ReturnType<typeof published>): DatabaseReader {
  const pages = new NodePages({
    ...options,
    freshness: new SharedFreshness(),
    statementMs: 10_000,
  });
  return new DatabaseReader((mode) => pages.open('main.db', mode, ''), {});
}

it('a local read on a full stack is right or a RangeError, and does not damage others', () => {
  const database = published();
  const reader = localReader(database);
  const { liveVersions } = database.store.statistics();
  /** If the caller has left room for ordinary statements, the error blames this one. */
  const readDeep = () => reader.get(DEEP) && reader.all(QUERY);
  const reads: [read: () => unknown, step: number][] = [
    [() => reader.all(QUERY), 1],
    [() => reader.snapshot((snapshot) => snapshot.all(QUERY)), 1],
    [readDeep, 97],
  ];
  for (const [read, step] of reads) {
    for (let i = 0; i < 3; i++) {
      const seen = new Set<string>();
      const thrown = atEveryDepth(() => seen.add(JSON.stringify(read())), step);
      expect(thrown.length).toBeGreaterThan(0);
      const isBlamed = (error: unknown) =>
        read === readDeep && error instanceof QuorateError && error.code === 'STATEMENT_TOO_DEEP';
      expect(thrown.filter((error) => !(error instanceof RangeError || isBlamed(error)))).toEqual(
        [],
      );
      expect([...seen]).toEqual([ROWS]);
      expect(JSON.stringify(reader.all(QUERY))).toBe(ROWS);
      database.pause();
      database.change(`insert into t values (${3 + i}, 'z'); delete from t where a > 2`);
    }
  }
  expect(database.store.statistics().liveVersions).toBe(liveVersions);
});

it('a snapshot destroyed by a full stack says so', () => {
  const reader = localReader(published());
  const count = 'select count(*) as n from t';
  reader.snapshot((snapshot) => {
    expect(snapshot.get(count)).toEqual({ n: 2 });
    expect(atEveryDepth(() => reader.get(DEEP), 97).length).toBeGreaterThan(0);
    const lost = expect.objectContaining({ code: 'SNAPSHOT_TOO_OLD', retryable: true });
    expect(() => snapshot.get(count)).toThrow(lost);
  });
  expect(reader.snapshot((snapshot) => snapshot.get(count))).toEqual({ n: 2 });
});

it('a short read of query() on a full stack does not damage others', () => {
  const { store, options, pause } = published();
  const reader = new ShortReader(Forks.short(options));
  const { liveVersions } = store.statistics();
  const read = () =>
    reader.read('main.db', '', QUERY, (statement) =>
      takeValues(statement, {
        sql: QUERY,
        parameters: { kind: 'positional', values: [] },
        bigints: false,
        rowsMax: 10,
      }),
    )?.taken.rows;
  for (let i = 0; i < 10; i++) {
    // The version stays pinned for a moment, so that the stack ends inside of SQLite.
    read();
    expect(atEveryDepth(read).length).toBeGreaterThan(0);
    expect(read()).toEqual([['x'], ['y']]);
    pause();
  }
  expect(store.statistics().liveVersions).toBe(liveVersions);
});

it('a request on a full stack is sent completely or not at all', async () => {
  const cluster = new FakeCluster();
  const db = cluster.client.database('d');
  await cluster.clock.until(db.execute('select 1'));
  const calls: Promise<unknown>[] = [];
  let levels = 0;
  const descend = (): void => {
    try {
      descend();
    } catch {
      // The end of the stack: on the way up there is a little more room at each level.
    }
    // Where the stack ends Node itself can say no more what becomes of a promise.
    if (++levels < 300 || calls.length >= 1500) return;
    // Handled below, since Node needs more stack to note that than there may be here.
    calls.push(db.execute('select 2'));
  };
  descend();
  const results = await cluster.clock.until(Promise.allSettled(calls));
  const sent = cluster.statements.filter((sql) => sql === 'select 2').length;
  expect(results.filter(({ status }) => status === 'fulfilled').length).toBe(sent);
  expect(sent).toBeGreaterThan(0);
  expect(sent).toBeLessThan(1500);
  for (const result of results) {
    if (result.status === 'rejected') expect(result.reason.name).toBe('RangeError');
  }
  await cluster.clock.until(db.execute('select 3'));
  expect(cluster.a.connections).toBe(1);
});
