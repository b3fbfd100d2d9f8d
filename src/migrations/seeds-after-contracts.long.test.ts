import { expect, test } from 'vitest';
import type { World } from '../../proof/sim/world/world.ts';
import { FORMS } from '../../test/support/migrations/advice/forms.ts';
import { Copy, story, undeclared, until } from '../../test/support/migrations/copies.ts';
import {
  defineMigrations,
  type Migrations,
  operate,
  planMigrations,
  type Step,
  type StepOptions,
  sqlMigration,
} from './index.ts';

/* A migration that writes rows which an earlier, pending contract could delete or overwrite. */

const ONE_NODE = { nodes: 1, addresses: 1 };
const INIT = sqlMigration(
  '1_init',
  `create table role (name text primary key, legacy);
  create table permission (name text primary key, role references role on delete cascade);
  create table request (name);
  create trigger approve after insert on request begin insert into permission values (new.name, 'guest'); end;
  create table revocation (name);
  create trigger revoke after insert on revocation begin delete from permission; end;
  create table setting (name text primary key on conflict replace, value);
  create table note (text);
  insert into role values ('guest', 0)`,
);
const TIDY = 'delete from permission';
const SEED = "insert into permission values ('export', null)";
const NAMES = 'select name from permission';

function contract(sql = TIDY, options: StepOptions = {}): Step {
  return sqlMigration('2_tidy', sql, { kind: 'contract', mayLoseRows: true, ...options });
}

function seed(sql = SEED, kind: StepOptions['kind'] = 'expand'): Step {
  return sqlMigration('3_seed', sql, { kind });
}

function release(...steps: Step[]): Migrations {
  return defineMigrations({ entries: [INIT, ...steps] });
}

async function oldRelease(world: World): Promise<Copy> {
  const old = new Copy(world, 'old', release());
  await old.schema.ready();
  return old;
}

/** Starts a release, and returns it once it serves, waits for older instances, or has failed its dry run. */
async function deploy(world: World, id: string, migrations: Migrations): Promise<Copy> {
  const copy = new Copy(world, id, migrations);
  await until(world, 'a verdict', () => {
    const { state, reason } = copy.schema.readiness;
    return state !== 'not-ready' || /would fail|approve/.test(reason);
  });
  return copy;
}

async function column(world: World, sql: string): Promise<string> {
  return (await undeclared(world).query(sql)).map((row) => Object.values(row)[0]).join();
}

const FILTERING = `create table fresh (text); insert into fresh select * from note where text <> 'export';
  drop table note; alter table fresh rename to note`;

test.each<[string, Step[], string]>([
  ['a DELETE', [contract(), seed()], NAMES],
  ['an UPDATE', [contract("update permission set name = 'x'"), seed()], NAMES],
  ["the contract's trigger", [contract("insert into revocation values ('all')"), seed()], NAMES],
  ["the seed's trigger", [contract(), seed("insert into request values ('export')")], NAMES],
  [
    'a cascade',
    [
      contract("delete from role; insert into role values ('guest', 1)"),
      seed("insert into permission values ('export', 'guest')"),
    ],
    NAMES,
  ],
  [
    "a cascade to the seed's new table",
    [
      contract("delete from role; insert into role values ('guest', 1)"),
      seed(`create table alias (name, role references role on delete cascade);
        insert into alias values ('export', 'guest')`),
    ],
    'select name from alias',
  ],
  [
    'a conflict clause',
    [
      contract("insert into setting values ('mode', 'old')"),
      seed("insert into setting values ('mode', 'export')"),
    ],
    'select value from setting',
  ],
  [
    'a rebuild that leaves out rows',
    [contract(FILTERING), seed("insert into note values ('export')")],
    'select text from note',
  ],
  ['a function', [FORMS.function('2_tidy', 'contract', TIDY), seed()], NAMES],
])('a seed waits for a contract that could undo it through %s', (_, steps, query) =>
  story(
    90,
    async (world) => {
      const old = await oldRelease(world);
      for (const dryRun of [false, true]) {
        const [plan] = await planMigrations(old.database, [release(...steps)], { dryRun });
        expect(plan).toMatchObject({ verdict: 'waits', ok: true });
        expect(plan.findings).toContainEqual(
          expect.objectContaining({ code: 'O6', migration: '3_seed' }),
        );
      }
      const next = await deploy(world, 'next', release(...steps));
      expect(next.schema.readiness).toMatchObject({
        state: 'waiting',
        reason: expect.stringMatching(/^3_seed is waiting .*the earlier contract 2_tidy/),
      });
      await old.database.close();
      await next.schema.wait();
      expect(await column(world, query)).toBe('export');
    },
    ONE_NODE,
  ),
);

test.each(['function', 'batch', 'script'])('a seed that is a %s waits too', (form) =>
  story(
    91,
    async (world) => {
      const old = await oldRelease(world);
      const steps = [contract(), FORMS[form]('3_seed', 'expand', SEED)];
      const next = await deploy(world, 'next', release(...steps));
      expect(next.schema.readiness.state).toBe('waiting');
      expect(next.count('failed')).toBe(0);
      await old.database.close();
      await next.schema.wait();
      expect(await column(world, NAMES)).toBe('export');
    },
    ONE_NODE,
  ),
);

