import { expect, test } from 'vitest';
import { ProcessClock } from '../../proof/sim/twins/scheduler.ts';
import type { World } from '../../proof/sim/world/world.ts';
import { TestClock } from '../../test/fakes/test-clock.ts';
import { formed, story } from '../../test/support/migrations/copies.ts';
import { seedsOr } from '../../test/support/seeds.ts';
import { checkWrites, DriverConnection } from '../adapters/index.ts';
import { createClient, type Database } from '../client/index.ts';
import { CLAIMS_DATABASE, type QuorateError, randomBelow } from '../common/base/index.ts';
import { Activity, MAY_SERVE, STARTED, WITH_LOCK, WITHOUT_LOCK } from './activity.ts';
import { MigrationGuard } from './guards/migration-guard.ts';
import type { Databases } from './thread/instance-lock.ts';
import { reasonToExit, Standby } from './thread/standby.ts';
import { STARTUP_LOCK_LOST, StartupLock } from './thread/startup-lock.ts';

/* The startup lock, the guard of migrations and the standby on simulated time. The oracle is what the program does when it runs alone. */

const SEEDS = seedsOr(4);
const HOSTS = ['a', 'b', 'c'];
const MIGRATION = 'UPDATE item SET price = price * 100';
const SALE = 'UPDATE item SET sold = sold + 1';
const HISTORIES = [
  ['PRAGMA user_version', 'PRAGMA user_version = 1'],
  ['SELECT count(*) FROM "__orm_migrations"', 'INSERT INTO __orm_migrations VALUES (random())'],
];

function instanceOn(world: World, host: string) {
  const { fleet, network, scheduler } = world;
  const clock = new ProcessClock(scheduler);
  const random = world.stream(host);
  const client = createClient({
    network: network.at(host),
    clock,
    random,
    servers: fleet.addresses,
  });
  const handles = new Map<string, Database>();
  const handleOf = (name: string): Database => {
    const handle = handles.get(name) ?? client.database(name, { timeoutMs: Infinity });
    handles.set(name, handle);
    return handle;
  };
  const cluster: Databases = {
    locksDatabase: CLAIMS_DATABASE,
    database: (name) =>
      Promise.resolve({
        database: handleOf(name),
        watch: { run: (_database, _ms, call) => call() },
      }),
  };
  const database = handleOf('app');
  const activity = new Activity();
  const warnings: string[] = [];
  const warn = (text: string) => warnings.push(text);
  const guard = new MigrationGuard(clock, activity, warn);
  checkWrites(database, guard.checkFor(database));
  const connection = new DriverConnection({
    database,
    settleOutcomes: true,
    resumesTransactions: true,
    guard: {
      run: ({ inTransaction }, sql, execute) => guard.run(database, sql, inTransaction, execute),
    },
  });
  const instance = { lineage: [host], standbyToken: undefined, activity: activity.counters };
  return {
    clock,
    cluster,
    activity,
    warnings,
    below: (limit: number) => randomBelow(random, limit),
    takeTurn: () => new StartupLock(clock, warn).take(cluster, 'app', instance, Infinity),
    run: async (sql: string) => (await connection.execute(sql, [])).rows[0]?.[0],
    /** Freezes the process, or only its network. */
    async stall(ms: number): Promise<void> {
      network.pause(host, scheduler.now() + ms);
      if (randomBelow(random, 2) === 0) clock.pause(scheduler.now() + ms);
      await world.sleep(ms);
    },
  };
}

async function shop(world: World): Promise<(sql: string) => Promise<unknown>> {
  const { run } = instanceOn(world, 'owner');
  await run('CREATE TABLE item AS SELECT 5 AS price, 0 AS sold');
  await run('CREATE TABLE __orm_migrations (at)');
  await run("CREATE TABLE meta AS SELECT 'level' AS key, 0 AS value");
  await run('CREATE TABLE applied (id INTEGER PRIMARY KEY, name, at)');
  return run;
}

function onlyLostLock(error: QuorateError): void {
  if (error.code !== 'LOCK_LOST') throw error;
}

