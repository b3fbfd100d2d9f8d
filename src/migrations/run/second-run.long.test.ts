import { describe, expect, test } from 'vitest';
import type { World } from '../../../proof/sim/world/world.ts';
import { Deployments } from '../../../test/support/migrations/advice/deployments.ts';
import { story, until } from '../../../test/support/migrations/copies.ts';
import { NAMES, REBUILD, RUN_TWICE, TABLES } from '../../../test/support/migrations/second-run.ts';
import { ignoreFailure, must } from '../../common/base/index.ts';
import { codeMigration, type Step, sqlMigration } from '../index.ts';

const ONE_NODE = { nodes: 1, addresses: 1 };

/** Returns a release whose function runs the SQL that `sqlOf` returns for its first, second, … run. */
function release(sqlOf: (run: number) => string, afterSql?: (run: number) => void): Step[] {
  let runs = 0;
  const change = codeMigration('2_change', {
    kind: 'expand',
    revision: 1,
    mayLoseRows: ['role', 'member'],
    async run(tx) {
      const run = ++runs;
      await tx.executeMultiple(sqlOf(run)).finally(() => afterSql?.(run));
    },
  });
  return [sqlMigration('1_tables', TABLES), change];
}

function cutOff({ network }: World, host: string): void {
  network.kill(host);
  network.blackhole((from, to) => from === host || to === host);
}

describe.each(Object.entries(RUN_TWICE))('a function that runs twice (%s)', (_, { sql, names }) => {
  // The delays reach from the end of the first run to the commit of the second.
  describe.each([0, 5, 40, 60, 80, 160])(
    'is applied once if, %d ms after its first run,',
    (delayMs) => {
      test.each(['leader', 'client'])('the %s dies', (victim) =>
        story(delayMs, async (world) => {
          const app = new Deployments(world, 'app');
          let isDead = false;
          const kill = (): void => {
            cutOff(world, victim === 'client' ? 'app-app-0' : must(world.fleet.leader).address);
            isDead = true;
          };
          const entries = release(
            () => sql,
            (run) => {
              if (run === 1) world.scheduler.after(delayMs, kill);
            },
          );
          const first = app.start(entries);
          first.schema.ready().catch(ignoreFailure);
          await until(world, 'the fault', () => isDead);
          const survivor = victim === 'client' ? app.start(entries) : first;
          await survivor.schema.ready();
          expect(await app.tool.first(NAMES)).toMatchObject({ names });
        }),
      );
    },
  );

  test('is applied once if many instances start together', () =>
    story(
      1,
      async (world) => {
        const app = new Deployments(world, 'app');
        const entries = release(() => sql);
        await Promise.all(Array.from({ length: 20 }, () => app.start(entries).schema.ready()));
        expect(await app.tool.first(NAMES)).toMatchObject({ names });
      },
      ONE_NODE,
    ));
});

test.each<[string, (run: number) => string]>([
  [
    'makes up another name in each run',
    (
      run,
    ) => `alter table role rename to old_${run}; create table archive as select * from old_${run};
      drop table old_${run}; alter table member drop role`,
  ],
  [
    'fails without the actions',
    () => `${RUN_TWICE.archive.sql}; alter table member add rank not null`,
  ],
])('a function that %s is applied', (_, sqlOf) =>
  story(
    2,
    async (world) => {
      const app = new Deployments(world, 'app');
      expect(await app.run(release(sqlOf))).toBeUndefined();
      expect(await app.tool.first(NAMES)).toMatchObject({ names: null });
    },
    ONE_NODE,
  ),
);

test('a rebuild that has thrown after its DROP loses nothing in its next runs', () =>
  story(
    3,
    async (world) => {
      const app = new Deployments(world, 'app');
      const entries = release((run) =>
        run === 1 ? REBUILD.replace('rename', 'mistake') : REBUILD,
      );
      await app.run(entries);
      expect(await app.run(entries)).toBeUndefined();
      expect(await app.tool.first(NAMES)).toMatchObject({ names: 'Ada,Bob' });
    },
    ONE_NODE,
  ));
