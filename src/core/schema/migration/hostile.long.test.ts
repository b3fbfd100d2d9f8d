import { describe, expect, it } from 'vitest';
import {
  Backfill,
  Release,
  SchemaCluster,
  type Step,
} from '../../../../test/support/machine/schema-cluster.ts';
import { Program } from '../../../common/migration-rules/index.ts';

const TABLES: Step = {
  name: '0001',
  kind: 'expand',
  sql: `create table p(id integer primary key, v); create table c(id text primary key, p references p(id) on delete cascade) without rowid;
        insert into p values (1, 'a'), (2, 'b'); insert into c values ('x', 1), ('y', 2);`,
};

function afterwards(sql: string, more: object = {}, statements: string[] = [], name = '0002') {
  const cluster = new SchemaCluster();
  const release = new Release(TABLES, { name, kind: 'breaking', sql });
  cluster.register('1', release);
  cluster.migrate(release, '0001');
  for (const statement of statements) cluster.world.run(statement);
  if (statements.length > 0) cluster.control('accept-drift');
  return { cluster, release, result: cluster.migrate(release, name, more) };
}

describe('checks and steps of somebody else', () => {
  const HOSTILE = [
    'commit',
    'rollback',
    'delete from __quorate_schema_member',
    'delete from c returning 0',
    'create table stray(x)',
    'select 0; delete from c',
    // No values are given, so that it would compare with NULL.
    'select count(*) from c where id > :id',
  ];

  it('a check may only read: it cannot write or end the transaction', () => {
    for (const when of ['before', 'after']) {
      for (const sql of HOSTILE) {
        const { cluster, result } = afterwards('create table q(x)', {
          [when]: [{ sql, message: '' }],
        });
        const { world } = cluster;
        expect([when, sql, result.code]).toEqual([when, sql, 'MIGRATION_INVALID']);
        const session = { session: 3 };
        world.run('begin immediate', [], session);
        expect(world.rows('select count(*) from c', [], session)).toEqual([[2]]);
        const made = "select name from sqlite_schema where name in ('q', 'stray')";
        expect(world.rows(made, [], session)).toEqual([]);
      }
    }
  });

  it('a step changes rows, and neither ends the transaction nor is followed by another', () => {
    const unknown = 'update p set v = 1 where id > :after and id <= :up_to';
    for (const step of [
      'commit',
      'update p set v = 1; delete from c',
      'drop table c',
      ' ',
      unknown,
    ]) {
      const cluster = new SchemaCluster();
      const fill = new Backfill('0002', { table: 'p', key: 'id', rows: 10, run: step });
      const release = new Release(TABLES, fill);
      cluster.register('1', release);
      cluster.migrate(release, '0001');
      const answer = cluster.batch(release, fill);
      expect([step, answer.code]).toEqual([step, 'MIGRATION_INVALID']);
    }
  });

  it('the verification of a backfill may only read', () => {
    const cluster = new SchemaCluster();
    const verify = 'delete from __quorate_schema_member';
    const run = 'update p set v = 1';
    const fill = new Backfill('0002', { table: 'p', key: 'id', rows: 10, run, verify });
    const release = new Release(TABLES, fill);
    cluster.register('1', release);
    cluster.migrate(release, '0001');
    expect(cluster.batch(release, fill).code).toBe('MIGRATION_INVALID');
  });
});

describe('names', () => {
  it('a contract migration named like a property of Object.prototype is still pending', () => {
    for (const name of ['constructor', '__proto__', 'toString']) {
      const cluster = new SchemaCluster();
      const release = new Release(TABLES, { name, kind: 'contract', sql: 'create table q(x)' });
      cluster.register('1', release);
      cluster.migrate(release, '0001');
      expect(cluster.migrate(release, name).answer).toMatchObject({ outcome: 'applied' });
      expect(cluster.migrate(release, name).answer).toMatchObject({ outcome: 'already' });
    }
  });

  it('rows of tables with capitals beyond ASCII are counted under their names', () => {
    const made = ['create table "Ärzte"(x)', 'insert into "Ärzte" values (1)'];
    expect(afterwards('alter table "Ärzte" add column y', {}, made).result.code).toBe('done');
    expect(afterwards('delete from "Ärzte"', {}, made).result.code).toBe('ROWCOUNT_TRIPWIRE');
  });

  it('the tripwire sees names in every way of writing them', () => {
    for (const sql of [
      "delete from 'p'",
      'delete from main.[p]',
      'create temp table p as select * from main.p; delete from main.p',
    ]) {
      expect([sql, afterwards(sql).result.code]).toEqual([sql, 'ROWCOUNT_TRIPWIRE']);
    }
    expect(afterwards("alter table main.p rename to 'q'").result.code).toBe('done');
  });

  it('the tripwire follows triggers of views', () => {
    const made = [
      'create view w as select * from p',
      'create trigger tw instead of delete on w begin delete from p where id = old.id; end',
    ];
    expect(afterwards('delete from w', {}, made).result.code).toBe('ROWCOUNT_TRIPWIRE');
  });
});