test.each(SEEDS.map((seed) => [seed, HISTORIES[seed % 2], seed % 4 < 2] as const))(
  'seed %i, %j: a migration runs once however turns end, and no worker is refused',
  (seed, [read, record], isAtomic) =>
    story(seed, async (world) => {
      const ask = await shop(world);
      const script = isAtomic ? ['BEGIN', MIGRATION, record, 'COMMIT'] : [MIGRATION, record];
      const work = async (host: string): Promise<void> => {
        const { takeTurn, run, activity, below } = instanceOn(world, host);
        await takeTurn();
        await run(read);
        activity.enter(STARTED);
        for (let sale = 0; sale < 3; sale++) {
          await world.sleep(below(2) * below(10_000));
          await run(SALE);
        }
      };
      const migrate = async (host: string): Promise<void> => {
        const { takeTurn, run, activity, below, stall } = instanceOn(world, host);
        const fault = ['starts out of turn', 'pauses', 'stalls'][below(3)];
        if (fault !== 'starts out of turn') await takeTurn();
        if (!(await run(read))) {
          if (fault === 'stalls') await stall(20_000);
          activity.enter(WITHOUT_LOCK);
          // Those that pause wake up together, as if they had waited for the same service.
          await world.sleep(5_000 - (world.scheduler.now() % 5_000));
          for (const sql of script) await run(sql);
        }
        activity.enter(STARTED);
      };
      await Promise.all([
        ...['x', 'y'].map(work),
        ...HOSTS.map((host) => migrate(host).catch(onlyLostLock)),
      ]);
      expect([
        await ask('SELECT price FROM item'),
        await ask(read),
        await ask('SELECT sold FROM item'),
      ]).toEqual([500, 1, 6]);
    }),
);

test.each([
  ['is quick', 500],
  ['is slow', 50_000],
  ['stalls', 50_000],
])(
  'a migrator with any history that %s runs once, or says that it has lost its turn',
  (fault, price) =>
    story(1, async (world) => {
      const ask = await shop(world);
      const [a, b] = HOSTS.map((host) => instanceOn(world, host));
      const migrate = async ({ run, activity }: typeof a, pause?: () => Promise<void>) => {
        if (!(await run('SELECT value FROM meta'))) {
          await run(MIGRATION);
          await pause?.();
          await run('UPDATE meta SET value = 1');
        }
        activity.enter(STARTED);
        await run(SALE);
      };
      const pause = async (): Promise<void> => {
        if (fault === 'is slow') {
          a.activity.enter(WITHOUT_LOCK);
          await world.sleep(10_000);
        }
        if (fault !== 'stalls') return;
        // A busy instance's turn does not time out, so it is the lock that expires.
        a.activity.reporter()(true);
        await a.stall(25_000);
      };
      await a.takeTurn();
      await Promise.all([migrate(a, pause), b.takeTurn().then(() => migrate(b))]);
      await world.sleep(5_000);
      expect(await ask('SELECT price FROM item')).toBe(price);
      expect([a.warnings, b.warnings]).toEqual([price === 500 ? [] : [STARTUP_LOCK_LOST], []]);
    }),
);

test.each([
  ['is still starting', 5_000, [STARTUP_LOCK_LOST]],
  ['has started', 20_000, []],
])('a write after the next turn gives a warning only while starting: it %s', (_, ms, warnings) =>
  story(1, async (world) => {
    await shop(world);
    const [a, b] = HOSTS.map((host) => instanceOn(world, host));
    await a.takeTurn();
    a.activity.enter(WITHOUT_LOCK);
    await b.takeTurn();
    await world.sleep(ms);
    await a.run(SALE);
    await world.sleep(20_000);
    expect([a.warnings, b.warnings]).toEqual([warnings, []]);
  }),
);

test.each([
  ['with its record', 0, ['BEGIN', SALE, 'PRAGMA user_version = 1', 'COMMIT']],
  ['before its record', 20_000, [SALE, 'PRAGMA user_version = 1']],
])('a worker runs a statement that a migration has committed %s, after %i ms', (_, ms, script) =>
  story(1, async (world) => {
    const ask = await shop(world);
    const [worker, migrator] = HOSTS.map((host) => instanceOn(world, host));
    await worker.takeTurn();
    await worker.run('PRAGMA user_version');
    for (const sql of ['PRAGMA user_version', ...script]) await migrator.run(sql);
    await world.sleep(ms);
    await worker.run(SALE);
    expect([await ask('SELECT sold FROM item'), worker.warnings]).toEqual([2, []]);
  }),
);

