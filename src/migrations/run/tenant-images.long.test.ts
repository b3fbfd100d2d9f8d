import { expect, test } from 'vitest';
import type { World } from '../../../proof/sim/world/world.ts';
import { story } from '../../../test/support/migrations/copies.ts';
import { instance } from '../../../test/support/migrations/instance.ts';
import { ordinaryMigration } from '../../../test/support/migrations/ordinary-migrations.ts';
import { contentOf } from '../../../test/support/migrations/test-databases.ts';
import { seedsOr } from '../../../test/support/seeds.ts';
import type { Client, SchemaEvent, SchemaOptions } from '../../client/index.ts';
import {
  batchMigration,
  codeMigration,
  defineMigrations,
  type Migrations,
  sqlMigration,
} from '../index.ts';
import type { Step } from '../steps.ts';

/* The oracle is a replay of the same migrations, in a database that follows no template. */

const ITEM = 'create table item (id integer primary key, name, added default current_timestamp)';
const SEED = `insert into item values (1, 'lamp', '2020-01-01')`;
const RUNS = 'select count(distinct run_id) as runs from __quorate_schema_history';

function listOf(steps: readonly (string | Step)[], repeatable: string[] = []): Migrations {
  const entries = steps.map((step, i) =>
    typeof step === 'string' ? sqlMigration(`000${i + 1}`, step) : step,
  );
  return defineMigrations({ entries, repeatable });
}

class Service {
  readonly client: Client;
  readonly #world: World;
  readonly #migrations: Migrations;

  constructor(world: World, id: string, migrations: Migrations) {
    this.client = instance(world, id);
    this.#world = world;
    this.#migrations = migrations;
  }

  async start(): Promise<this> {
    const schema = { migrations: this.#migrations, databases: 'customer-*' };
    await this.client.database('customer-template', { schema }).schema?.ready();
    // The first pass over all tenants would take part in the migrations of one that is created meanwhile.
    await this.#world.sleep(500);
    return this;
  }

  async create(name: string, more: Partial<SchemaOptions> = {}) {
    const schema = { migrations: this.#migrations, ...more };
    await using database = this.client.database(name, { schema, rows: 'plain' });
    await database.schema?.ready();
    const isCopy = (await database.first(RUNS))?.runs === 1;
    return { isCopy, content: await contentOf(database) };
  }
}

/** Creates two tenants on different instances. Returns whether the second is a copy, which must equal a replay. */
async function isCopied(world: World, migrations: Migrations): Promise<boolean> {
  const one = await new Service(world, 'one', migrations).start();
  const other = await new Service(world, 'two', migrations).start();
  expect((await one.create('customer-1')).isCopy).toBe(false);
  const second = await other.create('customer-2');
  if (second.isCopy) expect(second.content).toEqual((await other.create('replay')).content);
  return second.isCopy;
}

test.each(seedsOr(4))('a copied tenant has what a replay gives, seed %i', async (seed) => {
  await story(seed, async (world) => {
    const { first, files } = ordinaryMigration(seed);
    expect(await isCopied(world, listOf([first, ...files]))).toBe(true);
  });
});

const BACKFILL = batchMigration('0003', {
  table: 'item',
  key: 'id',
  rows: 10,
  run: 'update item set name = upper(name) where id > :after and id <= :upto',
});
const VIEW = 'drop view if exists names; create view names as select name from item';

test.for<[string, Migrations]>([
  ['seed rows and a backfill', listOf([ITEM, SEED, BACKFILL])],
  ['a full-text index', listOf([ITEM, 'create virtual table f using fts5 (a)'])],
  ['repeatable SQL', listOf([ITEM, SEED], [VIEW])],
])('a tenant with %s is copied', async ([, migrations]) => {
  await story(1, async (world) => expect(await isCopied(world, migrations)).toBe(true));
});

test.for<[string, string | Step]>([
  ['the time in a default', `insert into item (name) values ('lamp')`],
  ['the time zone', `insert into item values (1, 2, datetime(0, 'unixepoch', 'localtime'))`],
  ['random()', 'insert into item values (1, random(), 3)'],
  ['a function', codeMigration('0002', { revision: 1, run: () => Promise.resolve() })],
])('a tenant with %s is migrated', async ([, step]) => {
  await story(2, async (world) => expect(await isCopied(world, listOf([ITEM, step]))).toBe(false));
});

test('no row of the template or of another tenant reaches a tenant', async () => {
  await story(3, async (world) => {
    const service = await new Service(world, 'one', listOf([ITEM, SEED, BACKFILL])).start();
    const tool = instance(world, 'tool');
    const addTo = (name: string) =>
      tool.database(name).execute(`insert into item values (9, 8, 7)`);
    await addTo('customer-template');
    let added: Promise<unknown> | undefined;
    const onEvent = (event: SchemaEvent): void => {
      if (event.kind === 'committed') added ??= addTo('customer-1');
    };
    await service.create('customer-1', { onEvent });
    await added;
    const tenants = [await service.create('customer-2')];
    await addTo('customer-2');
    tenants.push(await service.create('customer-3'));
    expect(tenants.map(({ isCopy }) => isCopy)).toEqual([false, true]);
    for (const { content } of tenants) expect(content.item).toHaveLength(1);
  });
});

test('a copy reports each migration, runs the hooks, and records its own time and instance', async () => {
  await story(4, async (world) => {
    const migrations = listOf([ITEM, SEED]);
    const one = await new Service(world, 'one', migrations).start();
    const two = await new Service(world, 'two', migrations).start();
    await using open = one.client.database('customer-1', { schema: { migrations } });
    await open.schema?.ready();
    await world.sleep(5_000);
    const seen: string[] = [];
    const { isCopy } = await two.create('customer-2', {
      onEvent: (event) => event.kind === 'committed' && seen.push(event.name),
      hooks: { afterAll: () => void seen.push('afterAll') },
    });
    expect([isCopy, ...seen]).toEqual([true, '0001', '0002', 'afterAll']);
    const history = 'select by_participant as by, finished_ms as ms from __quorate_schema_history';
    const copy = two.client.database('customer-2');
    const [original, own] = [await open.first(history), await copy.first(history)];
    expect(own?.by).toBe('two');
    expect(Number(own?.ms)).toBeGreaterThan(Number(original?.ms) + 4_000);
    expect(await copy.query("select 1 from __quorate_schema_member where id = 'one'")).toEqual([]);
  });
});

test.each([0, 5, 10, 15])('a leader that stops %i ms into a copy loses nothing', async (ms) => {
  await story(5, async (world) => {
    const service = await new Service(world, 'one', listOf([ITEM, SEED])).start();
    const first = await service.create('customer-1');
    const { leader } = world.fleet;
    world.scheduler.after(ms, () => leader?.stop(false));
    expect((await service.create('customer-2')).content).toEqual(first.content);
  });
});

test('migrations that only one tenant gets do not reach the next', async () => {
  await story(6, async (world) => {
    const migrations = listOf([ITEM, SEED]);
    const licence = sqlMigration('0001', `create table licence as select 'customer 1' as holder`);
    const extra = defineMigrations({ namespace: 'extra', entries: [licence] });
    const service = await new Service(world, 'one', migrations).start();
    await using open = service.client.database('customer-1', { schema: { migrations } });
    await open.schema?.ready();
    await service.create('customer-1', { migrations: extra });
    const { content } = await service.create('replay');
    expect(await service.create('customer-2')).toEqual({ isCopy: true, content });
  });
});