test.each<[string, Step[]]>([
  ['changes another table', [contract('delete from note'), seed()]],
  ['drops another table', [contract('drop table note'), seed()]],
  ['drops a column', [contract('alter table role drop legacy'), seed()]],
  ['only adds rows', [contract("insert into permission values ('read', null)"), seed()]],
  [
    'rebuilds the table with all rows',
    [
      contract(FILTERING.replace(" where text <> 'export'", ''), { mayLoseRows: [] }),
      seed("insert into note values ('export')"),
    ],
  ],
  ['is followed by no write', [contract(), seed('alter table note add tag')]],
  ['is listed later', [seed(), sqlMigration('4_tidy', TIDY, { kind: 'contract' })]],
  ['is written for the seed', [contract(TIDY, { after: ['3_seed'] }), seed()]],
  [
    'needs a contract that is written for the seed',
    [
      sqlMigration('1b_drop', 'drop table note', { kind: 'contract', after: ['3_seed'] }),
      contract(TIDY, { after: ['1b_drop'] }),
      seed(),
    ],
  ],
])('a release needs no pause if its contract %s', (_, steps) =>
  story(
    92,
    async (world) => {
      const old = await oldRelease(world);
      const [plan] = await planMigrations(old.database, [release(...steps)]);
      expect(plan.verdict).toBe('fine');
      const next = await deploy(world, 'next', release(...steps));
      expect(next.schema.readiness.state).toBe('serving');
    },
    ONE_NODE,
  ),
);

const CAREFUL = "delete from permission where name = 'fax'";

test.each<[string, Step[]]>([
  ['the option after', [contract(CAREFUL, { after: ['3_seed'] }), seed()]],
  ['an earlier number', [{ ...seed(), name: '1b_seed' }, contract(CAREFUL)]],
])('a seed that has waited is applied beside the old release with %s', (_, steps) =>
  story(
    93,
    async (world) => {
      const old = await oldRelease(world);
      const waiting = await deploy(world, 'waiting', release(contract(CAREFUL), seed()));
      expect(waiting.schema.readiness.reason).toContain('add 3_seed to');
      await waiting.database.close();
      const next = new Copy(world, 'next', release(...steps));
      await next.schema.ready();
      await old.database.close();
      await next.schema.wait();
      expect(await column(world, NAMES)).toBe('export');
    },
    ONE_NODE,
  ),
);

test.each<[string, Step[]]>([
  ['soaks', [contract(TIDY, { soakMs: 3_600_000 }), seed()]],
  [
    'soaks before a seed of the kind auto',
    [contract(TIDY, { soakMs: 3_600_000 }), seed(SEED, 'auto')],
  ],
  ['fails', [contract(TIDY, { checks: { before: [{ sql: 'select 1' }] } }), seed()]],
])('the old release is not told to stop if the contract %s', (_, steps) =>
  story(
    94,
    async (world) => {
      const old = await oldRelease(world);
      const next = await deploy(world, 'next', release(...steps));
      expect(next.schema.readiness).toMatchObject({
        state: 'not-ready',
        reason: expect.stringContaining('the earlier contract 2_tidy'),
      });
      await old.database.close();
      await world.sleep(10_000);
      expect(await column(world, NAMES)).toBe('');
    },
    ONE_NODE,
  ),
);

test('a seed follows a contract that an operator has to approve', () =>
  story(
    95,
    async (world) => {
      const old = await oldRelease(world);
      const tool = undeclared(world);
      const decided = { namespace: 'app', by: 'test', reason: '' };
      await operate(tool, { action: 'finalize-policy', value: 'manual', ...decided });
      const next = await deploy(world, 'next', release(contract(), seed()));
      expect(next.schema.readiness).toMatchObject({
        state: 'not-ready',
        reason: expect.stringContaining('quorate migrate release 2_tidy'),
      });
      await next.schema.finalize('2_tidy');
      await until(world, 'the approval', () => next.schema.readiness.state === 'waiting');
      await old.database.close();
      await next.schema.wait();
      expect(await column(world, NAMES)).toBe('export');
    },
    ONE_NODE,
  ));

test('a new tenant follows a template in which the seed has overtaken the contract', () =>
  story(
    96,
    async (world) => {
      await oldRelease(world);
      // As version 0.8.0 would have done.
      const early = new Copy(
        world,
        'early',
        release(contract(TIDY, { after: ['3_seed'] }), seed()),
      );
      await early.schema.ready();
      await early.database.close();
      const migrations = release(contract(), seed());
      await new Copy(world, 'next', migrations, { databases: 'tenant-*' }).schema.ready();
      const tenant = new Copy(world, 'tenant', migrations, {}, 'client', 'tenant-1');
      await tenant.schema.ready();
      expect(await tenant.database.query(NAMES)).toEqual([{ name: 'export' }]);
    },
    ONE_NODE,
  ));