const ATOMIC = (record: string) => ['BEGIN', MIGRATION, record, 'COMMIT'];
const SEPARATE = (record: string) => [MIGRATION, record];

/** Two instances read the history, and then run the same script one after the other. Returns how the second fares. */
async function repeat(world: World, phases: number[], read: string, script: string[]) {
  const ask = await shop(world);
  const [a, b] = phases.map((phase, at) => {
    const instance = instanceOn(world, HOSTS[at]);
    instance.activity.enter(phase);
    return instance;
  });
  for (const { run } of [a, b]) await run(read);
  for (const sql of script) await a.run(sql);
  let error: string | undefined;
  try {
    for (const sql of script) await b.run(sql);
  } catch (thrown) {
    onlyLostLock(thrown as QuorateError);
    error = String(thrown);
  }
  const warnings = [...a.warnings, ...b.warnings];
  return { price: await ask('SELECT price FROM item'), error, warnings };
}

const REFUSED = {
  price: 500,
  error: expect.stringMatching(/restart this instance$/),
  warnings: [],
};
const CHECK_THE_DATA = expect.stringContaining('check the data');

test.each(
  HISTORIES.flatMap(([read, record]) =>
    [ATOMIC, SEPARATE].map((of) => [of(record), read] as const),
  ),
)('a starting instance cannot repeat %j after one that has started', (script, read) =>
  story(1, async (world) => {
    expect(await repeat(world, [STARTED, WITHOUT_LOCK], read, script)).toEqual(REFUSED);
  }),
);

test.each([
  [MAY_SERVE, ATOMIC, REFUSED],
  [MAY_SERVE, SEPARATE, { price: 50_000, error: CHECK_THE_DATA, warnings: [] }],
  [STARTED, ATOMIC, { price: 50_000, warnings: [CHECK_THE_DATA] }],
  [STARTED, SEPARATE, { price: 50_000, warnings: [CHECK_THE_DATA] }],
])('in phase %i, a repeated migration is refused or reported (%#)', (phase, scriptOf, outcome) =>
  story(1, async (world) => {
    const [[read, record]] = HISTORIES;
    expect(await repeat(world, [WITH_LOCK, phase], read, scriptOf(record))).toEqual(outcome);
  }),
);

test.each([
  ['PRAGMA user_version', ['CREATE TABLE IF NOT EXISTS t (a)', 'PRAGMA user_version = 1']],
  ['PRAGMA user_version', [SALE, 'PRAGMA user_version = 0']],
  [HISTORIES[1][0], [SALE, HISTORIES[1][1]]],
])('started workers that run %s and then %j are told nothing', (read, script) =>
  story(1, async (world) => {
    const outcome = await repeat(world, [STARTED, STARTED], read, script);
    expect(outcome).toEqual({ price: 5, warnings: [] });
  }),
);

test('reading the history again lifts the refusal', () =>
  story(1, async (world) => {
    await shop(world);
    const [a, b] = HOSTS.map((host) => instanceOn(world, host));
    for (const sql of ['PRAGMA user_version', 'PRAGMA user_version = 0'])
      for (const { run } of [a, b]) await run(sql);
    await a.run('PRAGMA user_version = 1');
    await expect(b.run('PRAGMA user_version = 2')).rejects.toMatchObject({ code: 'LOCK_LOST' });
    expect(await b.run('PRAGMA user_version')).toBe(1);
    await b.run('PRAGMA user_version = 2');
  }));