describe('foreign keys', () => {
  it('new violations of tables without row ids are seen beside old ones', () => {
    const { cluster, release } = afterwards('select 1');
    const { world } = cluster;
    world.run('begin immediate', [], { session: 5 });
    world.run('rollback', [], { session: 5 });
    world.run('pragma foreign_keys = off', [], { session: 5 });
    world.run("insert into c values ('old', 99)", [], { session: 5 });
    expect(release.program.max).toBe(2);
    const next = new Release(...release.steps, {
      name: '0003',
      kind: 'breaking',
      sql: "pragma foreign_keys = off; insert into c values ('new', 98)",
    });
    cluster.register('1', next);
    expect(cluster.migrate(next, '0003').code).toBe('FK_VIOLATION');
  });

  it('old violations do not stop a migration that rebuilds or renames their tables', () => {
    const { cluster, release } = afterwards('select 1');
    const { world } = cluster;
    world.run('create table d (p references p(id))');
    world.run('pragma foreign_keys = off', [], { session: 5 });
    for (const p of [97, 98, 99]) world.run(`insert into d values (${p})`, [], { session: 5 });
    world.run('delete from d where p = 97', [], { session: 5 });
    cluster.control('accept-drift');
    const steps = [
      'create table d2 (p references p(id)); insert into d2 select * from d; drop table d; alter table d2 rename to d',
      'alter table d rename to e; alter table p rename to q',
      'insert into e values (96)',
    ].map((sql, i) => {
      const step: Step = {
        name: `000${i + 3}`,
        kind: 'breaking',
        sql: `pragma foreign_keys = off; ${sql}`,
      };
      return step;
    });
    const next = new Release(...release.steps, ...steps);
    cluster.register('1', next);
    const ends = steps.map(({ name }) => cluster.migrate(next, name));
    expect(ends.map(({ code }) => code)).toEqual(['done', 'done', 'FK_VIOLATION']);
    expect(ends[2].answer.message).toMatch(/violate a foreign key: e row 3 → q\. Nothing cascades/);
  });

  it('a reference to a dropped table is reported, with or without rows', () => {
    const renamedAway = `pragma foreign_keys = off; alter table p rename to p_old; create table p(id integer primary key, v);
      insert into p select * from p_old; drop table p_old;`;
    expect(afterwards(renamedAway, {}, ['delete from c']).result.code).toBe('DANGLING_OBJECT');
  });
});

describe('backfills', () => {
  it('keys that are strings of digits are not numbers, and none is left out', () => {
    const cluster = new SchemaCluster();
    const step = 'update k set done = 1 where id > :after and id <= :upto';
    const table = 'create table k(id text primary key, done integer) without rowid';
    const fill = new Backfill('0002', { table: 'k', key: 'id', rows: 4, run: step });
    const release = new Release({ name: '0001', kind: 'expand', sql: table }, fill);
    cluster.register('1', release);
    cluster.migrate(release, '0001');
    for (let i = 1; i <= 12; i++) {
      cluster.world.run('insert into k(id) values (?)', [String(i * 100).padStart(5, '0')]);
    }
    const run = () => cluster.batch(release, fill);
    for (let i = 0; i < 10 && run().answer.complete === false; i++);
    const session = { session: 3 };
    cluster.world.run('begin immediate', [], session);
    expect(cluster.world.rows('select count(*) from k where done is null', [], session)).toEqual([
      [0],
    ]);
  });

  it('keys below all integers are not left out', () => {
    const cluster = new SchemaCluster();
    const step = 'update k set done = 1 where id > :after and id <= :upto';
    const fill = new Backfill('0002', { table: 'k', key: 'id', rows: 4, run: step });
    const release = new Release(
      {
        name: '0001',
        kind: 'expand',
        sql: 'create table k(id real primary key, done); insert into k(id) values (-1e300), (1.5)',
      },
      fill,
    );
    cluster.register('1', release);
    cluster.migrate(release, '0001');
    expect(cluster.batch(release, fill).answer).toMatchObject({ rows: 2 });
  });
});

