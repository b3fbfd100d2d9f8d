import { expect, test } from 'vitest';
import {
  Release,
  SchemaCluster,
  type Step,
} from '../../../../../test/support/machine/schema-cluster.ts';

/* Instances repeat their registration every few seconds. That must not count as a writer that waits. */

const ONE: Step = { name: '0001', kind: 'expand', sql: 'create table t(a)' };
const TWO: Step = { name: '0002', kind: 'expand', sql: 'create table u(a)' };
const OLD = new Release(ONE);
const NEW = new Release(ONE, TWO);
const SESSION = { session: 5 };
const PARTICIPANT = { id: 'c', kind: 'client', boot: 'first', release: '' };
const REGISTRATION = {
  op: 'register',
  participant: PARTICIPANT,
  manifests: [OLD.program.manifest],
  heartbeats: true,
};

function registered(): SchemaCluster {
  const cluster = new SchemaCluster();
  cluster.ask(REGISTRATION);
  expect(cluster.migrate(OLD, ONE.name).code).toBe('done');
  cluster.world.settle();
  return cluster;
}

const submit = ({ world }: SchemaCluster, request: object) =>
  world.submit({ action: 'schema', json: JSON.stringify(request) });

test('a repeated registration gets its usual answer, and leaves an idle transaction alone', () => {
  const cluster = registered();
  const { world } = cluster;
  const usual = cluster.ask(REGISTRATION);
  world.run('begin immediate', [], SESSION);
  world.run('insert into t values (1)', [], SESSION);
  for (let round = 0; round < 3; round++) {
    expect(cluster.ask(REGISTRATION)).toEqual(usual);
    world.clock.advance(6_000);
    world.collect();
  }
  world.run('commit', [], SESSION);
  expect(cluster.look('select count(*) from t')).toBe(1);
});

test.each([
  ['another instance', { participant: { ...PARTICIPANT, id: 'd' } }],
  ['another start', { participant: { ...PARTICIPANT, boot: 'second' } }],
  ['another release', { manifests: [NEW.program.manifest] }],
  ['an end of heartbeats', { heartbeats: false }],
])('the registration of %s waits for the write lock, and is stored', (_, change) => {
  const cluster = registered();
  const { world } = cluster;
  const stored = () =>
    cluster.look('select group_concat(id || boot || manifest || x) from __quorate_schema_member');
  const before = stored();
  world.run('begin immediate', [], SESSION);
  const request = submit(cluster, { ...REGISTRATION, ...change });
  expect(world.isDone(request)).toBe(false);
  world.run('commit', [], SESSION);
  expect(world.code(request)).toBe('done');
  expect(stored()).not.toBe(before);
});

test('a repeated registration waits for a migration in code', () => {
  const cluster = registered();
  const registration = { ...REGISTRATION, manifests: [NEW.program.manifest] };
  cluster.ask(registration);
  expect(cluster.begin(NEW, TWO.name, SESSION).answer).toEqual({ outcome: 'begun' });
  const request = submit(cluster, registration);
  expect(cluster.world.isDone(request)).toBe(false);
  expect(cluster.ask({ op: 'end', run: 'run-1' }, SESSION).code).toBe('done');
  expect(cluster.world.code(request)).toBe('done');
});
