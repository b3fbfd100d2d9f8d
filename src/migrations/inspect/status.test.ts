import { expect, test } from 'vitest';
import { longTest } from '../../../test/support/long-test.ts';
import { Copy, story, until } from '../../../test/support/migrations/copies.ts';
import { type CallOptions, schemaAccess, type Transaction } from '../../client/index.ts';
import { defineMigrations } from '../define.ts';
import {
  batchMigration,
  codeMigration,
  openSchema,
  operate,
  preflight,
  type Step,
  sqlMigration,
} from '../index.ts';
import { SchemaClient } from '../schema-client.ts';
import { describeNamespace } from './description.ts';
import { readOverviewWithFailures } from './failures.ts';
import { schemaStatus } from './status.ts';

const TABLE = sqlMigration('0001_a', 'create table a (id integer primary key, x, y)', {
  kind: 'expand',
});
const OFF = sqlMigration('0002_off', 'alter table a drop column y', { kind: 'contract' });
const BY_OPERATOR = { namespace: 'app', by: 'operator', reason: '' };
const OLD = defineMigrations({ entries: [TABLE] });
const NEW = defineMigrations({ entries: [TABLE, OFF] });

longTest('of three instances, only the dead one is suggested for exclusion', () =>
  story(81, async (world) => {
    const operator = world.client('operator');
    const outside = operator.database('app');
    const [one = '', two = '', three = ''] = (await operator.cluster.members()).map(({ id }) =>
      String(id),
    );
    // A copy that registers and is never heard of again.
    const dead = new SchemaClient(schemaAccess(world.client('dead').database('app')));
    await dead.register({ id: three, kind: 'node', boot: 'b', release: '1' }, [OLD]);
    const copies = [new Copy(world, one, OLD, {}, 'node'), new Copy(world, two, NEW, {}, 'node')];
    await Promise.all(copies.map(({ schema }) => schema.ready()));
    await world.sleep(20_000);

    const [status] = await schemaStatus(outside);
    const silent = status?.participants.filter(({ silentMs = 0 }) => silentMs >= 15_000);
    expect(silent?.map(({ id }) => id)).toEqual([three]);
    const [report] = await preflight(outside, [NEW]);
    expect(report?.waits).toMatchObject([
      { migration: '0002_off', commands: [['exclude', three]] },
    ]);
    expect(report?.waits[0]?.participants.map(({ id }) => id).sort()).toEqual([one, three].sort());
    const { waits = [] } = (await copies[1]?.schema.plan())?.[0] ?? {};
    expect(waits.map(({ commands }) => commands)).toEqual([[['exclude', three]]]);
  }),
);

test('the status still lists a backfill whose instance stopped midway', () =>
  story(83, async (world) => {
    const old = new Copy(world, 'old', OLD);
    await old.schema.ready();
    await old.database.execute('insert into a (x) values (1), (2), (3), (4), (5)');
    const run = 'update a set y = x where id > :after and id <= :upto';
    const fill = batchMigration('0002_fill', { table: 'a', key: 'id', rows: 1, pauseMs: 900, run });
    const copy = new Copy(world, 'new', defineMigrations({ entries: [TABLE, fill] }));
    await until(world, 'a batch', () => copy.count('batch') > 0);
    await copy.schema.close();
    const [status] = await schemaStatus(world.client('operator').database('app'));
    expect(status).toMatchObject({
      phase: 'idle',
      pending: [{ name: '0002_fill', done: expect.any(Number), leftBehind: true }],
    });
  }));

