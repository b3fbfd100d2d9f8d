import { afterEach, expect, test } from 'vitest';
import { withoutInternalTables } from '../../../src/adapters/index.ts';
import type { Database } from '../../../src/client/index.ts';
import { LIMITS } from '../../../src/common/base/index.ts';
import { IS_FULL_RUN } from '../../../test/support/full-run.ts';
import { setThresholds } from '../world/thresholds.ts';
import { Cluster, NAME, SETTLE_MS } from './cluster.ts';

const SCHEMA = `
  CREATE TABLE ticket (id INTEGER PRIMARY KEY, team, status, text);
  CREATE INDEX by_team ON ticket (team);
  CREATE INDEX by_status ON ticket (status);`;
const fill = (count: number, bytes = 100) =>
  `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})
   INSERT INTO ticket SELECT NULL, i % 500, i % 2, zeroblob(${bytes}) FROM n`;
const LARGE = `${SCHEMA} ${fill(6_000)}`;
const QUERY = 'SELECT * FROM ticket WHERE team = 7 AND status = 1';
const FIGURES = ['ticket by_status 6000 375', 'ticket by_team 6000 12'];

afterEach(() => setThresholds());

async function statisticsOf(database: Database): Promise<string[]> {
  if (!(await database.first("SELECT 1 FROM sqlite_schema WHERE name = 'sqlite_stat1'"))) return [];
  const rows = await database.query(
    "SELECT concat_ws(' ', tbl, idx, stat) AS row FROM sqlite_stat1 ORDER BY 1",
  );
  return rows.map(({ row }) => String(row));
}

test('every node plans with the new statistics, and the schema version stays (M41)', () =>
  Cluster.run(1, async (cluster) => {
    const { database, world } = cluster;
    await database.executeMultiple(LARGE);
    await world.sleep(500);
    const version = await database.first('PRAGMA schema_version');
    for (const plan of await cluster.plans(QUERY)) expect(plan).toContain('by_status');
    const concurrent = await database.transaction('concurrent');
    await concurrent.execute('UPDATE ticket SET text = 1 WHERE id = 1');
    const notified: unknown[] = [];
    const stop = new AbortController();
    const listening = (async () => {
      for await (const change of database.changes({ signal: stop.signal })) notified.push(change);
    })().catch(() => undefined);
    await world.sleep(500);
    notified.length = 0;

    await world.sleep(SETTLE_MS);
    expect(await statisticsOf(database)).toEqual(FIGURES);
    for (const plan of await cluster.plans(QUERY)) expect(plan).toContain('by_team');
    expect(await database.first('PRAGMA schema_version')).toEqual(version);
    expect(await database.first('PRAGMA integrity_check')).toEqual({ integrity_check: 'ok' });
    expect(notified).toEqual([]);
    await concurrent.commit();
    await world.sleep(500);
    expect(notified).toMatchObject([{ tables: ['ticket'] }]);
    stop.abort();
    await listening;
  }));

test('a live query of the catalog sees sqlite_stat1 appear (TOLD)', () =>
  Cluster.run(8, async ({ database }) => {
    await database.executeMultiple(LARGE);
    const sql = 'SELECT count(*) AS n FROM sqlite_schema';
    const results = database.live(sql, [], { tables: ['sqlite_schema'] });
    expect((await results.next()).value).toEqual([{ n: 3 }]);
    expect((await results.next()).value).toEqual([{ n: 4 }]);
    await results.return?.();
  }));

test('a database of small tables is left alone, however many bytes it has', () =>
  Cluster.run(2, async ({ database, world }) => {
    await database.executeMultiple(`${SCHEMA} ${fill(1_000, 1_000)}`);
    await world.sleep(SETTLE_MS);
    expect(await statisticsOf(database)).toEqual([]);
  }));