describe('migrations in code', () => {
  const claimOf = (release: Release) => {
    return { namespace: 'app', name: '0001', manifest: release.program.digest, by: 'n' };
  };

  it('one that is refused at its beginning leaves no transaction (MI8)', () => {
    const cluster = new SchemaCluster();
    const release = new Release(TABLES);
    cluster.register('1', release);
    const before = [{ sql: 'select 1', message: 'no' }];
    const begin = { op: 'begin', ...claimOf(release), run: 'a', before };
    expect(cluster.ask(begin, { session: 7 }).code).toBe('PRECHECK_FAILED');
    expect(cluster.world.code(cluster.world.statement('create table z(x)'))).toBe('done');
  });

  it('says what it failed with when it is stuck', () => {
    const cluster = new SchemaCluster();
    const release = new Release(TABLES);
    cluster.register('1', release);
    const after = [{ sql: 'select 1', message: 'not like this' }];
    const begin = { op: 'begin', ...claimOf(release), run: 'a', after };
    for (let i = 0; i < 3; i++) {
      expect(cluster.ask(begin, { session: 7 }).code).toBe('done');
      expect(cluster.ask({ op: 'end', run: 'a' }, { session: 7 }).code).toBe('POSTCHECK_FAILED');
    }
    const stuck = cluster.ask(begin, { session: 7 });
    expect(stuck.code).toBe('MIGRATION_STUCK');
    expect(stuck.answer.message).toMatch(/not like this/);
  });
});

describe('squashed histories', () => {
  it('a baseline in one has the chain that its build expects', () => {
    const cluster = new SchemaCluster();
    const entries = [{ name: '0006', kind: 'expand', checksum: 'a'.repeat(64) } as const];
    const base = { version: 5, chain: 'b'.repeat(64) };
    const manifest = { namespace: 'app', entries, base };
    const participant = { id: '1', kind: 'node', boot: 'b', release: '' };
    const register = { op: 'register', participant, manifests: [manifest] };
    cluster.ask(register);
    const { digest } = new Program(manifest);
    const baseline = { op: 'baseline', namespace: 'app', name: '0006', manifest: digest, by: 'me' };
    expect(cluster.ask(baseline).answer).toEqual({ version: 6 });
    expect(cluster.ask(register).code).toBe('done');
  });
});

it('stallMs also ends the count of the rows of a large table, which is one operation of SQLite', () => {
  const cluster = new SchemaCluster();
  const large = `create table large (x); insert into large
    with recursive c(n) as (select 1 union all select n + 1 from c where n < 2000) select zeroblob(3000) from c`;
  const release = new Release(
    { name: '0001', kind: 'expand', sql: large },
    { name: '0002', kind: 'expand', sql: 'delete from large where rowid = 0' },
  );
  cluster.register('1', release);
  expect(cluster.migrate(release, '0001').code).toBe('done');
  const { clock } = cluster.world;
  clock.tickMs = 1;
  expect(cluster.migrate(release, '0002', { stallMs: 1_000 }).code).toBe('MIGRATION_STALL');
  clock.advance(60_000);
  expect(cluster.migrate(release, '0002', { stallMs: 10_000 }).code).toBe('done');
});

it('a migration that took too long is not given up: it is retried after pauses, any number of times', () => {
  const cluster = new SchemaCluster();
  const slow = `create table made (x); insert into made
    with recursive c(n) as (select 1 union all select n + 1 from c where n < 200000) select max(n) from c`;
  const release = new Release({ name: '0001', kind: 'expand', sql: slow });
  cluster.register('1', release);
  const { clock } = cluster.world;
  for (let attempt = 1; attempt <= 5; attempt++) {
    clock.tickMs = 1;
    const late = cluster.migrate(release, '0001', { stallMs: 50 });
    clock.tickMs = 0;
    expect(late.code).toBe('MIGRATION_STALL');
    const early = cluster.migrate(release, '0001');
    expect(early.code).toBe('MIGRATION_HELD');
    expect(early.answer.message).toMatch(
      /too long and will be retried at .*raise the migration's stallMs/,
    );
    clock.advance(5_000 * 2 ** attempt);
  }
  expect(cluster.migrate(release, '0001').code).toBe('done');
});

