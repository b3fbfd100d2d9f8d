import { expect, onTestFinished, test, vi } from 'vitest';
import type { World } from '../../../proof/sim/world/world.ts';
import { Copy, story, until } from '../../../test/support/migrations/copies.ts';
import { schemaAccess } from '../../client/index.ts';
import { must, QuorateError } from '../../common/base/index.ts';
import {
  changeColumns,
  codeMigration,
  defineMigrations,
  nodeTask,
  operate,
  sqlMigration,
} from '../index.ts';

const USER = sqlMigration('0001_user', 'create table user (email text, old text)');
const DROP = sqlMigration('0002_drop', 'alter table user drop old');
const UNIQUE = 'create unique index user_email on user (email)';
const DUPLICATES = "insert into user (email) values ('a'), ('a')";
const R1 = defineMigrations({ entries: [USER] });
const R2 = defineMigrations({ entries: [USER, DROP] });
const R3 = defineMigrations({ entries: [USER, DROP, sqlMigration('0003_email', UNIQUE)] });

async function oldInstance(world: World, database = 'app'): Promise<Copy> {
  const old = new Copy(world, 'old', R1, {}, 'client', database);
  await old.schema.ready();
  return old;
}

function untilReason(world: World, { schema }: Copy, text: string): Promise<void> {
  return until(world, text, () => schema.readiness.reason.includes(text));
}

function isolate({ network }: World, host: string): void {
  network.blackhole((from, to) => from === host || to === host);
}

test.each([
  { old: 'has ended', elects: false, state: 'serving' },
  { old: 'has ended', elects: true, state: 'serving' },
  { old: 'runs', elects: true, state: 'waiting' },
  { old: 'is silent', elects: false, state: 'waiting' },
])('if the old client $old (election: $elects), the new one is $state', ({ old, elects, state }) =>
  story(51, async (world) => {
    await oldInstance(world);
    const next = new Copy(world, 'new', R2);
    await untilReason(world, next, 'replication included');
    if (old === 'has ended') world.network.kill('app-old');
    if (old !== 'runs') isolate(world, 'app-old');
    if (elects) {
      const leader = must(world.fleet.leader);
      isolate(world, leader.address);
      await until(world, 'an election', () => (world.fleet.leader ?? leader) !== leader);
    }
    await world.sleep(state === 'serving' ? 5_000 : 15_000);
    expect(next.schema.readiness.state).toBe(state);
  }),
);

test.each([
  { role: 'follower', needs: 'nothing', state: 'serving' },
  { role: 'leader', needs: 'nothing', state: 'serving' },
  { role: 'follower', needs: 'the policy absent', state: 'waiting' },
  { role: 'follower', needs: 'a task', state: 'waiting' },
])(
  'if an old $role is killed, and $needs requires it back, the new release is $state',
  ({ role, needs, state }) =>
    story(59, async (world) => {
      const members = await world.client('asker').cluster.members();
      const leader = must(world.fleet.leader).address;
      const { id, address } = must(
        members.find((each) => (each.address === leader) === (role === 'leader')),
      );
      const then = 'alert';
      const policy =
        needs === 'the policy absent' ? ({ absent: { waitMs: 60_000, then } } as const) : {};
      await new Copy(world, `${id}`, R1, { policy }, 'node').schema.ready();
      const task = nodeTask('export', { once: 'node', run: () => undefined });
      const entries = [USER, task, sqlMigration(DROP.name, DROP.sql, { after: [task.name] })];
      const next = new Copy(world, 'new', needs === 'a task' ? defineMigrations({ entries }) : R2);
      await world.sleep(8_000);
      expect(next.schema.readiness.state).toBe('waiting');
      const hosts = [address, `app-${id}`];
      world.network.kill(`app-${id}`);
      world.network.blackhole((from, to) => hosts.includes(from) || hosts.includes(to));
      await until(world, 'a leader', () => (world.fleet.leader?.address ?? address) !== address);
      await world.sleep(state === 'serving' ? 5_000 : 8_000);
      expect(next.schema.readiness.state).toBe(state);
    }),
);

