import { expect, test } from 'vitest';
import type { World } from '../../../proof/sim/world/world.ts';
import { Copy, story, until } from '../../../test/support/migrations/copies.ts';
import { instance } from '../../../test/support/migrations/instance.ts';
import type { Client, Database, Schema, SchemaOptions } from '../../client/index.ts';
import { must } from '../../common/base/index.ts';
import {
  defineMigrations,
  type Migrations,
  nodeTask,
  operate,
  planMigrations,
  sqlMigration,
} from '../index.ts';

const NOTE = sqlMigration('0001_note', 'create table note (id integer primary key, text text)', {
  kind: 'expand',
});
const STAR = sqlMigration('0002_star', 'alter table note add column star integer', {
  kind: 'expand',
});
const DROP = sqlMigration('0003_drop', 'alter table note drop column text', { kind: 'contract' });
const R1 = defineMigrations({ entries: [NOTE] });
const R2 = defineMigrations({ entries: [NOTE, STAR] });
const CUSTOMERS = Array.from({ length: 6 }, (_, i) => `customer-${i}`);
const INSERT = "insert into note (text) values ('call')";

/** An instance of a release that serves all customers. */
class Service {
  readonly client: Client;
  readonly schema: Schema;

  constructor(world: World, id: string, migrations: Migrations, more: Partial<SchemaOptions> = {}) {
    this.client = instance(world, id);
    const schema = { migrations, release: id, databases: 'customer-*', ...more };
    this.schema = must(this.client.database('customer-template', { schema }).schema);
  }

  async create(name: string, migrations: Migrations): Promise<void> {
    await using database = this.client.database(name, { schema: { migrations } });
    await database.schema?.ready();
  }

  everywhere(sql: string): Promise<unknown> {
    return Promise.all(CUSTOMERS.map((name) => this.client.database(name).execute(sql)));
  }
}

async function oldService(world: World): Promise<Service> {
  const old = new Service(world, 'old', R1);
  await old.schema.ready();
  for (const name of CUSTOMERS) await old.create(name, R1);
  return old;
}

async function columnsOf(database: Database): Promise<string> {
  const rows = await database.query("select name from pragma_table_info('note')");
  return rows.map(({ name }) => name).join();
}

/** Waits until the table has these columns in all databases. */
async function untilColumns(world: World, columns: string): Promise<void> {
  const tool = instance(world, 'tool');
  for (const name of CUSTOMERS) {
    while ((await columnsOf(tool.database(name))) !== columns) await world.sleep(500);
  }
}

test('a new column reaches all databases at once, and a contract only after the old release has ended', async () => {
  await story(41, async (world) => {
    const old = await oldService(world);
    await old.everywhere(INSERT);
    const migrations = defineMigrations({ entries: [NOTE, STAR, DROP] });
    const fresh = new Service(world, 'fresh', migrations);
    // These requests come before the template is migrated, and before the pass over all databases.
    await fresh.everywhere('insert into note (star) values (1)');
    await until(world, 'readiness', () => fresh.schema.readiness.state === 'serving');
    // A customer of the new release, which the old one has never seen.
    for (const name of ['a', 'b', 'c']) await fresh.create(`customer-${name}`, migrations);
    await world.sleep(15_000);
    await old.everywhere(INSERT);
    await old.client.database('customer-a').transaction((tx) => tx.execute(INSERT));
    await old.client
      .database('customer-b')
      .transaction((tx) => tx.query('select text from note'), { mode: 'read' });
    await (await old.client.database('customer-c').connection()).execute(INSERT);
    await old.client.close();
    await untilColumns(world, 'id,star');
    const late = new Service(world, 'late', R1);
    await expect(late.everywhere(INSERT)).rejects.toMatchObject({ code: 'SCHEMA_FENCED' });
  });
});

