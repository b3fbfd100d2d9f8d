import { expect, test } from 'vitest';
import { longTest } from '../../../test/support/long-test.ts';
import { Copy, story, until } from '../../../test/support/migrations/copies.ts';
import { defineMigrations, sqlMigration } from '../index.ts';
import { waitLog } from './wait-log.ts';

const FIRST = sqlMigration('0001', 'create table t (a, b)', { kind: 'expand' });

function dropping(kind: 'breaking' | 'contract') {
  const drop = sqlMigration('0002_drop', 'alter table t drop column b', { kind });
  return defineMigrations({ entries: [FIRST, drop] });
}

test('an instance that waits logs the reason in its first round', () =>
  story(1, async (world) => {
    const older = new Copy(world, 'older', defineMigrations({ entries: [FIRST] }));
    await older.schema.ready();
    const newer = new Copy(world, 'newer', dropping('breaking'));
    await until(world, 'the first warning', () => newer.warnings.length > 0);
    expect(newer.count('blocked')).toBe(1);
    expect(newer.warnings[0]).toMatch(/0002_drop is waiting for older \(release release-of-1\)/);
    await older.schema.close();
    await newer.schema.ready();
    expect(older.warnings).toEqual([]);
  }));

test('a reason is repeated every minute, and a new one is logged at once', () => {
  let seconds = 0;
  const logged: number[] = [];
  const onWaiting = waitLog(() => logged.push(seconds), { now: () => seconds * 1000 }, 'app');
  for (; seconds < 200; seconds++) {
    onWaiting(seconds < 130 ? `a node is silent for ${seconds} s` : 'migrations are held');
  }
  expect(logged).toEqual([0, 60, 120, 130, 190]);
});

longTest('an instance that serves while its contract waits logs nothing', () =>
  story(2, async (world) => {
    await new Copy(world, 'older', defineMigrations({ entries: [FIRST] })).schema.ready();
    const newer = new Copy(world, 'newer', dropping('contract'));
    await until(world, 'several rounds', () => newer.count('blocked') > 2);
    expect(newer.warnings).toEqual([]);
  }),
);

test('an instance that leaves the migrations to others logs what it lacks', () =>
  story(3, async (world) => {
    const copy = new Copy(world, 'waits', dropping('breaking'), { mode: 'wait' });
    await until(world, 'the warning', () => copy.warnings.length > 0);
    expect(copy.warnings).toEqual([expect.stringContaining('0001')]);
  }));