test('later tables and indexes of any kind get statistics, and then nothing more is written', () =>
  Cluster.run(3, async ({ database, world }) => {
    await database.executeMultiple(LARGE);
    await world.sleep(SETTLE_MS);
    await database.executeMultiple(`
      ALTER TABLE ticket RENAME TO "a ""b""";
      CREATE INDEX open ON "a ""b""" (team) WHERE id <= 100;
      CREATE TABLE empty (x UNIQUE);
      CREATE TABLE plain (x);
      CREATE TABLE pair (x, y, PRIMARY KEY (x, y)) WITHOUT ROWID;
      INSERT INTO pair SELECT team, id FROM "a ""b""";
      CREATE TABLE uneven (x);
      INSERT INTO uneven SELECT zeroblob(iif(id < 3, 4000, 1)) FROM "a ""b"""`);
    await world.sleep(SETTLE_MS);
    expect(await statisticsOf(database)).toEqual([
      'a "b" by_status 6000 375',
      'a "b" by_team 6000 12',
      'a "b" open 100 1',
      'empty sqlite_autoindex_empty_1 9 1',
      'pair pair 6000 12 1',
      'plain 9',
      'uneven 6000',
    ]);
    const { writes } = world.statistics;
    await database.execute('INSERT INTO plain VALUES (1)');
    await world.sleep(3 * SETTLE_MS);
    expect(world.statistics.writes).toBe(writes);
  }));

test('lists of tables leave sqlite_stat1 out until the application runs ANALYZE, whose figures then stay', () =>
  Cluster.run(4, async ({ database, world }) => {
    const lists = ['sqlite_master', 'pragma_table_list'].map((catalog) =>
      withoutInternalTables(`SELECT name FROM ${catalog} WHERE name = 'sqlite_stat1'`),
    );
    const listed = async () => (await Promise.all(lists.map((sql) => database.query(sql)))).flat();
    await database.executeMultiple(LARGE);
    await world.sleep(SETTLE_MS);
    expect(await statisticsOf(database)).toEqual(FIGURES);
    expect(await listed()).toEqual([]);
    await database.execute('ANALYZE');
    await world.sleep(SETTLE_MS);
    expect(await listed()).toHaveLength(2);
    expect(await statisticsOf(database)).toContain('ticket by_status 6000 3000');
    expect(await database.first('PRAGMA integrity_check')).toEqual({ integrity_check: 'ok' });
  }));

test.each([
  ['BEGIN', 'client'],
  ['BEGIN IMMEDIATE', 'client'],
  ['BEGIN IMMEDIATE', 'program'],
] as const)('an idle transaction after %s in a %s can still write', (begin, kind) =>
  Cluster.run(5, async ({ database, world }) => {
    const own = kind === 'client' ? database : world.program('program', () => true).database(NAME);
    await own.executeMultiple(LARGE);
    const transaction = await own.transaction(begin === 'BEGIN' ? 'deferred' : 'write');
    await transaction.query('SELECT * FROM ticket WHERE id = 1');
    await world.sleep(SETTLE_MS + 2 * LIMITS.transactionIdleMs);
    await transaction.execute('UPDATE ticket SET text = 1 WHERE id = 1');
    await transaction.commit();
    await world.sleep(1_000);
    expect(await statisticsOf(database)).toEqual(FIGURES);
  }),
);

test.runIf(IS_FULL_RUN)('an analysis ends although no leader measures more than one index', () =>
  Cluster.run(6, async (cluster) => {
    const { database, world } = cluster;
    setThresholds({ analysisMs: 0 });
    await database.executeMultiple(`${LARGE}; CREATE INDEX by_both ON ticket (team, status)`);
    for (let measured = 1; measured <= 2; measured++) {
      const rows = async () => await statisticsOf(database);
      while ((await rows()).length < measured) await world.sleep(1);
      await cluster.failOver();
      expect((await rows()).filter((row) => row.startsWith('ticket'))).toEqual([]);
    }
    const { writes } = world.statistics;
    await world.sleep(SETTLE_MS);
    expect(await statisticsOf(database)).toEqual(['ticket by_both 6000 12 12', ...FIGURES]);
    expect(world.statistics.writes).toBe(writes + 1);
  }),
);

test('nothing is analyzed if the option is off', () =>
  Cluster.run(
    7,
    async ({ database, world }) => {
      await database.executeMultiple(LARGE);
      await world.sleep(SETTLE_MS);
      expect(await statisticsOf(database)).toEqual([]);
    },
    { statistics: undefined },
  ));