test('after a rename each release uses its own name in all databases', async () => {
  await story(47, async (world) => {
    const old = await oldService(world);
    await old.everywhere(INSERT);
    const body = sqlMigration('0002_body', 'alter table note rename column text to body', {
      kind: 'expand',
    });
    const fresh = new Service(world, 'fresh', defineMigrations({ entries: [NOTE, body] }));
    await until(world, 'readiness', () => fresh.schema.readiness.state === 'serving');
    await fresh.everywhere("insert into note (body) values ('mail')");
    await old.everywhere(INSERT);
    for (const name of CUSTOMERS) {
      const seen = await old.client.database(name).query('select text from note order by id');
      expect(seen.map(({ text }) => text)).toEqual(['call', 'mail', 'call']);
    }
  });
});

test('a statement that only one customer has caused protects all, also from a tool and after an election', async () => {
  await story(42, async (world) => {
    const old = await oldService(world);
    const positional = "insert into note values (null, 'call')";
    await old.client.database('customer-3').execute(positional);
    const { leader } = world.fleet;
    leader?.stop(false);
    world.scheduler.after(500, () => void leader?.start('resume'));
    await world.sleep(12_000);
    const fresh = new Service(world, 'fresh', R2);
    const tool = instance(world, 'migrate').database('customer-1', { schema: { migrations: R2 } });
    await world.sleep(10_000);
    expect(fresh.schema.readiness).toMatchObject({
      state: 'waiting',
      reason: expect.stringContaining('a statement in another database that 0002_star would break'),
    });
    // Every token of the template can read that reason, so only a dry run quotes the statement.
    const template = instance(world, 'planner').database('customer-template');
    const plans = await planMigrations(template, [R2], { dryRun: true });
    expect(JSON.stringify(plans)).toContain('table note has 3 columns but 2 values were supplied');
    await old.everywhere(positional);
    await old.client.close();
    await tool.schema?.ready();
    await untilColumns(world, 'id,text,star');
  });
});

test('a database that cannot be migrated stops the roll-out, but not the other customers', async () => {
  await story(43, async (world) => {
    const old = await oldService(world);
    await old.client.database('customer-2').execute('insert into note (text) values (null)');
    const checks = {
      before: [{ sql: 'select id from note where text is null', message: 'empty note' }],
    };
    const star = sqlMigration('0002_star', 'alter table note add column star integer', {
      kind: 'expand',
      checks,
    });
    const fresh = new Service(world, 'fresh', defineMigrations({ entries: [NOTE, star] }));
    await until(world, 'the failure', () => fresh.schema.readiness.reason.includes('empty note'));
    expect(fresh.schema.readiness).toMatchObject({
      state: 'not-ready',
      reason: expect.stringContaining('customer-2 cannot be migrated'),
    });
    const read = (name: string) => fresh.client.database(name).query('select star from note');
    await expect(read('customer-2')).rejects.toThrow('empty note');
    await read('customer-1');
    await old.everywhere(INSERT);
    await old.client.close();
    await until(world, 'readiness', () => fresh.schema.readiness.state === 'serving');
  });
});

test('repeatable SQL reaches all databases, and an older release does not bring back its own', async () => {
  await story(44, async (world) => {
    const release = (value: number): Migrations =>
      defineMigrations({
        entries: [NOTE],
        repeatable: [`drop view if exists made; create view made as select ${value} as value`],
      });
    const old = new Service(world, 'old', release(1));
    await old.schema.ready();
    for (const name of CUSTOMERS) await old.create(name, release(1));
    const fresh = new Service(world, 'fresh', release(2));
    await world.sleep(20_000);
    for (const name of CUSTOMERS) {
      const made = await fresh.client.database(name).first('select value from made');
      expect(made?.value).toBe(2);
    }
  });
});

test('a request creates no database, and others than those of the pattern are left alone', async () => {
  await story(45, async (world) => {
    const old = await oldService(world);
    await expect(old.client.database('customer-typo').execute(INSERT)).rejects.toMatchObject({
      code: 'DATABASE_NOT_FOUND',
      outcome: 'rolled-back',
    });
    await old.client.database('other').execute('create table own (a)');
    await old.client.database('customer-5').deleteDatabase();
    await world.sleep(10_000);
    expect(await old.client.cluster.databases('*')).toEqual([
      ...CUSTOMERS.slice(0, 5),
      'customer-template',
      'other',
      'sim',
    ]);
  });
});

