import { expect, test } from 'vitest';
import { Copy, story, until } from '../../../test/support/migrations/copies.ts';
import { instance } from '../../../test/support/migrations/instance.ts';
import type { Database, SchemaEvent } from '../../client/index.ts';
import { defineMigrations, operate, planMigrations, sqlMigration } from '../index.ts';
import { readOverview } from '../inspect/status.ts';

const USER = sqlMigration('0001_user', 'create table user (id integer primary key, name text)', {
  kind: 'expand',
});
const PHONE = sqlMigration('0002_phone', 'alter table user add column phone text', {
  kind: 'expand',
});
const R1 = defineMigrations({ entries: [USER] });
const R2 = defineMigrations({ entries: [USER, PHONE] });
/** Longer than any program waits before it registers again. */
const TOLD_MS = 8_000;

const INSERT = "insert into user values (null, 'Ada')";

test('a migration waits for older code whose statements would fail, and the status names these', async () => {
  await story(31, async (world) => {
    const old = new Copy(world, 'old', R1);
    await old.schema.ready();
    await old.database.execute(INSERT);
    await world.sleep(TOLD_MS);
    const [plan] = await planMigrations(old.database, [R2], { dryRun: true });
    expect(plan).toMatchObject({ verdict: 'waits', ok: true, findings: [{ code: 'O6' }] });
    const fresh = new Copy(world, 'fresh', R2);
    await until(world, 'the refusal', () => fresh.count('blocked') > 0);
    const { waits } = await readOverview(old.database);
    expect(waits).toMatchObject([
      { migration: '0002_phone', obstacle: 'older-code', participants: [{ id: 'old' }] },
    ]);
    expect(waits[0]?.why).toMatch(
      /^instances that run older code would break \(release release-of-1 runs `insert into user values \(null, ''\)` \(last seen \d+ s ago on old\); after 0002_phone, the statement fails: table user has 3 columns but 2 values were supplied\): upgrade them(?: \(expect about \d+ s of downtime after the last older instance stops, replication included; no migration exceeds its stallMs\))?$/,
    );
    await world.sleep(TOLD_MS);
    // The migration is not tried again and again, and the old release continues to serve.
    expect(fresh.count('failed')).toBe(0);
    await old.database.execute(INSERT);
    await old.database.close();
    await fresh.schema.ready();
    expect(await fresh.database.query('select phone from user')).toHaveLength(2);
  });
});

test('a migration that does not affect older statements runs at once', async () => {
  await story(32, async (world) => {
    const old = new Copy(world, 'old', R1);
    await old.schema.ready();
    await old.database.execute('insert into user (name) values (?)', ['Ada']);
    await old.database.query('select * from user');
    await world.sleep(TOLD_MS);
    const fresh = new Copy(world, 'fresh', R2);
    await fresh.schema.ready();
    expect(fresh.count('blocked')).toBe(0);
    expect(await old.database.query('select * from user')).toHaveLength(1);
  });
});

test('a new leader learns what older instances run before it decides', async () => {
  await story(33, async (world) => {
    const old = new Copy(world, 'old', R1);
    await old.schema.ready();
    await old.database.execute(INSERT);
    await world.sleep(TOLD_MS);
    const { leader } = world.fleet;
    leader?.stop(false);
    world.scheduler.after(500, () => void leader?.start('resume'));
    await until(world, 'another leader', () => world.fleet.leader !== undefined);
    const fresh = new Copy(world, 'fresh', R2);
    await until(world, 'the refusal', () => fresh.count('blocked') > 0);
    await world.sleep(TOLD_MS);
    const { waits } = await readOverview(old.database);
    expect(waits[0]?.why).toContain('table user has 3 columns');
    await old.database.execute(INSERT);
  });
});

test('an operator can allow a migration although it breaks older code', async () => {
  await story(34, async (world) => {
    const old = new Copy(world, 'old', R1);
    await old.schema.ready();
    await old.database.execute(INSERT);
    await world.sleep(TOLD_MS);
    const fresh = new Copy(world, 'fresh', R2);
    await until(world, 'the refusal', () => fresh.count('blocked') > 0);
    await operate(fresh.database, {
      action: 'finalize',
      namespace: 'app',
      value: '0002_phone',
      by: 'somebody',
      reason: 'nobody uses it',
    });
    await fresh.schema.ready();
    await expect(old.database.execute(INSERT)).rejects.toThrow('table user has 3 columns');
  });
});

const WIDE = `insert into user values (null, ${"'a' || ".repeat(400)}'b') returning ${'name, '.repeat(1500)}id`;

test.each<[string, (database: Database) => Promise<unknown>]>([
  ['just before it', (database) => database.execute(INSERT)],
  ['in a script', (database) => database.executeMultiple(`select 1; ${INSERT};`)],
  ['of more than 8,192 characters', (database) => database.execute(WIDE)],
])('a migration waits for a statement %s', async (_, send) => {
  await story(35, async (world) => {
    const old = new Copy(world, 'old', R1);
    await old.schema.ready();
    await send(old.database);
    const fresh = new Copy(world, 'fresh', R2);
    await until(world, 'a decision', () => fresh.count('blocked') + fresh.count('committed') > 0);
    const [plan] = await planMigrations(instance(world, 'tool').database('app'), [R2], {
      dryRun: true,
    });
    expect(fresh.count('committed')).toBe(0);
    expect(plan).toMatchObject({ verdict: 'waits', findings: [{ code: 'O6' }] });
    await send(old.database);
  });
});

test('each database of an instance is protected, however many it has', async () => {
  await story(36, async (world) => {
    const old = instance(world, 'old');
    const fresh = instance(world, 'fresh');
    const blocked = new Set<string>();
    const names = Array.from({ length: 20 }, (_, i) => `shop_${i}`);
    const first = (name: string) =>
      sqlMigration('0001', `create table ${name} (a)`, { kind: 'expand' });
    const databases = names.map((name) =>
      old.database(name, { schema: { migrations: defineMigrations({ entries: [first(name)] }) } }),
    );
    const insert = () =>
      Promise.all(databases.map((db) => db.execute(`insert into ${db.name} values (1)`)));
    await insert();
    await world.sleep(2 * TOLD_MS);
    for (const name of names) {
      const second = sqlMigration('0002', `alter table ${name} add column b`, { kind: 'expand' });
      const migrations = defineMigrations({ entries: [first(name), second] });
      const onEvent = ({ kind }: SchemaEvent) => kind === 'blocked' && blocked.add(name);
      fresh.database(name, { schema: { migrations, onEvent } });
    }
    await until(world, 'all refusals', () => blocked.size === names.length);
    await insert();
  });
});

test('a call that waits for a migration fails with the error of that migration', async () => {
  await story(37, async (world) => {
    const typo = sqlMigration('0001_user', 'creat table user (id)');
    const { database } = new Copy(world, 'typo', defineMigrations({ entries: [typo] }));
    const failure = { message: expect.stringContaining('near "creat": syntax error') };
    await expect(database.query('select * from user')).rejects.toMatchObject(failure);
    await expect(database.execute(INSERT)).rejects.toMatchObject({
      ...failure,
      outcome: 'rolled-back',
    });
    const read = database.transaction((tx) => tx.query('select * from user'));
    await expect(read).rejects.toMatchObject(failure);
  });
});