test('a failed migration is shown after its instance has ended, until another one takes its place', () =>
  story(84, async (world) => {
    const operator = world.client('operator').database('app');
    const failed = async (namespace?: string): Promise<string[]> => {
      const { failures = [] } = await readOverviewWithFailures(operator, namespace);
      return failures.map(({ name, error }) => `${name} ${/no such table/.test(error)}`);
    };
    const run = async (...entries: Step[]): Promise<Copy> => {
      const copy = new Copy(world, entries.at(-1)?.name ?? '', defineMigrations({ entries }));
      await copy.schema.ready().catch(() => undefined);
      return copy;
    };
    const bad = (name: string): Step => sqlMigration(name, 'delete from absent');
    expect(await failed()).toEqual([]);

    // The first migration fails, so the namespace has neither a history nor a participant afterwards.
    const first = await run(bad('0001_bad'));
    expect(await failed()).toEqual([]);
    await first.schema.close();
    expect(await failed()).toEqual(['0001_bad true']);
    expect(await failed('other')).toEqual([]);

    await (await run(TABLE)).schema.close();
    expect(await failed()).toEqual([]);

    await (await run(TABLE, bad('0002_bad'))).schema.close();
    expect(await failed()).toEqual(['0002_bad true']);
    await operate(operator, { ...BY_OPERATOR, action: 'repair', value: '0002_bad' });
    expect(await failed()).toEqual([]);
  }));

test('a running backfill is shown with its rows and with the instances that wait for it', () =>
  story(82, async (world) => {
    const rows = `with recursive n (i) as (select 1 union all select i + 1 from n where i < 50)
      insert into a select i, i, null from n`;
    const fill = batchMigration('0003_fill', {
      table: 'a',
      key: 'id',
      rows: 5,
      pauseMs: 1_000,
      run: 'update a set y = x where id > :after and id <= :upto',
    });
    const entries = [TABLE, sqlMigration('0002_rows', rows, { kind: 'expand' }), fill];
    const copy = new Copy(world, 'a', defineMigrations({ entries }));
    await until(world, 'some batches', () => copy.count('batch') > 2);
    const [status] = await schemaStatus(world.client('operator').database('app'));
    expect(status).toMatchObject({
      phase: 'backfill',
      participants: [{ id: 'a', waitsFor: '0003_fill' }],
    });
    expect(status?.pending[0]?.done).toBeGreaterThanOrEqual(15);
    const progress = expect.stringMatching(/^\d\d rows backfilled$/);
    expect(status?.running).toMatchObject([{ name: '0003_fill', phase: 'backfilling', progress }]);
    expect(status?.running?.[0].ageMs).toBeGreaterThan(1_500);
    await copy.schema.ready();
    const [after] = await schemaStatus(world.client('operator-2').database('app'));
    expect(after).toMatchObject({ phase: 'idle', pending: [] });
    expect(after?.participants[0]?.waitsFor).toBeUndefined();
  }));

test('an attempt counts as failed only once it has ended (MI18)', () =>
  story(85, async (world) => {
    const run = async (tx: Transaction): Promise<void> => {
      await tx.execute('create table b (x)');
      await world.sleep(30_000);
    };
    const patient = { revision: 1, stallMs: 60_000, idleMs: 60_000, run };
    const migrations = defineMigrations({ entries: [TABLE, codeMigration('0002_b', patient)] });
    const client = world.client('app');
    const identity = { id: 'a', kind: 'client' } as const;
    const platform = { clock: world.scheduler, random: world.stream('runs') };
    const schema = openSchema(client.database('app'), { migrations }, identity, platform);
    const operator = world.client('operator').database('app');
    const described = async (options?: CallOptions) => {
      const overview = await readOverviewWithFailures(operator, undefined, options);
      const target = { servers: '', database: 'app', tls: [] };
      return describeNamespace(overview.statuses[0], overview, target);
    };
    await world.sleep(5_000);
    expect(await described()).toMatchObject({
      phase: 'applying',
      progress: [expect.stringMatching(/^0002_b: applying for \d s: statement 1$/)],
      problems: [],
    });
    expect(await described({ consistency: 'local' })).toMatchObject({
      progress: ['0002_b: an attempt has begun, and is not known to have ended'],
      problems: [],
    });

    await client.close();
    await world.sleep(1_000);
    expect(await described()).toMatchObject({
      progress: [],
      problems: [{ isFailure: true, text: expect.stringContaining('did not finish') }],
    });
    await schema.close();
  }));