test('tasks are refused, since they would run for the template alone', async () => {
  await story(46, async (world) => {
    const task = nodeTask('0002_cache', { once: 'cluster', run: () => Promise.resolve() });
    const migrations = defineMigrations({ entries: [NOTE, task] });
    expect(() => new Service(world, 'old', migrations)).toThrow(
      'the task 0002_cache would not run',
    );
  });
});

test('callers without migrations may use an old name in every database while the older release runs', async () => {
  await story(48, async (world) => {
    const old = await oldService(world);
    const body = sqlMigration('0002_body', 'alter table note rename column text to body', {
      kind: 'expand',
    });
    const migrations = defineMigrations({ entries: [NOTE, body] });
    const fresh = new Service(world, 'fresh', migrations);
    await until(world, 'readiness', () => fresh.schema.readiness.state === 'serving');
    await fresh.create('customer-new', migrations);
    const tool = instance(world, 'tool');
    const names = [...CUSTOMERS, 'customer-new'];
    for (const name of names) {
      await tool.database(name).execute(INSERT);
      const all = await tool.database(name).query('select * from note', [], { rows: 'plain' });
      expect(all).toEqual([{ id: 1, text: 'call', body: 'call' }]);
    }
    await old.client.close();
    for (const name of names) {
      const hasOldName = () =>
        tool
          .database(name)
          .query('select text from note')
          .then(
            () => true,
            () => false,
          );
      while (await hasOldName()) await world.sleep(500);
    }
  });
});

test('no request comes between the migration of a database and its repeatable SQL', async () => {
  await story(49, async (world) => {
    const old = await oldService(world);
    await old.client.close();
    const trigger = `drop trigger if exists starred;
      create trigger starred after insert on note begin update note set star = 5 where id = new.id; end`;
    const fresh = new Service(
      world,
      'fresh',
      defineMigrations({ entries: [NOTE, STAR], repeatable: [trigger] }),
    );
    const writes = [];
    while (fresh.schema.readiness.state !== 'serving' || writes.length < 40) {
      writes.push(fresh.everywhere(INSERT));
      await world.sleep(10);
    }
    await Promise.all(writes);
    for (const name of CUSTOMERS) {
      const stars = await fresh.client
        .database(name)
        .query('select distinct star from note', [], { rows: 'plain' });
      expect(stars).toEqual([{ star: 5 }]);
    }
  });
});

const COLOR = sqlMigration('0003_color', 'alter table note add column color text', {
  kind: 'expand',
});

test('after a hot-fix, a new database gets the order of its template', () =>
  story(58, async (world) => {
    const hotFixed = new Service(world, 'hot-fix', defineMigrations({ entries: [NOTE, COLOR] }));
    await hotFixed.schema.ready();
    await hotFixed.schema.close();
    const value = `${STAR.name}\n${COLOR.name}`;
    const decision = { namespace: 'app', value, by: 'operator', reason: '' };
    const template = instance(world, 'tool').database('customer-template');
    await operate(template, { action: 'accept-order', ...decision });
    const migrations = defineMigrations({ entries: [NOTE, STAR, COLOR] });
    const merged = new Service(world, 'merged', migrations);
    await merged.schema.ready();
    await world.sleep(10_000);
    await merged.create('customer-1', migrations);
    await merged.client.database('customer-1').execute(INSERT);
    expect(await columnsOf(merged.client.database('customer-1'))).toBe('id,text,color,star');
    await merged.create('customer-1', migrations);
  }));

test('the first request to a database with another order than its template does not time out', () =>
  story(59, async (world) => {
    const other = sqlMigration('0003_other', 'create table other (x)', { kind: 'expand' });
    const migrations = defineMigrations({ entries: [NOTE, STAR, other] });
    for (const [name, list] of [
      ['customer-1', migrations],
      ['customer-template', defineMigrations({ entries: [NOTE, other] })],
    ] as const) {
      const { schema } = new Copy(world, name, list, {}, 'client', name);
      await schema.ready();
      await schema.close();
    }
    const merged = new Service(world, 'merged', migrations, { mode: 'wait' });
    await merged.schema.up();
    await merged.client.database('customer-1').execute(INSERT);
  }));