test.each([
  ['SELECT id FROM applied', "INSERT INTO applied (name) VALUES ('sale')", WITHOUT_LOCK],
  ['SELECT * FROM meta', 'UPDATE meta SET value = value + 1', WITHOUT_LOCK],
  ['SELECT * FROM account_migrations', 'INSERT INTO account_migrations VALUES (1)', WITHOUT_LOCK],
  ['SELECT * FROM schema_versions', 'INSERT INTO schema_versions VALUES (1)', STARTED],
  ['PRAGMA user_version', 'PRAGMA user_version = 7', STARTED],
])('workers that run %s and then %s are not refused in phase %i', (read, write, phase) =>
  story(1, async (world) => {
    const ask = await shop(world);
    await ask('CREATE TABLE account_migrations (account)');
    await ask('CREATE TABLE schema_versions (document)');
    const workers = HOSTS.map((host) => instanceOn(world, host));
    for (const { activity } of workers) activity.enter(phase);
    for (const script of [[read], ['BEGIN', SALE, write, 'COMMIT']])
      for (const { run } of workers) for (const sql of script) await run(sql);
    expect(await ask('SELECT sold FROM item')).toBe(HOSTS.length);
  }),
);

test('a write that each instance makes before it stores its version can be repeated later', () =>
  story(1, async (world) => {
    const ask = await shop(world);
    const [a, b] = HOSTS.map((host) => instanceOn(world, host));
    const [, [read, record]] = HISTORIES;
    for (const { run } of [a, b]) for (const sql of [read, SALE, record]) await run(sql);
    await a.run(SALE);
    expect(await ask('SELECT sold FROM item')).toBe(3);
  }));

test.each(SEEDS)('seed %i: no write of a replaced instance follows one of its successor', (seed) =>
  story(seed, async (world) => {
    const ask = await shop(world);
    await ask('CREATE TABLE log (token)');
    let acknowledged = 0;
    const serve = async (host: string): Promise<void> => {
      const { clock, cluster, run, below, stall } = instanceOn(world, host);
      const standby = new Standby(clock);
      const token = await standby.becomeActive(cluster, [host]);
      try {
        await standby.claim(cluster, 'app', token, Infinity);
        for (let write = 0; write < 4; write++) {
          await run(`INSERT INTO log VALUES (${token})`);
          acknowledged++;
          await stall(below(2) * below(6_000));
        }
      } finally {
        await standby.end();
      }
    };
    await Promise.all(HOSTS.map((host) => serve(host).catch(onlyLostLock)));
    expect(
      await ask('SELECT count(*) FROM log a, log b WHERE a.rowid < b.rowid AND a.token > b.token'),
    ).toBe(0);
    expect(await ask('SELECT count(*) FROM log')).toBe(acknowledged);
    expect(await ask('SELECT count(DISTINCT token) FROM log')).toBe(HOSTS.length);
  }),
);

test('a turn, and the wait for one, end after five minutes', async () => {
  const world = await formed(1);
  const tell = async (): Promise<void> => {
    const instances = HOSTS.map((host) => instanceOn(world, host));
    const phases = () => instances.map(({ activity }) => activity.phase);
    // The first only works, so its turn ends after 15 s. The second stays in one transaction.
    instances[1].activity.reporter()(true);
    for (const { takeTurn } of instances) {
      void takeTurn();
      await world.sleep(1_000);
    }
    await world.sleep(295_000);
    expect(phases()).toEqual([STARTED, WITH_LOCK, 0]);
    await world.sleep(10_000);
    expect(phases()).toEqual([STARTED, WITH_LOCK, WITHOUT_LOCK]);
    await world.sleep(20_000);
    expect(phases()).toEqual([STARTED, STARTED, STARTED]);
  };
  await world.drive(tell(), 400_000, 'the turns');
});

test('the active instance exits after 15 s without a confirmation, counted from the last one', async () => {
  const clock = new TestClock();
  let isCutOff = true;
  const reasons: string[] = [];
  const confirm = () => (isCutOff ? Promise.reject(new Error('no leader')) : Promise.resolve(true));
  void reasonToExit(clock, confirm).then((reason) => reasons.push(reason));
  for (isCutOff of [true, false, true]) await clock.advance(14_000);
  expect(reasons).toEqual([]);
  await clock.advance(2_000);
  expect(reasons).toEqual([expect.stringContaining('has not confirmed for 15 s')]);
});
