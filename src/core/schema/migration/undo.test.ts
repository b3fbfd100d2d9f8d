import { expect, it } from 'vitest';
import {
  Release,
  SchemaCluster,
  type Step,
} from '../../../../test/support/machine/schema-cluster.ts';
import { members } from '../../../../test/support/machine/world.ts';

const ONE: Step = { name: '0001_a', kind: 'expand', sql: 'create table a (x, y)' };
const TWO: Step = { name: '0002_b', kind: 'breaking', sql: 'alter table a add column nmae text' };
const EDITED: Step = { ...TWO, sql: 'alter table a add column name text' };
const OFF: Step = { name: '0003_off', kind: 'contract', sql: 'alter table a drop column y' };

/** One node that has applied these migrations and whose program has ended. */
function developed(...steps: readonly Step[]): SchemaCluster {
  const cluster = new SchemaCluster();
  cluster.world.send({ kind: 'members', members: members('1') });
  const release = new Release(...steps);
  cluster.register('1', release);
  for (const { name } of steps) expect(cluster.migrate(release, name).code).toBe('done');
  cluster.ask({ op: 'leave', id: '1', boot: 'boot-1' });
  return cluster;
}

/** Rows as a held connection reads them on the leader. */
function rows(cluster: SchemaCluster, sql: string) {
  cluster.world.run('begin immediate', [], { session: 3 });
  const found = cluster.world.rows(sql, [], { session: 3 });
  cluster.world.run('rollback', [], { session: 3 });
  return found;
}

function undo(cluster: SchemaCluster, name: string, sql: string, loseRows = false) {
  return cluster.ask({ op: 'undo', namespace: 'app', name, sql, loseRows });
}

it('the newest migration is undone, and its edited SQL applied; rows stay', () => {
  const cluster = developed(ONE, TWO);
  cluster.world.run('insert into a values (1, 2, null)');
  expect(undo(cluster, TWO.name, 'alter table a drop column nmae').answer).toEqual({ version: 1 });
  const next = new Release(ONE, EDITED);
  // The floor is down again: the undone migration had raised it.
  const { answer } = cluster.register('1', next);
  expect(answer).toMatchObject({ namespaces: [{ version: 1, floor: 0, pending: [TWO.name] }] });
  expect(cluster.migrate(next, TWO.name).code).toBe('done');
  expect(rows(cluster, 'select x, y, name from a')).toEqual([[1, 2, null]]);
});

it('what was written into its tables and columns goes only when that is said', () => {
  const cluster = developed(ONE, TWO);
  cluster.world.run("insert into a values (1, 2, 'z'), (3, 4, null)");
  const column = 'alter table a drop column nmae';
  expect(undo(cluster, TWO.name, column).answer.message).toMatch(
    /column a\.nmae has values in 1 rows.*--lose-rows/,
  );
  expect(rows(cluster, 'select nmae from a')).toEqual([['z'], [null]]);
  expect(undo(cluster, TWO.name, column, true).code).toBe('done');
  expect(undo(cluster, ONE.name, 'drop table a').answer.message).toMatch(/table a has 2 rows/);
  expect(rows(cluster, 'select x from a')).toEqual([[1], [3]]);
  expect(undo(cluster, ONE.name, 'drop table a', true).code).toBe('done');
});

it('a new column does not hide that another one is dropped with its values', () => {
  const sql = 'alter table a drop column y; alter table a add column z';
  const other = { name: '0002_z', kind: 'breaking', sql } as const;
  const cluster = developed(ONE, other);
  cluster.world.run('insert into a values (1, 2)');
  const back = 'alter table a drop column z; alter table a add column y';
  expect(undo(cluster, other.name, back).answer.message).toMatch(
    /column a\.z has values in 1 rows/,
  );
  expect(undo(cluster, other.name, back, true).code).toBe('done');
});

it('a column that gets its old name back keeps its values', () => {
  const name = { name: '0002_x', kind: 'breaking', sql: 'alter table a rename y to z' } as const;
  const cluster = developed(ONE, name);
  cluster.world.run('insert into a values (1, 2)');
  expect(undo(cluster, name.name, 'alter table a rename z to y').code).toBe('done');
  expect(rows(cluster, 'select y from a')).toEqual([[2]]);
});

it('a contract can be undone with statements that recreate what it dropped', () => {
  const cluster = developed(ONE, TWO, OFF);
  const again =
    'alter table a drop column nmae; alter table a add column y; alter table a add column nmae text';
  expect(undo(cluster, OFF.name, again).code).toBe('done');
  const { answer } = cluster.register('1', new Release(ONE, TWO, OFF));
  expect(answer).toMatchObject({ namespaces: [{ version: 2, pending: [OFF.name] }] });
});

it('nothing is undone that is not the newest, or would leave another schema', () => {
  const cluster = developed(ONE, TWO);
  const schema = rows(cluster, 'select sql from sqlite_schema order by name');
  expect(undo(cluster, ONE.name, 'drop table a').answer.message).toMatch(/newest one is 0002_b/);
  expect(undo(cluster, TWO.name, 'drop table a').answer.message).toMatch(
    /the schema from before 0002_b/,
  );
  expect(undo(cluster, TWO.name, 'commit; drop table b').code).toBe('SQLITE_ERROR');
  expect(undo(cluster, TWO.name, 'delete from __quorate_schema_history').code).not.toBe('done');
  expect(rows(cluster, 'select sql from sqlite_schema order by name')).toEqual(schema);
  expect(cluster.register('1', new Release(ONE, TWO)).answer).toMatchObject({
    namespaces: [{ version: 2, canServe: true }],
  });
});

it('it is refused where other members or instances take part', () => {
  const cluster = developed(ONE, TWO);
  const back = 'alter table a drop column nmae';
  cluster.world.send({ kind: 'members', members: members('1', '2', '3') });
  expect(undo(cluster, TWO.name, back).answer.message).toMatch(/the cluster has 3 members/);
  cluster.world.send({ kind: 'members', members: members('1') });
  cluster.register('1', new Release(ONE, TWO));
  expect(undo(cluster, TWO.name, back).answer.message).toMatch(
    /node 10.0.0.1:9000 is still running/,
  );
  cluster.ask({ op: 'leave', id: '1', boot: 'boot-1' });
  expect(undo(cluster, TWO.name, back).code).toBe('done');
});
