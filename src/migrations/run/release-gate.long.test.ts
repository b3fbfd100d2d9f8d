import { expect, onTestFinished, test, vi } from 'vitest';
import type { World } from '../../../proof/sim/world/world.ts';
import { Copy, story, undeclared, until } from '../../../test/support/migrations/copies.ts';
import { type Database, type Executor, schemaAccess } from '../../client/index.ts';
import type { DryRunReport } from '../../common/migration-rules/index.ts';
import {
  batchMigration,
  codeMigration,
  defineMigrations,
  type Step,
  sqlMigration,
} from '../index.ts';

const AUTO = { kind: 'auto' } as const;
const USER = sqlMigration('0001_user', 'create table user (id integer primary key, email, old)');
const DROP = sqlMigration('0002_drop', 'alter table user drop old', AUTO);
const NOTE = sqlMigration('0002_note', 'create table note (text)', AUTO);
const UNIQUE = sqlMigration('0003_email', 'create unique index user_email on user (email)', AUTO);
const FILL = batchMigration('0002_fill', {
  table: 'user',
  key: 'id',
  rows: 10,
  run: "update user set old = 'x' where id > :after and id <= :upto",
});
const ADD_USER = "insert into user (email) values ('a')";

async function start(world: World, id: string, ...entries: Step[]): Promise<Copy> {
  const copy = new Copy(world, id, defineMigrations({ entries: [USER, ...entries] }));
  await copy.schema.ready();
  return copy;
}

/** Calls `after` with the report of each dry run that an instance asks for, before the instance gets it. */
function onDryRun(database: Database, after: (report: DryRunReport) => unknown = () => undefined) {
  const prototype = Object.getPrototypeOf(schemaAccess(database));
  const { dryRun } = prototype;
  const spy = vi.spyOn(prototype, 'dryRun').mockImplementation(async function (
    this: unknown,
    ...args
  ) {
    const report = JSON.parse(await dryRun.apply(this, args));
    await after(report);
    return JSON.stringify(report);
  });
  onTestFinished(() => spy.mockRestore());
  return spy;
}

function slowDown({ migrations }: DryRunReport): void {
  Object.assign(migrations[0], { ms: 6_000 });
}

test.each([
  DROP,
  NOTE,
  FILL,
  sqlMigration(DROP.name, DROP.sql),
  sqlMigration(DROP.name, DROP.sql, { kind: 'contract' }),
])(
  'if a later migration fails, $name ($kind) is not applied, and the previous release serves (MI16)',
  (first) =>
    story(71, async (world) => {
      const old = await start(world, 'old');
      await old.database.execute(`${ADD_USER}, ('a')`);
      await old.schema.close();
      const next = new Copy(world, 'new', defineMigrations({ entries: [USER, first, UNIQUE] }));
      await expect(next.schema.ready()).rejects.toThrow(/0003_email.*UNIQUE constraint failed/);
      expect(next.events).toContainEqual(
        expect.objectContaining({ kind: 'failed', name: UNIQUE.name }),
      );
      const back = await start(world, 'back');
      expect(await back.database.query('select old from user')).toEqual([
        { old: null },
        { old: null },
      ]);
      expect(await back.schema.status()).toMatchObject([{ version: 1 }]);
      await back.database.execute('delete from user where id = 2');
      await back.schema.close();
      await until(world, 'the release', () => next.schema.readiness.state === 'serving');
    }),
);

test.each(['quick', 'slow'])(
  'a %s dry run is repeated on the rows that the previous release has written since (MI16)',
  (speed) =>
    story(72, async (world) => {
      const old = await start(world, 'old');
      await old.database.execute(ADD_USER);
      if (speed === 'slow') onDryRun(old.database, slowDown);
      const entries = [USER, NOTE, sqlMigration('0002b_drop', DROP.sql, AUTO), UNIQUE];
      const next = new Copy(world, 'new', defineMigrations({ entries }));
      await until(world, 'the dry run', () => next.schema.readiness.state === 'waiting');
      await old.database.execute(ADD_USER);
      await old.schema.close();
      await expect(next.schema.ready()).rejects.toThrow('UNIQUE constraint failed');
      await start(world, 'back');
    }),
);

test.each([
  { email: "'a'", outcome: 'MIGRATION_FAILED', version: 1 },
  { email: 'null', outcome: 'serves', version: 3 },
])(
  'with a client that writes $email during each dry run: $outcome (MI16)',
  ({ email, outcome, version }) =>
    story(73, async (world) => {
      const old = await start(world, 'old');
      await old.database.execute(ADD_USER);
      await old.schema.close();
      const tool = undeclared(world);
      const dryRuns = onDryRun(tool, () =>
        tool.execute(`insert into user (email) values (${email})`),
      );
      const found = await start(world, 'new', DROP, UNIQUE).then(
        () => 'serves',
        ({ code }) => code,
      );
      expect(found).toBe(outcome);
      expect(await tool.query('select version from __quorate_schema_state')).toEqual([{ version }]);
      expect(dryRuns).toHaveBeenCalledTimes(1);
    }),
);

