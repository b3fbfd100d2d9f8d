import { expect, test } from 'vitest';
import { packed } from '../../../../test/support/batches.ts';
import { ForkClient, forksOf } from '../../../../test/support/machine/fork-client.ts';
import { contentOf, OnlineRun } from '../../../../test/support/machine/online-run.ts';
import { FIRST_SEED, IS_SEARCH, runsOr } from '../../../../test/support/seeds.ts';
import { QuorateError, SeededRandom } from '../../../common/base/index.ts';
import { ABANDONED_MS } from '../../../common/migration-rules/index.ts';
import type { RestoreStep } from '../../../common/wire/index.ts';
import type { InternalSql } from '../../engine/index.ts';

/** For a longer search: QUORATE_RUNS=500 QUORATE_SEED=1000 npx vitest run online-oracle */
const MIGRATIONS = runsOr(8, 2);
/** Writers stop after this many batches, so that the migration ends. */
const DISTURBED_STEPS = 150;

/** Draws a schema with the table `t`, a migration of it, and writes to it. */
class Drawing {
  readonly #random: SeededRandom;
  readonly #key: string;
  readonly #parent: string;
  /** Large rowids make interior pages fill up sooner, so that the tree gets a third level. */
  readonly #spread: string;
  readonly rows: number;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
    this.#key = this.pick(
      'integer primary key',
      'integer primary key autoincrement',
      'text not null primary key',
    );
    // Without foreign keys and triggers, SQLite empties a table in one step.
    this.#parent = this.pick('references parent on delete cascade', '');
    this.rows = seed % 8 === 0 ? 700 : 200;
    this.#spread = seed % 8 === 0 ? '10000000000000000' : '1';
  }

  below(count: number): number {
    return Math.floor(this.#random.float() * count);
  }

  pick<T>(...list: T[]): T {
    return list[this.below(list.length)];
  }

  #table(name: string, middle: string, type: string, last: string): string {
    return `create table ${name} (id ${this.#key}, ${middle} u text collate nocase unique, a ${type}, b, p int ${this.#parent}, pad ${last});`;
  }

  get schema(): string {
    const child = `create table child (t ${this.#key.split(' ')[0]} references t on delete cascade on update cascade);`;
    const pad = this.rows > 200 ? 3000 : 300;
    return `create table parent (id integer primary key); ${this.#table('t', '', this.pick('int', ''), '')}
      create index ta on t (a desc, p); create table inbox (id, a);
      create trigger delivery after insert on inbox begin update t set a = new.a where id = new.id; end;
      with recursive n(i) as (select 0 union all select i + 1 from n where i < 39) insert into parent select i from n;
      with recursive n(i) as (select -20 union all select i + 1 from n where i < ${this.rows})
      insert into t select i * ${this.#spread}, 'first' || i, i * 7919 % 1000, iif(i % 9, i, null), abs(i) % 40, printf('%.*c', iif(i % 23, ${pad}, 9000), 'x') from n;
      ${this.#parent && `${child} insert into child select id from t;`}
      alter table t add late default 'first';`;
  }

  #index(name: string): string {
    const keys = Array.from({ length: 1 + this.below(3) }, () => {
      const value = this.pick(
        'u',
        'a',
        'b',
        'p',
        'late',
        'id',
        'upper(u)',
        'quorate_casefold(u)',
        "quorate_search_key('Ł' || a)",
        'a + b',
        'cast(a as text)',
      );
      const collation = this.pick('', '', 'collate binary', 'collate nocase', 'collate rtrim');
      return `${value} ${collation} ${this.pick('', 'asc', 'desc')}`;
    });
    const where = this.pick(
      '',
      '',
      'where b is not null',
      "where a > '500' or u = 'K1'",
      'where p < 9',
    );
    const isUnique = this.below(3) === 0;
    if (isUnique) keys.push(this.pick('u', 'b'));
    return `create ${isUnique ? 'unique' : ''} index ${name} on t (${keys.join(', ')}) ${where};`;
  }

  get migration(): string {
    const middle = this.pick(
      '',
      'm real not null default 3,',
      "m text default 1e3, n default 'it''s',",
    );
    const rule = this.pick(
      '',
      ', check (n.p < 99)',
      ', unique (p, id)',
      ', constraint small check (length(pad) < 9500)',
    );
    const rebuild = `${this.#table('n', middle, this.pick('int', 'text', 'real', '', 'int not null'), `, late default 'other' ${rule}`)}
      insert into n (id, u, a, b, p, pad, late) select id, u, a, b, p, pad, late from t;
      drop trigger delivery; drop table t; alter table n rename to t;
      ${this.pick('create index ta on t (a desc, p);', 'create unique index tu on t (u collate binary);', this.#index('x'), '')} pragma foreign_key_check`;
    return this.pick(
      rebuild,
      rebuild,
      rebuild,
      rebuild,
      rebuild,
      this.#index('x'),
      this.#index('x'),
      this.#index('x') + this.#index('y'),
      'alter table t drop column b',
      'drop index ta; alter table t drop column late; alter table t add late default 7; create index ta on t (late)',
      'create index x on t (u desc, late, id, b)',
      'create index x on t (lower(a), substr(pad, -3)) where t.p > 9',
      `create unique index x on t (${this.pick('a', 'u, a', 'u collate binary')})`,
      `alter table t add z text default 1e3 ${this.pick('', 'check ("p" < 99)', 'check ("z" <> "t"."a")')};
        create index x on t (z, a); create index y on inbox (a)`,
    );
  }

  #id(): string {
    return `${this.below(this.rows + 200) - 40} * ${this.#spread}`;
  }

  #value(): string {
    const n = this.below(2000);
    const rare = this.pick(
      'null',
      '0.0',
      '-0.0',
      '0',
      '9007199254740993',
      "x'00ff'",
      `printf('%.${3000 + n}c', 'y')`,
    );
    return this.pick(`${n}`, `${n}.0`, `${n}.5`, `'${n}'`, `'k${n % 300}'`, `'K${n % 300}'`, rare);
  }

  write(): string {
    const [id, value] = [this.#id(), this.#value()];
    const range = `id between ${id} and ${id} + ${this.below(80)} * ${this.#spread}`;
    const conflict = this.pick('replace', 'replace', 'ignore', 'abort', 'fail');
    if (this.below(150) === 0) return this.pick('delete from t', 'update t set b = 1');
    return this.pick(
      `insert or ${conflict} into t (id, u, a, p, pad) values (${id}, ${value}, ${this.#value()}, ${this.below(40)}, zeroblob(${this.below(3000)}))`,
      `insert or ${conflict} into t (id, u, a, p) select ${id} + value, ${value} || value, value, 1 from json_each('[1, 2, 3, 4]')`,
      `update or replace t set u = ${value} where id = ${id}`,
      // Another row gets the unique value that this one has just given up.
      `update or replace t set u = (select u from t where id = ${this.#id()}) where id = ${id}`,
      `update or replace t set id = ${this.#id()} where id = ${id}`,
      `update t set ${this.pick('a', 'b', 'late')} = ${value} where ${this.pick(`id = ${id}`, range)}`,
      `update t set b = ${this.pick('0', '0.0', '-0.0')} where id = 1 * ${this.#spread}`,
      // SQLite overwrites only the last overflow page, and not the leaf.
      `update t set pad = substr(pad, 1, 8997) || '${100 + this.below(900)}' where length(pad) = 9000 and ${range}`,
      `delete from t where ${this.pick(`id = ${id}`, `id = ${id}`, range)}`,
      `delete from parent where id = ${this.below(200)}`,
      `insert into inbox values (${id}, ${value})`,
    );
  }
}

