import { expect } from 'vitest';
import type { World } from '../../../../proof/sim/world/world.ts';
import { must, type QuorateError } from '../../../../src/common/base/index.ts';
import {
  batchMigration,
  defineMigrations,
  type SqlStep,
  type Step,
} from '../../../../src/migrations/index.ts';
import { type Copy, until } from '../copies.ts';
import { ordinaryMigration } from '../ordinary-migrations.ts';
import { count, Deployments, file } from './deployments.ts';

/* Follows the remedies that are an operator's commands: accept-order, rerecord, exclude, repair and release. */

/** Returns the argument of each `quorate migrate COMMAND` in a message; '' if it has none. */
function suggested(message: string, command: string): string[] {
  const found = [...message.matchAll(new RegExp(`quorate migrate ${command} ?([\\w-]*)`, 'g'))];
  expect(found, `${command} in "${message}"`).not.toEqual([]);
  count(command);
  return found.map(([, argument]) => argument);
}

/** Waits until an instance reports an error that has these words, and returns its message. */
async function messageWith(world: World, { events }: Copy, words: string): Promise<string> {
  const find = (): string | undefined =>
    events
      .map((event) => ('error' in event ? event.error?.message : undefined))
      .find((message) => message?.includes(words));
  await until(world, `a message with "${words}"`, () => find() !== undefined);
  return must(find());
}

async function followRelease(app: Deployments, message: string): Promise<void> {
  const [name] = suggested(message, 'release');
  await app.operate(name === '' ? 'release' : 'finalize', name);
}

export async function followAcceptance(app: Deployments, message: string): Promise<void> {
  const [, names] = message.split('quorate migrate accept-order ');
  await app.operate('accept-order', names.replaceAll(' ', '\n'));
  count('accept-order');
}

export function rerecord(
  app: Deployments,
  entries: readonly Step[],
  message: string,
): Promise<void> {
  const [name] = suggested(message, 'rerecord');
  return app.operate(
    'rerecord',
    `${name}=${defineMigrations({ entries }).program.entry(name)?.checksum}`,
  );
}

function applied(world: World, { events }: Copy, migration: string): Promise<void> {
  return until(world, `the commit of ${migration}`, () =>
    events.some((event) => event.kind === 'committed' && event.name === migration),
  );
}

/** Edits an applied file without changing its effect. For some seeds, an instance with the original still runs. */
export async function followEdit(
  app: Deployments,
  history: readonly SqlStep[],
  seed: number,
): Promise<void> {
  const original = [...history, file('5_clean', 'delete from log where 0', { kind: 'contract' })];
  const old = app.start(original);
  await applied(app.world, old, '5_clean');
  if (seed % 2 === 0) await old.schema.close();
  const before = await app.contents();
  const chosen = original[Math.floor(seed / 2) % original.length];
  const entries = original.map((step) => {
    return step === chosen ? { ...step, sql: `${step.sql}; select 1` } : step;
  });
  let { message } = must(await app.run(entries));
  // A proof that the order does not matter holds only for the SQL before the edit.
  if (message.includes('accept-order')) {
    await followAcceptance(app, message);
    ({ message } = must(await app.run(entries)));
  }
  const refusal = await rerecord(app, entries, message).catch((error: QuorateError) => error);
  expect(refusal !== undefined, 'names the instances that it locks out').toBe(seed % 2 !== 0);
  if (refusal) {
    for (const id of suggested(refusal.message, 'exclude')) await app.operate('exclude', id);
    await rerecord(app, entries, message);
  }
  expect(await app.run(entries), 'after rerecord').toBeUndefined();
  expect(await app.contents()).toEqual(before);
  expect(await app.run([...entries, file('6_later', 'create table later (x)')])).toBeUndefined();
}

/** A release fails on a row until it is given up. With that row deleted, it must do what it does in a database without it. */
export async function followRepair(world: World, seed: number): Promise<void> {
  const generated = ordinaryMigration(seed);
  const insert = 'insert into once values (1)';
  const first = file('1_first', `${generated.first}; create table once (id integer primary key)`);
  const next = file('2_next', `${generated.tangled([]).sql}; ${insert}`, { mayLoseRows: true });
  const [app, twin] = ['repaired', 'twin'].map((name) => new Deployments(world, name));
  if (await twin.run([first, next])) return;
  await app.run([first]);
  await app.tool.execute(insert);
  const instance = app.start([first, next]);
  const message = await messageWith(world, instance, 'migrate repair');
  await app.tool.execute('delete from once');
  await app.operate('repair', suggested(message, 'repair')[0]);
  await applied(world, instance, next.name);
  expect(await app.contents()).toEqual(await twin.contents());
}