test.each([
  { speed: 'quick', email: 'null', outcome: 'serves', version: 3 },
  { speed: 'quick', email: "'1'", outcome: 'MIGRATION_FAILED', version: 1 },
  { speed: 'slow', email: "'1'", outcome: 'MIGRATION_FAILED', version: 1 },
])(
  'a $speed dry run is repeated after an online copy, during which a client writes $email: $outcome (MI16)',
  ({ speed, email, outcome, version }) =>
    story(
      78,
      async (world) => {
        const old = await start(world, 'old');
        for (let i = 0; i < 4; i++) {
          await old.database.execute(`with recursive n(i) as (select 1 union all select i + 1 from n where i < 20)
            insert into user (email, old) select (i + ${20 * i}) || '', zeroblob(3000) from n`);
        }
        await old.schema.close();
        const tool = undeclared(world);
        if (speed === 'slow') onDryRun(tool, slowDown);
        const entries = [USER, DROP, UNIQUE];
        const next = new Copy(world, 'new', defineMigrations({ entries }));
        while (next.count('batch') === 0) await world.sleep(1);
        await tool.execute(`insert into user (email) values (${email})`);
        const found = await next.schema.ready().then(
          () => 'serves',
          ({ code }) => code,
        );
        expect(found).toBe(outcome);
        expect(await tool.query('select version from __quorate_schema_state')).toEqual([
          { version },
        ]);
      },
      { transactionBytes: 192 * 1024 },
    ),
);

test('a new database and a single quick migration need no dry run, and several files need one', () =>
  story(74, async (world) => {
    const dryRuns = onDryRun(undeclared(world));
    const files = [1, 2, 3, 4, 5, 6].map((i) =>
      sqlMigration(`001${i}_t`, `create table t${i} (x)`),
    );
    for (const [count, expected] of [
      [2, 0],
      [3, 0],
      [6, 1],
    ]) {
      await (await start(world, `r${count}`, ...files.slice(0, count))).schema.close();
      expect(dryRuns).toHaveBeenCalledTimes(expected);
    }
  }));

test('a later migration may rely on its hook', () =>
  story(75, async (world) => {
    const old = await start(world, 'old');
    await old.database.execute(`${ADD_USER}, ('a')`);
    await old.schema.close();
    const before = async (): Promise<void> =>
      void (await undeclared(world).execute('delete from user'));
    const next = await start(world, 'new', DROP, { ...UNIQUE, hooks: { before } });
    expect(next.count('committed')).toBe(2);
  }));

test('a later migration may rely on the hook after an earlier one', () =>
  story(79, async (world) => {
    const old = await start(world, 'old');
    await old.database.execute(`${ADD_USER}, ('a')`);
    const after = async (): Promise<void> =>
      void (await undeclared(world).execute('delete from user'));
    const entries = [USER, { ...DROP, hooks: { after } }, UNIQUE];
    const next = new Copy(world, 'new', defineMigrations({ entries }));
    await until(world, 'the dry run', () => next.schema.readiness.state === 'waiting');
    expect(next.warnings.join()).toContain('0003_email may need a hook or a task to run first');
    await old.schema.close();
    await until(world, 'the release', () => next.schema.readiness.state === 'serving');
  }));

test.each(['function', 'hook'])('a later migration may rely on the %s of a contract', (code) =>
  story(80, async (world) => {
    const old = await start(world, 'old');
    await old.database.execute(`${ADD_USER}, ('a')`);
    await old.schema.close();
    const clean = async (on: Executor = undeclared(world)): Promise<void> =>
      void (await on.execute('update user set email = id'));
    const [name, kind] = ['0002b_clean', 'contract'] as const;
    const contract =
      code === 'function'
        ? codeMigration(name, { kind, revision: 1, run: clean })
        : sqlMigration(name, 'select 1', { kind, hooks: { before: () => clean() } });
    const entries = [USER, NOTE, contract, sqlMigration(UNIQUE.name, UNIQUE.sql)];
    const next = new Copy(world, 'new', defineMigrations({ entries }));
    await until(world, 'the release', () => next.schema.readiness.state === 'serving');
    expect(next.count('committed')).toBe(3);
  }),
);

test('no message advises stopping older instances before the dry run has passed', () =>
  story(76, async (world) => {
    const old = await start(world, 'old');
    await old.database.execute(`${ADD_USER}, ('a')`);
    const contract = sqlMigration(DROP.name, DROP.sql, { kind: 'contract' });
    const next = new Copy(world, 'new', defineMigrations({ entries: [USER, contract, UNIQUE] }));
    await world.sleep(5_000);
    const said = (): string =>
      next.events.map((each) => ('error' in each ? each.error?.message : '')).join('\n');
    expect(said()).toContain('keep them running until');
    expect(said()).not.toContain('upgrade them');
    await old.database.execute('delete from user');
    await until(world, 'the advice', () => said().includes('upgrade them'));
  }));

test.each([
  { found: { ms: 11_000, stallMs: 12_000, exceeds: 'stallMs' }, outcome: 'MIGRATION_STALL' },
  { found: { exceeds: 'transactionBytes' }, outcome: 'MIGRATION_TOO_LARGE' },
  // The leader's limit does not include the replication.
  { found: { ms: 4_000, stallMs: 12_000, exceeds: 'stallMs' }, outcome: 'serves' },
])('a dry run that reports $found for the second file: $outcome', ({ found, outcome }) =>
  story(77, async (world) => {
    const old = await start(world, 'old');
    onDryRun(old.database, ({ migrations }) => Object.assign(migrations[1], found));
    const update = sqlMigration('0003_update', 'update user set old = 1', { kind: 'expand' });
    const code = await start(world, 'new', NOTE, update).then(
      () => 'serves',
      (error) => error.code,
    );
    expect(code).toBe(outcome);
    expect(await old.schema.status()).toMatchObject([{ version: outcome === 'serves' ? 3 : 1 }]);
  }),
);
