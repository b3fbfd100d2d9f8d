import { expect, test } from 'vitest';
import { TestClock } from '../../../test/fakes/test-clock.ts';
import type { CallOptions, SchemaAccess } from '../../client/index.ts';
import { QuorateError, SERVING } from '../../common/base/index.ts';
import { defineMigrations } from '../define.ts';
import { SchemaClient } from '../schema-client.ts';
import { Coordinator } from './coordinator.ts';
import { DryRuns } from './dry-runs.ts';

function withoutLeader() {
  const clock = new TestClock();
  const asked: string[] = [];
  const access: SchemaAccess = {
    schemaRequest: (json, options: CallOptions = {}) =>
      new Promise((_, reject) => {
        asked.push(Object(JSON.parse(json)).op);
        const { signal, timeoutMs = 0 } = options;
        signal?.addEventListener('abort', () => reject(signal.reason));
        clock.after(timeoutMs, () => reject(new QuorateError('TIMEOUT', 'no answer')));
      }),
    dryRun: () => Promise.reject(new Error('not asked')),
    declare: () => undefined,
    openMigration: () => Promise.reject(new Error('nothing begins')),
    observer: () => {
      throw new Error('nothing is looked at');
    },
  };
  const client = new SchemaClient(access);
  const coordinator = new Coordinator({
    client,
    dryRuns: new DryRuns({ client, clock }),
    clock,
    random: { float: () => 0.5, uint32: () => 7 },
    migrations: [defineMigrations({ entries: [] })],
    history: {
      syncLists: () => Promise.resolve(false),
      token: () => Promise.resolve(undefined),
    },
    participant: { id: 'a', kind: 'client', boot: '1', release: '' },
    mode: 'coordinate',
    onEvent: () => undefined,
    onReadiness: () => undefined,
    readinessCheck: { check: async () => SERVING },
  });
  coordinator.start();
  return { clock, asked, coordinator };
}

test('without a leader an instance closes within seconds, and tries at least once to deregister', async () => {
  const { clock, asked, coordinator } = withoutLeader();
  const startedAt = clock.now();
  await clock.until(coordinator.close());
  expect(asked).toEqual(['register', 'leave']);
  expect(clock.now() - startedAt).toBeLessThan(5_000);
});

test('closing ends a wait for the schema, also before the first answer of a leader', async () => {
  const { clock, coordinator } = withoutLeader();
  let failure: unknown;
  coordinator.ready().catch((error: unknown) => {
    failure = error;
  });
  await clock.until(coordinator.close());
  expect(failure).toMatchObject({ code: 'CLOSED' });
});