/** A backfill fails halfway, and is corrected. Each row must end up changed exactly once. */
export async function followRestart(world: World, seed: number): Promise<void> {
  const app = new Deployments(world, 'restarted');
  const values = Array.from({ length: 12 }, (_, i) => (i === 4 + (seed % 7) ? 8 : i % 3));
  const fill = `replace into tally values ${values.map((value, i) => `(${i}, ${value})`)}`;
  const table = 'create table tally (id integer primary key, n check (n < 9))';
  const listWith = (value: string): Step[] => {
    const run = `update tally set n = ${value} where id > :after and id <= :upto`;
    const options = { table: 'tally', key: 'id', rows: 1 + (seed % 3), run };
    return [file('1_first', `${table}; ${fill}`), batchMigration('2_fill', options)];
  };
  await app.run(listWith('').slice(0, 1));
  expect(await app.run(listWith('n + 1'))).toMatchObject({ code: 'MIGRATION_FAILED' });
  const instance = app.start(listWith('min(n + 1, 8)'));
  const message = await messageWith(world, instance, 'fix those rows');
  await app.tool.execute(fill);
  await app.operate('repair', suggested(message, 'repair')[0]);
  await applied(world, instance, '2_fill');
  expect(await app.rows()).toEqual({ tally: values.map((n, i) => [i, Math.min(n + 1, 8)]) });
}

/** A release meets a hold, needs approval if it is breaking, and has a contract that soaks. No command may end more than its wait. */
export async function followHolds(world: World, seed: number): Promise<void> {
  const generated = ordinaryMigration(seed);
  const first = file('1_first', generated.first);
  const next = file('2_next', generated.tangled([]).sql, { mayLoseRows: true });
  const clean = file('3_clean', 'delete from log', { kind: 'contract', mayLoseRows: true });
  const [app, twin] = ['held', 'twin'].map((name) => new Deployments(world, name));
  if (await twin.run([first, next])) return;
  const old = app.start([first]);
  await old.schema.ready();
  const before = await app.contents();
  await app.operate('hold');
  await app.operate('finalize-policy', 'manual');
  const instance = app.start([first, next, { ...clean, soakMs: 3_600_000 }]);
  await followRelease(app, await messageWith(world, instance, 'on hold'));
  const isServing = (): boolean => instance.count('serving') > 0;
  const needsApproval = (): boolean => instance.events.some(isApproval);
  await until(world, 'a verdict', () => isServing() || needsApproval());
  if (!isServing()) {
    await followRelease(app, await messageWith(world, instance, 'must approve'));
    await messageWith(world, instance, 'upgrade them');
    expect(await app.contents(), 'an approval locks out no running instance').toEqual(before);
  }
  await old.schema.close();
  await instance.schema.ready();
  expect(await app.contents()).toEqual(await twin.contents());
  await followRelease(app, await messageWith(world, instance, 'soakMs'));
  await applied(world, instance, clean.name);
}

function isApproval(event: Copy['events'][number]): boolean {
  return event.kind === 'blocked' && event.error.message.includes('must approve');
}

/** The older release sends statements until the fence refuses one. */
export async function followFence(world: World, seed: number): Promise<void> {
  const generated = ordinaryMigration(seed);
  const first = file('1_first', generated.first);
  const files = generated.files.map((sql, i) => file(`${i + 2}_next`, sql));
  const app = new Deployments(world, 'fenced');
  const old = app.start([first]);
  await old.schema.ready();
  const next = app.start([first, ...files]);
  const verdicts = ['blocked', 'failed', 'serving'] as const;
  await until(world, 'a verdict', () => verdicts.some((kind) => next.count(kind) > 0));
  if (next.count('serving') === 0) return;
  const released = new Set<string>();
  for (let i = 0; i < 40; i++) {
    const sql = generated.draw();
    for (;;) {
      const error = await old.database.query(sql).then(
        () => undefined,
        (thrown: QuorateError) => thrown,
      );
      if (error?.code !== 'SCHEMA_FENCED') break;
      const [name] = suggested(error.message, 'release');
      expect(released, `the fence still refuses ${sql}`).not.toContain(name);
      released.add(name);
      await app.operate('finalize', name);
      count('release from the fence');
    }
  }
}