test('the policy excludes older instances only after the dry run has passed', () =>
  story(52, async (world) => {
    const { database } = await oldInstance(world);
    await database.execute(DUPLICATES);
    const then = 'exclude';
    const next = new Copy(world, 'new', R3, {
      policy: { lagging: { waitMs: 1, then } },
    });
    await untilReason(world, next, 'UNIQUE constraint failed');
    await world.sleep(3_000);
    await database.execute('delete from user');
    await next.schema.ready();
    await expect(database.execute(DUPLICATES)).rejects.toMatchObject({ code: 'SCHEMA_FENCED' });
  }));

test('a function does not stop a rollout, but is reported as untested', () =>
  story(55, async (world) => {
    const { database } = await oldInstance(world);
    await database.execute(DUPLICATES);
    const code = codeMigration('0003_code', { revision: 1, run: () => Promise.resolve() });
    const entries = [USER, sqlMigration('0002_email', UNIQUE), code];
    const next = new Copy(world, 'new', defineMigrations({ entries }));
    await untilReason(world, next, 'UNIQUE constraint failed');
    await database.execute('delete from user');
    await untilReason(world, next, '0003_code is a function');
    expect(next.schema.readiness.state).toBe('waiting');
    expect(next.schema.readiness.reason).not.toContain('expect about');
    const [{ pending }] = await next.schema.status();
    expect(pending[0].trial?.outcome).toBe('partial');
  }));

test.each([
  {
    part: 'the repeatable SQL',
    release: {
      entries: [USER, DROP],
      repeatable: [UNIQUE.replace('index', 'index if not exists')],
    },
    reason: 'UNIQUE constraint failed',
  },
  {
    part: 'the check before a function',
    release: {
      entries: [
        USER,
        DROP,
        codeMigration('0003_code', {
          revision: 1,
          run: () => Promise.resolve(),
          checks: { before: [{ sql: 'select email from user', message: 'users are left' }] },
        }),
      ],
    },
    reason: 'users are left',
  },
])('a release is not ready while $part would fail', ({ release, reason }) =>
  story(60, async (world) => {
    const { database } = await oldInstance(world);
    await database.execute(DUPLICATES);
    const next = new Copy(world, 'new', defineMigrations(release));
    await untilReason(world, next, reason);
    expect(next.schema.readiness.state).toBe('not-ready');
    await database.execute('delete from user');
    await until(world, 'readiness', () => next.schema.readiness.state === 'waiting');
    await database.close();
    await next.schema.ready();
  }),
);

test('repeatable SQL may use a table that another namespace has yet to create', () =>
  story(61, async (world) => {
    await oldInstance(world);
    const repeatable = ['create view if not exists notes as select * from note'];
    const note = sqlMigration('0001_note', 'create table note (text)');
    const other = (...entries: (typeof note)[]) =>
      defineMigrations({ namespace: 'notes', entries });
    const first = sqlMigration('0000_tag', 'create table tag (text)');
    await new Copy(world, 'old-notes', other(first)).schema.ready();
    const app = defineMigrations({ entries: [USER, DROP], repeatable });
    const next = new Copy(world, 'new', app, { migrations: [app, other(first, note)] });
    await until(world, 'readiness', () => next.schema.readiness.state === 'waiting');
  }));

test('migrations after a function are tried, and the policy warns before it excludes', () =>
  story(58, async (world) => {
    const { database } = await oldInstance(world);
    await database.execute(DUPLICATES);
    const code = codeMigration('0002_code', {
      revision: 1,
      run: async (tx) => void (await tx.execute('delete from user where rowid > 1')),
      mayLoseRows: ['user'],
    });
    const entries = [USER, code, sqlMigration('0003_email', UNIQUE)];
    const then = 'exclude';
    let warnings = '';
    const next = new Copy(world, 'new', defineMigrations({ entries }), {
      policy: { lagging: { waitMs: 1, then } },
      onEvent: ({ kind }) => {
        if (kind === 'excluded') warnings = next.warnings.join('\n');
      },
    });
    await next.schema.ready();
    expect(warnings).toMatch(/^the dry run is incomplete.*0002_code.*0003_email.*UNIQUE/m);
  }));

