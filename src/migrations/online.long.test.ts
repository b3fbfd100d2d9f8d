import { expect, test } from 'vitest';
import type { World } from '../../proof/sim/world/world.ts';
import { Copy, story, until } from '../../test/support/migrations/copies.ts';
import { defineMigrations, planMigrations, sqlMigration } from './index.ts';
import { readOverview } from './inspect/status.ts';

const TABLE = sqlMigration(
  '1_item',
  'create table item (id integer primary key, name text, note text)',
);
const FILL = `with recursive n(i) as (select ?1 + 1 union all select i + 1 from n limit 1000)
  insert into item select i, 'item ' || i, printf('%.80c', 'x') from n`;
/** A migration that writes every row exceeds this. */
const SMALL = { transactionBytes: 192 * 1024 };
const R1 = defineMigrations({ entries: [TABLE] });
const LEFTOVERS = "select name from sqlite_schema where name glob '__quorate_online*'";

async function oldInstance(world: World): Promise<Copy> {
  const old = new Copy(world, 'old', R1);
  await old.schema.ready();
  for (const first of [0, 1000, 2000]) await old.database.execute(FILL, [first]);
  return old;
}

/** Replicating any of these migrations takes longer than their `stallMs`. */
function release(sql: string) {
  return defineMigrations({
    entries: [TABLE, sqlMigration('2_large', sql, { kind: 'breaking', stallMs: 1 })],
  });
}

test('a breaking migration is copied while the old release serves, also across a failover', async () => {
  await story(
    61,
    async (world) => {
      const old = await oldInstance(world);
      const list = release('alter table item drop column name');
      const [plan] = await planMigrations(old.database, [list], { dryRun: true });
      expect(plan).toMatchObject({ ok: true, rehearsal: { migrations: [{ canRunOnline: true }] } });
      const fresh = new Copy(world, 'fresh', list);
      await until(world, 'the first batch', () => fresh.count('batch') > 0);
      const { leader } = world.fleet;
      leader?.stop(false);
      world.scheduler.after(500, () => void leader?.start('resume'));
      await until(world, 'the end of the copy', () => fresh.schema.readiness.state === 'waiting');
      expect(fresh.events.findLast(({ kind }) => kind === 'batch')).toMatchObject({ done: 3000 });
      await old.database.execute("update item set note = 'last' where id = 7");
      const { waits, statuses } = await readOverview(old.database);
      expect(statuses[0]?.pending).toMatchObject([{ name: '2_large', done: 3000, isOnline: true }]);
      expect(waits[0]?.why).toContain('upgrade them');
      const batches = fresh.count('batch');
      await old.database.close();
      await fresh.schema.ready();
      expect(fresh.count('batch')).toBe(batches);
      expect(await fresh.database.query('select * from item where id = 7')).toEqual([
        { id: 7, note: 'last' },
      ]);
      await world.sleep(4_000);
      expect(await fresh.database.query(LEFTOVERS)).toEqual([]);
      expect(await fresh.database.query('pragma integrity_check')).toEqual([
        { integrity_check: 'ok' },
      ]);
    },
    SMALL,
  );
});

test('the dry run says what keeps a migration from running online', async () => {
  await story(
    62,
    async (world) => {
      const old = await oldInstance(world);
      const fresh = new Copy(world, 'fresh', release("update item set note = note || 'y'"));
      const why = 'it cannot run online, because the statement that begins with "update item';
      await until(world, 'the dry run', () => fresh.schema.readiness.reason.includes(why));
      expect(fresh.schema.readiness.state).toBe('not-ready');
      expect(await old.database.query(LEFTOVERS)).toEqual([]);
    },
    SMALL,
  );
});

test.each(['alter table item drop column name', "update item set note = note || 'y'"])(
  'the time of its replication neither sends a migration online nor stops it: %s',
  (sql) =>
    story(63, async (world) => {
      const old = await oldInstance(world);
      const list = release(sql);
      const [plan] = await planMigrations(old.database, [list], { dryRun: true });
      expect(plan.ok).toBe(true);
      expect(plan.rehearsal?.migrations[0].stallMs).toBeGreaterThan(1);
      expect(plan.rehearsal?.migrations[0].exceeds).toBeUndefined();
      const fresh = new Copy(world, 'fresh', list);
      await until(world, 'the dry run', () => fresh.schema.readiness.state === 'waiting');
      await old.database.close();
      await fresh.schema.ready();
      expect(fresh.count('batch')).toBe(0);
    }),
);