it('the usual first lines of an SQLite script are allowed in a migration', () => {
  const lines = 'pragma journal_mode = wal; pragma synchronous = off; pragma busy_timeout = 5000';
  expect(afterwards(`${lines}; create table made (x)`).result.code).toBe('done');
  expect(afterwards('pragma journal_mode = delete').result.code).toBe('MIGRATION_FAILED');
});

it('a table that SQLite makes itself, as dumps and Rails have it, is left out', () => {
  const dump = `CREATE TABLE IF NOT EXISTS "users" ("id" integer PRIMARY KEY AUTOINCREMENT NOT NULL);
    CREATE TABLE sqlite_sequence(name,seq); CREATE TABLE "sqlite_stat1"(tbl,idx,stat);`;
  expect(afterwards(dump).result.code).toBe('done');
});

it('repeatable SQL runs again when it or the schema has changed, and does not count as drift', () => {
  const cluster = new SchemaCluster();
  const anew = {
    name: '0002',
    kind: 'breaking',
    sql: 'drop table c; create table c (id)',
  } as const;
  const release = new Release(TABLES, anew);
  cluster.register('1', release);
  expect(cluster.migrate(release, '0001').code).toBe('done');
  const repeat = (body: string, again = false) => {
    const sql = `drop trigger if exists t; create trigger t after insert on c begin ${body}; end`;
    const { code, answer } = cluster.ask({ op: 'repeat', namespace: 'app', sql, by: '1', again });
    return code === 'done' ? answer.outcome : code;
  };
  const made = "select count(*) from sqlite_schema where type = 'trigger'";
  const one = "update p set v = 'x'";
  expect([repeat(one), repeat(one), repeat('select 1')]).toEqual(['applied', 'already', 'applied']);
  expect(repeat('no statement')).toBe('MIGRATION_FAILED');
  expect(cluster.look(made)).toBe(1);
  // The trigger goes with its table.
  expect(cluster.migrate(release, '0002', { mayLoseRows: ['*'] }).code).toBe('done');
  expect(cluster.look(made)).toBe(0);
  expect([repeat('select 1'), repeat('select 1')]).toEqual(['applied', 'already']);
  expect(cluster.look(made)).toBe(1);
  // Older code that has served before leaves the newer text in place.
  expect(repeat(one, true)).toBe('already');
  cluster.world.run('drop trigger t');
  cluster.world.run('create table past (x)');
  expect(repeat(one)).toBe('DRIFT_DETECTED');
  expect([repeat('select 1', true), repeat('select 1')]).toEqual(['applied', 'already']);
  expect(cluster.look(made)).toBe(1);
  // Changes by others are not accepted along with it.
  expect(repeat(one)).toBe('DRIFT_DETECTED');
  cluster.world.run('drop table c');
  expect(repeat('select 1')).toBe('DRIFT_DETECTED');
});

it('an unknown double-quoted name is refused in new SQL, and stays a string in repeatable SQL that ran before', () => {
  const cluster = new SchemaCluster();
  const step = (name: string, sql: string): Step => ({ name, kind: 'breaking', sql });
  const anew = step('0002', 'drop view s; alter table q drop column w; create table other (id)');
  const missing = step('0003', `delete from p where "w" <> 'no'`);
  const release = new Release(
    step('0001', 'create table p (v); insert into p values (1); create table q (v, w)'),
    anew,
    missing,
  );
  cluster.register('1', release);
  expect(cluster.migrate(release, '0001').code).toBe('done');
  const sql = 'drop view if exists s; create view s as select "w" as w from q';
  const repeat = (text: string) =>
    cluster.ask({ op: 'repeat', namespace: 'app', sql: text, by: '1', again: false });
  expect(repeat(sql).answer.outcome).toBe('applied');
  expect(cluster.migrate(release, '0002', { mayLoseRows: ['*'] }).code).toBe('done');
  expect(repeat(sql).answer.outcome).toBe('applied');
  expect(repeat(`${sql} where 1`).answer.message).toContain('no such column: "w"');
  expect(cluster.migrate(release, '0003', { mayLoseRows: ['*'] }).answer.message).toContain(
    'no such column: "w" - should this be a string literal in single-quotes?',
  );
  expect(cluster.look('select count(*) from p')).toBe(1);
});
