import { expect, test } from 'vitest';
import {
  Release,
  SchemaCluster,
  type Step,
} from '../../../../../test/support/machine/schema-cluster.ts';
import { rowsOf } from '../../../../../test/support/machine/world.ts';
import { must } from '../../../../common/base/index.ts';
import { RECONNECT_MS, SILENT_MS } from '../../../../common/migration-rules/index.ts';
import type { RestoreStep } from '../../../../common/wire/index.ts';

const CREATE: Step = { name: '0001', kind: 'expand', sql: 'create table t(a, b)' };
const DROP: Step = { name: '0002', kind: 'breaking', sql: 'alter table t drop b' };
const REFUSED = 'MIGRATION_WOULD_REPEAT';
const INSTANCE = { id: 'c', kind: 'client', boot: 'first', release: 'v2' };

/** A database whose instance has applied `last`, with a copy from before that migration. */
class Migrated extends SchemaCluster {
  constructor(last: Step, { isHeld = false, heartbeats = true, kind = 'client' } = {}) {
    super();
    const release = new Release(CREATE, last);
    const manifests = [release.program.manifest];
    this.ask({ op: 'register', participant: { ...INSTANCE, kind }, manifests, heartbeats });
    expect(this.migrate(release, CREATE.name).code).toBe('done');
    if (isHeld) this.control('hold');
    this.stage('main.db', 'before');
    this.#step({ step: 'commit' }, 'before');
    if (isHeld) this.control('release');
    expect(this.migrate(release, last.name, {}, 'run-2').code).toBe('done');
    if (heartbeats) this.ask({ op: 'heartbeat', id: INSTANCE.id });
    this.stage('before', 'main.db');
  }

  #step(step: RestoreStep, database: string): number {
    return this.world.submit({ action: 'restore', step }, { session: 7, database });
  }

  stage(from: string, to: string): void {
    do this.world.settle();
    while (this.world.seals.length > 0);
    this.#step({ step: 'begin copy', from, replaces: true, tables: [] }, to);
    this.#step({ step: 'copy' }, to);
  }

  /** Returns 'done', the code of the refusal, or the time to wait. */
  commit(refusesRepetition = true): string | number {
    const request = this.#step({ step: 'commit', refusesRepetition }, 'main.db');
    const code = this.world.code(request);
    if (code !== 'done') return code;
    const [[[answer]]] = rowsOf(must(this.world.answers.get(request)));
    return JSON.parse(String(answer)).waitMs ?? code;
  }

  get applied(): unknown {
    return this.look('select count(*) from __quorate_schema_history');
  }
}

test.each(['breaking', 'contract'] as const)(
  'a running instance keeps a %s migration from being undone',
  (kind) => {
    const cluster = new Migrated({ ...DROP, kind });
    expect(cluster.commit()).toBe(REFUSED);
    expect(cluster.applied).toBe(2);
  },
);

test('an expand is undone, and so is any migration on request', () => {
  const expanded = new Migrated({ name: '0002', kind: 'expand', sql: 'create table u(a)' });
  expect(expanded.commit()).toBe('done');
  const confirmed = new Migrated(DROP);
  expect(confirmed.commit(false)).toBe('done');
  expect([expanded.applied, confirmed.applied]).toEqual([1, 1]);
});

test('a migration that is on hold in the source would not be repeated', () => {
  expect(new Migrated(DROP, { isHeld: true }).commit()).toBe('done');
});

test.each([
  ['stays away', 'done', 1],
  ['comes back', REFUSED, 2],
])('a new leader waits for an instance, which %s', (what, code, applied) => {
  const cluster = new Migrated(DROP);
  cluster.world.unlead();
  cluster.world.lead();
  cluster.stage('before', 'main.db');
  expect(cluster.commit()).toBe(RECONNECT_MS);
  expect(cluster.applied).toBe(2);
  if (what === 'comes back') cluster.ask({ op: 'heartbeat', id: INSTANCE.id });
  cluster.world.clock.advance(RECONNECT_MS);
  expect(cluster.commit()).toBe(code);
  expect(cluster.applied).toBe(applied);
});

test('a node without heartbeats counts as running until it has fallen silent', () => {
  const cluster = new Migrated(DROP, { heartbeats: false, kind: 'node' });
  expect(cluster.commit()).toBe(REFUSED);
  cluster.world.clock.advance(SILENT_MS);
  cluster.stage('before', 'main.db');
  expect(cluster.commit()).toBe('done');
});