test('a dry run that cannot finish has not passed, unless an operator skips it', () =>
  story(53, async (world) => {
    const { database } = await oldInstance(world);
    const dryRun = vi
      .spyOn(Object.getPrototypeOf(schemaAccess(database)), 'dryRun')
      .mockRejectedValue(new QuorateError('TIMEOUT', 'the dry run has timed out'));
    onTestFinished(() => dryRun.mockRestore());
    const next = new Copy(world, 'new', R2);
    await untilReason(world, next, 'quorate migrate skip-dry-run 0002_drop');
    expect(next.schema.readiness.state).toBe('not-ready');
    const decision = { namespace: 'app', value: DROP.name, by: 'operator', reason: '' };
    await operate(database, { action: 'skip-dry-run', ...decision });
    await until(world, 'readiness', () => next.schema.readiness.state === 'waiting');
  }));

test('with tenants, a release is ready only once its dry run has passed on all of them', () =>
  story(54, async (world) => {
    await oldInstance(world);
    await oldInstance(world, 'tenant-1');
    const { database } = await oldInstance(world, 'tenant-2');
    await database.execute(DUPLICATES);
    const next = new Copy(world, 'new', R3, { databases: 'tenant-*' });
    await untilReason(world, next, 'database tenant-2: 0003_email');
    expect(next.schema.readiness.state).toBe('not-ready');
    await database.execute('delete from user');
    await until(world, 'readiness', () => next.schema.readiness.state === 'waiting');
  }));

test('the dry run of a tenant has its repeatable SQL before the last contracts', () =>
  story(58, async (world) => {
    const old = await oldInstance(world);
    await (await oldInstance(world, 'tenant-1')).database.close();
    const entries = [
      USER,
      sqlMigration('0002_stop', 'create table seen (mail)', { kind: 'breaking' }),
      ...changeColumns('0003_mail', 'user.email to mail text set mail = email, email = mail'),
    ];
    const repeatable = [
      'create trigger if not exists t after insert on user begin insert into seen values (new.mail); end',
    ];
    const options = { databases: 'tenant-*' };
    const bad = new Copy(world, 'bad', defineMigrations({ entries, repeatable }), options);
    await untilReason(world, bad, 'database tenant-1: repeatable');
    expect(bad.schema.readiness.state).toBe('not-ready');
    await bad.database.close();

    entries.push(sqlMigration('0004_after', 'select 1', { kind: 'breaking' }));
    const next = new Copy(world, 'new', defineMigrations({ entries, repeatable }), options);
    await until(world, 'readiness', () => next.schema.readiness.state === 'waiting');
    await old.database.close();
    await world.sleep(20_000);
    const tenant = schemaAccess(next.database).observer('tenant-1');
    expect(await tenant.query("select 1 from sqlite_schema where name = 't'")).toHaveLength(1);
    await tenant.close();
  }));

test('the policy excludes nobody for a contract while a tenant lacks an earlier migration', () =>
  story(56, async (world) => {
    const old = await oldInstance(world);
    const { database } = await oldInstance(world, 'tenant-1');
    await database.execute(DUPLICATES);
    await database.close();
    const entries = [
      USER,
      sqlMigration('0002_email', UNIQUE, { kind: 'auto' }),
      sqlMigration('0003_drop', DROP.sql, { kind: 'contract' }),
    ];
    const then = 'exclude';
    const next = new Copy(world, 'new', defineMigrations({ entries }), {
      databases: 'tenant-*',
      policy: { lagging: { waitMs: 1, then } },
    });
    await world.sleep(10_000);
    expect(next.count('excluded')).toBe(0);
    await old.database.query('select old from user');
    const tenant = schemaAccess(old.database).observer('tenant-1');
    await tenant.execute('delete from user');
    const decision = { namespace: 'app', value: '0002_email', by: 'operator', reason: '' };
    await operate(tenant, { action: 'repair', ...decision });
    await tenant.close();
    await until(world, 'the exclusion', () => next.count('excluded') > 0);
  }));

test('with tenants, the policy finishes a breaking rollout', () =>
  story(57, async (world) => {
    await oldInstance(world);
    const tenant = await oldInstance(world, 'tenant-1');
    await tenant.database.close();
    const then = 'exclude';
    const next = new Copy(world, 'new', R3, {
      databases: 'tenant-*',
      policy: { lagging: { waitMs: 1, then } },
    });
    await until(world, 'the rollout', () => next.schema.readiness.state === 'serving');
    expect(next.count('excluded')).toBe(1);
  }));
