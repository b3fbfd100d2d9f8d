import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import {
  Backfill,
  Release,
  SchemaCluster,
  type Step,
} from '../../../../test/support/machine/schema-cluster.ts';
import { ReaderWorld, rowsOf } from '../../../../test/support/machine/world.ts';
import { LIMITS, must } from '../../../common/base/index.ts';
import {
  type DryRunReport,
  type Manifest,
  type ManifestEntry,
  type MigrationDryRun,
  Program,
} from '../../../common/migration-rules/index.ts';

const BASE: Step = {
  name: '0001',
  kind: 'expand',
  sql: `create table user(id integer primary key, name text); create table post(id integer primary key, user references user(id));
    insert into user(name) values ('a'), ('b'), ('c'); insert into post(user) values (1), (2);`,
};

/** A database with the first migration applied and `steps` pending, and a reader beside it. */
class PendingMigrations {
  readonly cluster = new SchemaCluster();
  readonly release: Release;
  readonly reader: ReaderWorld;
  more: Readonly<Record<string, object>> = {};
  manifest: Manifest;
  options: object = {};

  constructor(...steps: Step[]) {
    this.release = new Release(BASE, ...steps);
    this.manifest = this.release.program.manifest;
    this.cluster.register('1', this.release);
    expect(this.cluster.migrate(this.release, '0001').code).toBe('done');
    const { world } = this.cluster;
    world.settle();
    world.settle();
    this.reader = new ReaderWorld(world.machine.directory, world.clock);
  }

  /** Changes `after` of this migration. */
  float(name: string, after: readonly string[]): this {
    const entries = this.manifest.entries.map(
      (entry): ManifestEntry => (entry.name === name ? { ...entry, after } : entry),
    );
    this.manifest = new Program({ ...this.manifest, entries }).manifest;
    return this;
  }

  submit(): number {
    const steps = this.release.steps.map((step) => {
      const common = { name: step.name, ...this.more[step.name] };
      if (!(step instanceof Backfill)) return { ...common, sql: step.sql };
      const { run, ...batch } = step.batch;
      return { ...common, batch: { ...batch, step: run } };
    });
    const json = JSON.stringify({ manifest: this.manifest, steps, ...this.options });
    return this.reader.submit({ action: 'dry-run', json });
  }

  finish(request: number): { readonly code: string; readonly report: DryRunReport } {
    const { clock } = this.cluster.world;
    for (let i = 0; i < 1000 && this.reader.answers.get(request) === undefined; i++) {
      // A clock that ticks whenever it is read puts the next step's timer far ahead.
      clock.advance(clock.tickMs === 0 ? 1 : 1000);
      this.reader.collect();
    }
    const code = this.reader.code(request);
    if (code !== 'done') return { code, report: EMPTY };
    const [[[text]]] = rowsOf(must(this.reader.answers.get(request)));
    return { code, report: JSON.parse(String(text)) };
  }

  dryRun(): DryRunReport {
    const { code, report } = this.finish(this.submit());
    expect(code).toBe('done');
    return report;
  }

  one(name = '0002'): MigrationDryRun {
    return must(this.dryRun().migrations.find((each) => each.name === name));
  }

  /** Hash of all pages that are committed or about to be. */
  hash(): string {
    const store = must(this.cluster.world.machine.directory.find('main.db'));
    const hash = createHash('sha256');
    for (const version of [store.published, store.head]) {
      hash.update(`${version.pages} ${version.change}`);
      for (let page = 1; page <= version.pages; page++) {
        hash.update(must(store.memory.pageIn(version.root, page)));
      }
    }
    return hash.digest('hex');
  }
}

const EMPTY: DryRunReport = {
  index: 0,
  namespace: '',
  version: 0,
  migrations: [],
  late: undefined,
  bytesPerMs: 0,
};

const ADD: Step = { name: '0002', kind: 'expand', sql: 'alter table user add column email text' };
const DROP: Step = { name: '0003', kind: 'breaking', sql: 'delete from post; drop table post' };