/** The ways in which the table can change between two batches, each with its weight. */
function disturbances(run: OnlineRun, draw: Drawing): [name: string, weight: number, () => void][] {
  const { world } = run;
  const session = { session: 7 };
  const client = new ForkClient(world, 8, forksOf(world));
  const several = (): string[] => Array.from({ length: 1 + draw.below(4) }, () => draw.write());
  const transaction = (): void => {
    const ends = draw.pick(['commit'], ['commit'], ['rollback'], ['rollback to s', 'commit']);
    for (const sql of ['begin', draw.write(), 'savepoint s', ...several(), ...ends])
      world.statement(sql, [], session);
  };
  const batch = (): void => {
    const parameters = { kind: 'positional', values: [] } as const;
    world.submit({
      action: 'batch',
      mode: 'write',
      statements: packed(several().map((sql) => ({ sql, parameters }))),
    });
  };
  const shippedPages = (): void => {
    if (!client.begin()) throw new Error('the write lock is not free');
    for (const sql of several()) client.run(sql);
    client.commit();
  };
  const copy = (from: string, database: string): void => {
    const send = (step: RestoreStep): void => {
      expect(world.code(world.submit({ action: 'restore', step }, { database, session: 9 }))).toBe(
        'done',
      );
      run.settle();
    };
    const { pages } = world.machine.database(from).store.head;
    send({ step: 'begin copy', from, replaces: true, tables: [] });
    for (let at = 0; at < pages; at += 256) send({ step: 'copy' });
    send({ step: 'commit' });
    world.send({ kind: 'close-session', session: 9 });
  };
  const failover = (): void => {
    // The last write is lost, and the next leader serves writes before it hears of the migration.
    world.statement(draw.write());
    world.unlead();
    world.send({ kind: 'close-session', ...session });
    world.lead();
    world.statement(draw.write());
  };
  const hasBackup = (): boolean => world.machine.databases.has('backup');
  return [
    ['statement', 60, () => world.statement(draw.write())],
    ['transaction', 20, transaction],
    ['batch', 20, batch],
    ['shipped pages', 30, shippedPages],
    ['vacuum', 1, () => world.statement('vacuum')],
    ['analyze', 1, () => world.statement('analyze')],
    ['failover', 8, failover],
    [
      'backup or restore',
      3,
      () => (hasBackup() ? copy('backup', 'main.db') : copy('main.db', 'backup')),
    ],
  ];
}

