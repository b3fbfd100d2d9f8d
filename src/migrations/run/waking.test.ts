import { expect, test } from 'vitest';
import { TestClock } from '../../../test/fakes/test-clock.ts';
import type { SchemaAccess } from '../../client/index.ts';
import { SERVING } from '../../common/base/index.ts';
import { defineMigrations } from '../define.ts';
import { SchemaClient } from '../schema-client.ts';
import { sqlMigration } from '../steps.ts';
import { Coordinator } from './coordinator.ts';
import { DryRuns } from './dry-runs.ts';

const WAITING = { namespace: 'app', version: 0, floor: 0, generation: 0, canServe: false };
const BLOCKED = { code: 'SCHEMA_TOO_OLD', reason: '1 is to be applied next', pending: ['1'] };

test('an instance that waits for others registers again as soon as one of them has made progress', async () => {
  const clock = new TestClock();
  const looks: number[] = [];
  let token = 'a';
  const access: SchemaAccess = {
    schemaRequest: (json) => {
      if (Object(JSON.parse(json)).op === 'register') looks.push(clock.now());
      return Promise.resolve(
        JSON.stringify({ declaration: 'd', namespaces: [{ ...WAITING, ...BLOCKED }] }),
      );
    },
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
    migrations: [defineMigrations({ entries: [sqlMigration('1', 'select 1')] })],
    history: {
      syncLists: () => Promise.resolve(false),
      token: () => Promise.resolve(token),
    },
    participant: { id: 'a', kind: 'client', boot: '1', release: '' },
    mode: 'wait',
    onEvent: () => undefined,
    onReadiness: () => undefined,
    readinessCheck: { check: async () => SERVING },
  });
  coordinator.start();
  await clock.advance(900);
  expect(looks).toHaveLength(1);
  await clock.advance(200);
  expect(looks).toHaveLength(2);
  token = 'b';
  await clock.advance(200);
  expect(looks).toHaveLength(3);
  await clock.until(coordinator.close());
});