describe('a dry run', () => {
  it('tells what each pending migration would do, and writes nothing', () => {
    const fixture = new PendingMigrations(ADD, DROP);
    fixture.more = { '0003': { mayLoseRows: ['post'] } };
    const before = fixture.hash();
    const report = fixture.dryRun();
    expect(report.version).toBe(1);
    expect(report.migrations.map(({ name, outcome }) => [name, outcome])).toEqual([
      ['0002', 'applied'],
      ['0003', 'applied'],
    ]);
    expect(report.migrations.map(({ changes }) => changes)).toEqual([
      ['column user.email added (text)'],
      ['table post dropped'],
    ]);
    expect(report.migrations.map(({ rows }) => rows)).toEqual([
      [],
      [{ table: 'post', before: 2, after: null }],
    ]);
    expect(report.late).toBeUndefined();
    expect(fixture.hash()).toBe(before);
    expect(fixture.cluster.look('select count(*) from post')).toBe(2);
    expect(fixture.cluster.world.seals).toEqual([]);
  });

  it.each<[sql: string, changes: string[], rows?: MigrationDryRun['rows']]>([
    ['alter table user rename column name to nick', ['column user.name renamed to nick']],
    ['alter table user rename name to Name', ['column user.name renamed to Name']],
    ['alter table post rename to article', ['table post renamed to article']],
    [
      'alter table post rename to a; alter table a rename user to author; alter table a rename to b; insert into b(author) values (3)',
      ['table post renamed to b', 'column b.user renamed to author'],
      [{ table: 'b', before: 2, after: 3 }],
    ],
    [
      'alter table post rename id to x; alter table post rename user to id; alter table post rename x to user',
      ['column post.id renamed to user', 'column post.user renamed to id'],
    ],
    ['alter table user rename name to x; alter table user rename x to name', []],
    [
      'alter table user rename name to nick; alter table user add name text',
      ['column user.name renamed to nick', 'column user.name added (text)'],
    ],
    [
      'alter table post rename to old; create table post(id)',
      ['table post renamed to old', 'table post added'],
      [{ table: 'post', before: null, after: 0 }],
    ],
    // The new column has the position and type of the dropped one, and the new table its row in sqlite_schema.
    [
      'alter table user drop name; alter table user add x text; alter table user rename x to nick',
      ['column user.name dropped', 'column user.nick added (text)'],
    ],
    [
      'create table t(a); alter table post rename to x; drop table x; drop table t; create table article(id integer primary key, user)',
      ['table post dropped', 'table article added'],
      [
        { table: 'post', before: 2, after: null },
        { table: 'article', before: null, after: 0 },
      ],
    ],
    [
      'alter table user drop name; alter table user rename id to name',
      ['column user.name dropped', 'column user.id renamed to name', 'table post changed'],
    ],
    // A rebuild renames only its temporary table.
    [
      'create table x(id integer primary key, user text); insert into x select * from post; drop table post; alter table x rename to post',
      ['column post.user changed: no type → text'],
    ],
  ])('tells renames from drops: %s', (sql, changes, rows = []) => {
    const fixture = new PendingMigrations({ name: '0002', kind: 'breaking', sql });
    fixture.more = { '0002': { mayLoseRows: ['*'] } };
    expect(fixture.one()).toMatchObject({ outcome: 'applied', changes, rows });
  });

  it('reports the rename of a full-text index without dropping its internal tables', () => {
    const fixture = new PendingMigrations(
      { name: '0002', kind: 'expand', sql: 'create virtual table a using fts5(body)' },
      { name: '0003', kind: 'breaking', sql: 'alter table a rename to b' },
    );
    const { changes, rows } = fixture.one('0003');
    expect(changes).toContain('table a renamed to b');
    expect([changes.filter((line) => !line.includes(' renamed to ')), rows]).toEqual([[], []]);
  });

  it('counts as the real run counts: pages of the history and of the entry, and the fingerprint', () => {
    const fill: Step = {
      name: '0002',
      kind: 'expand',
      sql: `create table big(x); create index big_x on big(x);
        insert into big with recursive c(n) as (select 1 union all select n + 1 from c where n < 3000) select printf('%0900d', n) from c;`,
    };
    const fixture = new PendingMigrations(fill);
    const told = fixture.one();
    expect(told.outcome).toBe('applied');
    expect(told.entryBytes).toBe(told.entryPages * 4096);
    expect(told.stallMs).toBeGreaterThanOrEqual(Math.ceil(told.entryBytes / 20_000));
    const { world } = fixture.cluster;
    const { answer } = fixture.cluster.migrate(fixture.release, '0002');
    expect([answer.pages, told.entryPages]).toEqual([told.pages, told.pages]);
    const { sequence } = must(world.seals.at(-1));
    const entries = world.seals.filter((seal) => seal.sequence === sequence);
    const bytes = entries.reduce((sum, { command }) => sum + command.length, 0);
    expect(bytes).toBeGreaterThan(told.entryBytes);
    expect(bytes).toBeLessThan(told.entryBytes * 1.02 + 4096);
    const history = 'select fp_after from __quorate_schema_history order by seq desc limit 1';
    expect(fixture.cluster.look(history)).toBe(told.fingerprint);
  });

  describe('that decides on a release stops at stallMs', () => {
    const ENDLESS =
      'with recursive n(i) as (select 1 union all select i + 1 from n) select max(i) from n';
    const UPDATE = `update user set name = (${ENDLESS})`;

    function tried(steps: Step[], options: object = {}): readonly MigrationDryRun[] {
      const fixture = new PendingMigrations(...steps);
      fixture.options = { withoutCounts: true, ...options };
      fixture.more = { '0002': { stallMs: 50 } };
      fixture.cluster.world.clock.tickMs = 1;
      return fixture.dryRun().migrations;
    }

    it.each([
      ['SQL', { name: '0002', kind: 'expand', sql: UPDATE } as const],
      [
        'a batch',
        new Backfill('0002', {
          table: 'user',
          key: 'id',
          rows: 2,
          run: `${UPDATE} where id > :after and id <= :upto`,
        }),
      ],
    ])('%s that never ends', (_, step) => {
      const [first, second] = tried([step, ADD_LATER]);
      expect(first).toMatchObject({ outcome: 'failed', code: 'MIGRATION_STALL' });
      expect(first.message).toContain('0002 would block writers for more than 50 ms');
      expect(second.outcome).toBe('skipped');
    });

    it('repeatable SQL that never ends', () => {
      expect(tried([], { repeatable: UPDATE, repeats: true })).toMatchObject([
        { name: 'repeatable', outcome: 'failed', code: 'MIGRATION_STALL' },
      ]);
    });

    it('unless the migration can run online, or the dry run is to measure it', () => {
      const rows = `with recursive n(i) as (select 1 union all select i + 1 from n limit 30000)
        insert into user (name) select i from n`;
      const slow = (sql: string): Step[] => [
        { name: '0001_rows', kind: 'expand', sql: rows },
        { name: '0002', kind: 'expand', sql },
      ];
      const index = slow('create index by_name on user (name)');
      expect(tried(index)[1]).toMatchObject({ outcome: 'applied', canRunOnline: true });
      const update = slow("update user set name = name || 'x'");
      expect(tried(update)[1].message).toContain('it cannot run online, because the statement');
      expect(tried(update, { withoutCounts: false })[1]).toMatchObject({
        outcome: 'applied',
        exceeds: 'stallMs',
      });
    });
  });

  it('reports why a migration fails, and skips the later ones', () => {
    const lost: Step = { name: '0002', kind: 'expand', sql: 'delete from user where id = 3' };
    const fixture = new PendingMigrations(lost, ADD_LATER);
    const before = fixture.hash();
    const [first, second] = fixture.dryRun().migrations;
    expect([first.outcome, first.code]).toEqual(['failed', 'ROWCOUNT_TRIPWIRE']);
    expect(first.rows).toEqual([]);
    expect([second.name, second.outcome]).toEqual(['0003', 'skipped']);
    expect(fixture.hash()).toBe(before);
  });

  it.each([
    ['MIGRATION_FAILED', 'alter table nobody add column x', {}],
    ['DANGLING_OBJECT', 'create view v as select absent from user', {}],
    ['PRECHECK_FAILED', 'select 1', { before: [{ sql: 'select id from user' }] }],
    ['MIGRATION_INVALID', 'vacuum', {}],
    [
      'FK_VIOLATION',
      'create table n(id integer primary key); insert into n values (1), (7), (8); drop table user; alter table n rename to user',
      { mayLoseRows: ['user'] },
    ],
  ] as const)('fails with %s as the real run does', (code, sql, more) => {
    const fixture = new PendingMigrations({ name: '0002', kind: 'breaking', sql });
    fixture.more = { '0002': more };
    expect(fixture.one().code).toBe(code);
    expect(fixture.cluster.migrate(fixture.release, '0002', more).code).toBe(code);
  });

  it.each([
    ['create temp table seen (id)', 'create temp table seen (id)', 'applied'],
    ['create temp table seen (id)', 'insert into seen values (1)', 'failed'],
    ['create temp table user (id)', 'alter table user drop name', 'applied'],
  ])('gives each migration its own connection: %s; %s', (first, second, outcome) => {
    const fixture = new PendingMigrations(
      { name: '0002', kind: 'breaking', sql: first },
      { name: '0003', kind: 'breaking', sql: second },
    );
    expect(fixture.one('0003').outcome).toBe(outcome);
    const codes = ['0002', '0003'].map(
      (name) => fixture.cluster.migrate(fixture.release, name).code,
    );
    expect(codes).toEqual(['done', outcome === 'applied' ? 'done' : 'MIGRATION_FAILED']);
  });

  it('runs backfills to their end, in batches', () => {
    const fill = new Backfill('0002', {
      table: 'user',
      key: 'id',
      rows: 2,
      run: "update user set name = name || '!' where id > :after and id <= :upto",
      verify: "select count(*) from user where name not like '%!'",
    });
    const fixture = new PendingMigrations(fill);
    const told = fixture.one();
    expect([told.outcome, told.batches, told.changedRows]).toEqual(['applied', 2, 3]);
    expect(fixture.cluster.look("select count(*) from user where name like '%!'")).toBe(0);
  });

  it('skips a migration in code, and all later ones', () => {
    const fixture = new PendingMigrations(ADD, ADD_LATER);
    const steps = fixture.release.steps.filter(({ name }) => name !== '0002');
    const json = JSON.stringify({
      manifest: fixture.manifest,
      steps: steps.map(({ name, sql }) => ({ name, sql })),
    });
    const { report } = fixture.finish(fixture.reader.submit({ action: 'dry-run', json }));
    expect(report.migrations.map(({ outcome }) => outcome)).toEqual(['skipped', 'skipped']);
  });

  it('lets others read in between, ends when it is interrupted, and lets go of its version', () => {
    const fixture = new PendingMigrations(ADD, DROP);
    const store = must(fixture.cluster.world.machine.directory.find('main.db'));
    const versions = store.statistics().liveVersions;
    const request = fixture.submit();
    expect(fixture.reader.answers.get(request)).toBeUndefined();
    expect(fixture.reader.rows('select count(*) from user')).toEqual([[3]]);
    expect(fixture.finish(fixture.submit()).code).toBe('REHEARSAL_BUSY');
    fixture.reader.send({ kind: 'interrupt', request });
    expect(fixture.finish(request).code).toBe('SQLITE_INTERRUPT');
    fixture.cluster.world.run("insert into user(name) values ('d')");
    fixture.cluster.world.settle();
    fixture.cluster.world.settle();
    expect(store.statistics().liveVersions).toBe(versions);
    expect(fixture.dryRun().migrations).toHaveLength(2);
  });

  it('ends when it has written as much as it may, and others read and write on', () => {
    const rows = Math.ceil(LIMITS.rehearsalBytes / 50_000_000);
    const sql = `create table big(x);
      with recursive c(n) as (select 1 union all select n + 1 from c where n < ${rows}) insert into big select zeroblob(50000000) from c`;
    const fixture = new PendingMigrations({ name: '0002', kind: 'expand', sql });
    expect(fixture.finish(fixture.submit()).code).toBe('REHEARSAL_TOO_LARGE');
    fixture.cluster.world.run("insert into user(name) values ('d')");
    fixture.cluster.world.settle();
    expect(fixture.reader.rows('select count(*) from user')).toEqual([[4]]);
  });

  it('stays on its version while others write', () => {
    const fixture = new PendingMigrations(ADD);
    const request = fixture.submit();
    fixture.cluster.world.run('delete from post; ');
    fixture.cluster.world.settle();
    fixture.cluster.world.settle();
    expect(fixture.finish(request).report.migrations[0].rows).toEqual([]);
  });
});