function rowids(sql: InternalSql): unknown {
  return sql.rows('select _rowid_, id from t order by 1');
}

function counter(sql: InternalSql): unknown {
  const hasCounters = sql.has("select 1 from sqlite_schema where name = 'sqlite_sequence'");
  return hasCounters
    ? sql.rows(
        "select max(seq, (select ifnull(max(id), 0) from t)) from sqlite_sequence where name = 't'",
      )
    : [];
}

/** Runs one migration among writes, and compares its end with plain SQLite on the version just before that. */
function compare(seed: number, counts: Map<string, number>): void {
  const count = (what: string): unknown => counts.set(what, (counts.get(what) ?? 0) + 1);
  const draw = new Drawing(seed);
  const { schema, migration } = draw;
  const run = new OnlineRun(schema, migration);
  const instances = draw.pick(['node-1'], ['node-1', 'second', 'third']);
  if (migration.includes('rename to t')) count('rebuilds');
  if (instances.length > 1) count('with several instances');
  let wasSorted = false;
  const ways = disturbances(run, draw).flatMap(([name, weight, act]) =>
    Array.from({ length: weight }, () => ({ name, act })),
  );
  const disturb = (): void => {
    for (let i = draw.below(7); i > 0; i--) {
      const { name, act } = draw.pick(...ways);
      act();
      run.settle();
      count(name);
    }
  };
  for (let steps = 0; ; steps++) {
    run.instance = draw.pick(...instances);
    // After a second, another instance takes over.
    if (instances.length > 1 && draw.below(4) === 0) run.world.clock.advance(1_000);
    wasSorted ||= run.isFilling;
    const before = run.store.pinFrozen();
    const outcome = run.step();
    if (outcome !== 'copying') {
      expect(steps, 'batches before the end').toBeGreaterThan(0);
      const expected = run.expected(before);
      if (expected instanceof QuorateError) {
        expect([outcome, expected.code]).toEqual(['MIGRATION_FAILED', 'SQLITE_CONSTRAINT']);
        expect(run.answer.message).toMatch(/^2: \w+( NULL)? constraint failed: (?!.*__quorate)/);
        expect(run.read(contentOf)).toEqual(run.read(contentOf, before));
      } else {
        expect([outcome, run.answer.message]).toEqual(['applied', undefined]);
        expect(run.read(contentOf)).toEqual({ ...expected, integrity: ['ok'] });
        for (const kept of [rowids, counter])
          expect(run.read(kept)).toEqual(run.read(kept, before));
      }
      count(outcome);
    }
    run.store.release(before);
    if (outcome !== 'copying') break;
    expect(steps).toBeLessThan(5_000);
    if (steps < DISTURBED_STEPS) disturb();
    run.compare();
    if (steps < DISTURBED_STEPS && run.answer.compare !== undefined) disturb();
  }
  if (wasSorted) count('filled in key order');
  const content = run.read(contentOf);
  run.wait(ABANDONED_MS);
  expect(run.leftovers).toEqual([]);
  expect(run.read(contentOf)).toEqual({ ...content, integrity: ['ok'] });
}

test(
  'online migrations among writes on every path equal plain SQLite (MI17)',
  () => {
    const counts = new Map<string, number>();
    for (let seed = FIRST_SEED; seed < FIRST_SEED + MIGRATIONS; seed++) {
      try {
        compare(seed, counts);
      } catch (error) {
        throw new Error(`seed ${seed}`, { cause: error });
      }
    }
    if (IS_SEARCH) console.log(counts);
    expect(counts.get('applied')).toBeGreaterThan(MIGRATIONS / 2);
    expect(counts.get('filled in key order')).toBeGreaterThan(MIGRATIONS / 4);
  },
  60_000 + MIGRATIONS * 5_000,
);
