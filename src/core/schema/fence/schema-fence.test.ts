import { describe, expect, it } from 'vitest';
import { packed } from '../../../../test/support/batches.ts';
import {
  Release,
  SchemaCluster,
  type Step,
} from '../../../../test/support/machine/schema-cluster.ts';
import { ReaderWorld } from '../../../../test/support/machine/world.ts';
import { declarationOf } from '../../../common/migration-rules/index.ts';
import type { Submit } from '../../machine/messages.ts';

const ONE: Step = {
  name: '0001_user',
  kind: 'expand',
  sql: "create table user(id integer primary key, name text); insert into user values (1, 'Ada'), (2, 'Bob');",
};
const BREAK: Step = {
  name: '0002_break',
  kind: 'breaking',
  sql: 'alter table user add column surname text',
};
const OLD = new Release(ONE);
const NEW = new Release(ONE, BREAK);

function declaring({ program }: Release): Partial<Submit> {
  return { declaration: declarationOf({ app: program.digest }).id };
}

/** Both releases are registered, the first migration is applied, and nothing blocks the second. */
function ready(): SchemaCluster {
  const cluster = new SchemaCluster();
  cluster.register('1', OLD);
  cluster.migrate(OLD, ONE.name);
  cluster.register('2', NEW);
  cluster.control('exclude', '1');
  settle(cluster);
  return cluster;
}

function settle({ world }: SchemaCluster): void {
  world.settle();
  world.settle();
}

describe('ways around the fence', () => {
  it('a session with a connection of its own reads the version that was judged (M16)', () => {
    const cluster = ready();
    const { world } = cluster;
    const session = { session: 4, ...declaring(NEW) };
    world.run('create temp table mine(x)', [], { session: 4 });
    expect(cluster.migrate(NEW, BREAK.name).code).toBe('done');
    // Not published yet: the session must read the schema that it was admitted for.
    expect(world.code(world.statement('select surname from user', [], session))).toBe('done');
  });

  it('a batch in a transaction that has not read yet is checked, whatever its first statement', () => {
    const cluster = ready();
    const { world } = cluster;
    const session = { session: 4, ...declaring(OLD) };
    world.run('begin', [], session);
    cluster.migrate(NEW, BREAK.name);
    const statements = ['rollback to quorate_batch', "insert into user(id, name) values (9, 'x')"];
    const batch = world.submit(
      {
        action: 'batch',
        mode: 'write',
        statements: packed(
          statements.map((sql) => ({ sql, parameters: { kind: 'positional', values: [] } })),
        ),
      },
      session,
    );
    expect(world.code(batch)).toBe('SCHEMA_FENCED');
  });

  it("policy 'read-only' also refuses a write that begins like a query", () => {
    const cluster = ready();
    const { world } = cluster;
    cluster.control('undeclared-policy', 'read-only');
    const sql = "with n(id) as (select 9) insert into user(id, name) select id, 'x' from n";
    expect(world.code(world.statement(sql))).toBe('SCHEMA_UNDECLARED');
    expect(world.code(world.statement('with n(id) as (select 9) select id from n'))).not.toBe(
      'SCHEMA_UNDECLARED',
    );
  });

  it('a registration without manifests is refused', () => {
    const cluster = ready();
    cluster.control('undeclared-policy', 'refuse');
    const participant = { id: 'x', kind: 'client', boot: 'b', release: '' };
    const answer = cluster.ask({ op: 'register', participant, manifests: [] });
    expect(answer.code).toBe('SCHEMA_BAD_REQUEST');
  });
});

describe('the fence of readers', () => {
  function reader({ world }: SchemaCluster): ReaderWorld {
    return new ReaderWorld(world.machine.directory, world.clock);
  }

  it('lets code that fits the schema begin a transaction and run queries that read no page', () => {
    const beside = reader(ready());
    const session = { session: 9, ...declaring(OLD) };
    expect(beside.code(beside.statement('begin', session))).toBe('done');
    expect(beside.code(beside.statement('select 1', session))).toBe('done');
    expect(beside.code(beside.statement('select name from user', session))).toBe('done');
    expect(beside.code(beside.statement('commit', session))).toBe('done');
    const parameters = { kind: 'positional', values: [] } as const;
    const statements = [{ sql: 'select 1', parameters }];
    const batch = beside.submit(
      { action: 'batch', mode: 'read', statements: packed(statements) },
      declaring(OLD),
    );
    expect(beside.code(batch)).toBe('done');
  });

  it('reports a database that is deleted during its lookup, and keeps working', () => {
    const cluster = ready();
    const { world } = cluster;
    const { directory } = world.machine;
    settle(cluster);
    let looks = 0;
    const find = (name: string) => {
      const store = directory.find(name);
      if (++looks === 2) {
        for (const sql of ['begin immediate', 'pragma delete_database', 'commit']) {
          world.run(sql, [], { session: 1 });
        }
        settle(cluster);
      }
      return store;
    };
    const beside = new ReaderWorld({ find }, world.clock);
    const read = () => beside.code(beside.statement('select name from user', declaring(OLD)));
    expect([read(), read(), read()]).toEqual(['done', 'SQLITE_BUSY', 'SCHEMA_UNREGISTERED']);
  });

  it('reports SCHEMA_FENCED instead of a missing column, also inside a transaction', () => {
    const cluster = ready();
    const beside = reader(cluster);
    expect(beside.code(beside.statement('select surname from user', declaring(OLD)))).toBe(
      'SQLITE_ERROR',
    );
    expect(beside.code(beside.statement('select name from user', declaring(OLD)))).toBe('done');
    cluster.migrate(NEW, BREAK.name);
    settle(cluster);
    const session = { session: 9, ...declaring(OLD) };
    expect(beside.code(beside.statement('select nonsense from user', declaring(OLD)))).toBe(
      'SCHEMA_FENCED',
    );
    beside.statement('begin', session);
    expect(beside.code(beside.statement('select nonsense from user', session))).toBe(
      'SCHEMA_FENCED',
    );
    expect(beside.code(beside.statement('select name from user', session))).toBe('SCHEMA_FENCED');
  });
});