const ADD_LATER: Step = {
  name: '0003',
  kind: 'expand',
  sql: 'alter table user add column age integer',
};

describe('a contract migration that may run early or late', () => {
  const contract: Step = {
    name: '0002',
    kind: 'contract',
    sql: 'delete from post where user = 1',
  };

  it('is tried in both orders, and the differences are reported', () => {
    const later: Step = {
      name: '0003',
      kind: 'expand',
      sql: 'create table old(id); insert into old select id from post',
    };
    const fixture = new PendingMigrations(contract, later);
    fixture.more = { '0002': { mayLoseRows: ['post'] } };
    expect(fixture.dryRun().late).toEqual([
      'only if the contract migration runs first: old: 1 rows',
      'only if the contract migration runs last: old: 2 rows',
    ]);
    expect(fixture.float('0002', ['0003']).dryRun().late).toBeUndefined();
  });

  it('does not keep others waiting when it fails, and fails the same early and late', () => {
    const told = new PendingMigrations(contract, ADD_LATER).dryRun();
    expect(told.migrations.map(({ name, outcome, code }) => [name, outcome, code])).toEqual([
      ['0002', 'failed', 'ROWCOUNT_TRIPWIRE'],
      ['0003', 'applied', ''],
    ]);
    expect(told.late).toEqual([]);
  });

  it('shows no difference because of concurrent writes', () => {
    const fixture = new PendingMigrations(contract, ADD_LATER);
    fixture.more = { '0002': { mayLoseRows: ['post'] } };
    const request = fixture.submit();
    for (let i = 0; i < 20; i++) {
      fixture.cluster.world.run('insert into post(user) values (3)');
      fixture.cluster.world.settle();
      fixture.reader.collect();
    }
    expect(fixture.finish(request).report.late).toEqual([]);
  });

  it('shows no difference when the order does not matter', () => {
    const fixture = new PendingMigrations(contract, ADD_LATER);
    fixture.more = { '0002': { mayLoseRows: ['post'] } };
    expect(fixture.dryRun().late).toEqual([]);
  });
});
