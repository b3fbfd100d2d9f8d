import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { Release, SchemaCluster, type Step } from '../../test/support/machine/schema-cluster.ts';
import type { World } from '../../test/support/machine/world.ts';
import { IS_SEARCH } from '../../test/support/seeds.ts';
import { readFolder } from './index.ts';

/*
 * The migrations of a real application, LXD: 82 of them, about 70 tables, and rebuilds of tables with references.
 * Whatever version a program finds, it ends with the same schema and rows.
 */

const DIRECTORY = fileURLToPath(new URL('../../test/history/migrations', import.meta.url));
const folder = await readFolder(
  { list: async (path) => readdirSync(path), read: async (path) => readFileSync(path) },
  DIRECTORY,
);
const STEPS = folder.migrations.map(({ name, sql, options: { kind } }): Step => {
  if (kind === undefined || kind === 'auto') throw new Error(`${name} says no kind`);
  return { name, sql, kind };
});
const LATEST = new Release(...STEPS);

/** A program of the last release takes a database from the version that it finds to another. */
function upgrade(cluster: SchemaCluster, from: number, to: number): void {
  cluster.register('1', LATEST, `boot-${from}`);
  for (const { name } of STEPS.slice(from, to)) {
    const { code, answer } = cluster.migrate(LATEST, name, {}, `run-${from}-${name}`);
    expect(`${name}: ${code} ${answer.message ?? ''}`).toBe(`${name}: done `);
    cluster.world.commit();
  }
}

/** Another leader, which has only what the first `length` entries of a log say. */
function successor(of: World, length: number): SchemaCluster {
  const cluster = new SchemaCluster();
  const { world } = cluster;
  world.unlead();
  for (const { index, command } of of.log.slice(0, length)) {
    world.send({ kind: 'apply', index, command });
    world.index = index;
  }
  world.lead();
  return cluster;
}

const FINGERPRINT = 'select fingerprint from __quorate_schema_state';

/** All rows of all tables of the application. */
function contents({ world }: SchemaCluster): string {
  const session = { session: 998 };
  world.run('begin immediate', [], session);
  const tables = world.rows(
    "select name from sqlite_schema where type = 'table' and name not like '\\_\\_quorate%' escape '\\' and name not like 'sqlite%' order by name",
    [],
    session,
  );
  const rows = tables.map(([name]) => [name, world.rows(`select * from "${name}"`, [], session)]);
  world.run('rollback', [], session);
  return JSON.stringify(rows, (_, value) => (typeof value === 'bigint' ? `${value}` : value), 1);
}

/** Releases that grow migration by migration; `lengths` and `fingerprints` are those before each. */
function walked() {
  const cluster = new SchemaCluster();
  const lengths: number[] = [];
  const fingerprints: unknown[] = [];
  STEPS.forEach(({ name }, i) => {
    lengths.push(cluster.world.log.length);
    const release = new Release(...STEPS.slice(0, i + 1));
    cluster.register('1', release, `boot-of-${i}`);
    fingerprints.push(cluster.look(FINGERPRINT));
    const { code, answer } = cluster.migrate(release, name, {}, `run-${i}`);
    expect(`${name}: ${code} ${answer.message ?? ''}`).toBe(`${name}: done `);
    cluster.world.commit();
  });
  fingerprints.push(cluster.look(FINGERPRINT));
  return { cluster, lengths, fingerprints };
}

it('from every version to the last one: equal schema and equal rows', () => {
  const { cluster, lengths, fingerprints } = walked();
  const latest = contents(cluster);
  expect(latest.length).toBeGreaterThan(5000);
  expect(cluster.look('select count(*) from pragma_foreign_key_check')).toBe(0);
  // Some of them stood on tables that were built anew since.
  const standing =
    "select group_concat(name) from (select name from sqlite_schema where type = 'trigger' order by name)";
  expect(cluster.look(standing)).toBe(
    'on_instance_delete,on_project_delete,storage_volumes_check_id,storage_volumes_snapshots_check_id',
  );
  expect(new Set(fingerprints).size).toBeGreaterThan(60);
  // All steps from one version, and the next step from every fourth. A search takes all steps from all (minutes).
  const whole = (from: number): boolean => IS_SEARCH || from === 76;
  for (const [from, length] of lengths.entries()) {
    if (from % 4 !== 0 && !IS_SEARCH) continue;
    const next = successor(cluster.world, length);
    const to = whole(from) ? STEPS.length : from + 1;
    upgrade(next, from, to);
    expect(next.look(FINGERPRINT)).toBe(fingerprints[to]);
    if (to === STEPS.length) expect(contents(next)).toBe(latest);
  }
});
