import { describe, expect, it } from 'vitest';
import {
  content,
  Follower,
  members,
  onSqlThread,
  rowsOf,
  World,
} from '../../../../../test/support/machine/world.ts';
import { must, PAGE_SIZE_BYTES, randomBelow, SeededRandom } from '../../../../common/base/index.ts';
import type { RestoreGoal, RestoreStep } from '../../../../common/wire/index.ts';

const MAIN = 'main.db';
const RESTORER = 77;
const WHOLE: RestoreGoal = { replaces: true, tables: [] };
const FILL = `with recursive n(i) as (select 1 union all select i + 1 from n where i < ?)
  insert into t (v) select randomblob(1500) from n`;

/** A leader whose log entries are so small that most restores take several. */
class Leader extends World {
  constructor(limits = {}) {
    super({ limits: { entryPages: 8, ...limits } });
    this.lead();
  }

  commitAll(): void {
    do this.settle();
    while (this.seals.length > 0);
  }

  write(sql: string, values: readonly number[] = [], database = MAIN): void {
    this.run(sql, values, { database });
    this.commitAll();
  }

  writeAll(statements: readonly string[], database = MAIN): void {
    for (const sql of statements) this.write(sql, [], database);
  }

  read(sql: string, database = MAIN) {
    return this.rows(onSqlThread(sql), [], { database });
  }

  image(database = MAIN): Uint8Array {
    const { store } = must(this.machine.databases.get(database));
    const bytes = new Uint8Array(store.published.pages * PAGE_SIZE_BYTES);
    for (let page = 1; page <= store.published.pages; page++) {
      store.copyPage(store.published, page, bytes, (page - 1) * PAGE_SIZE_BYTES);
    }
    return bytes;
  }

  step(step: RestoreStep, database = MAIN): number {
    return this.submit({ action: 'restore', step }, { session: RESTORER, database });
  }

  stage(image: Uint8Array, goal = WHOLE, database = MAIN): void {
    const pages = image.length / PAGE_SIZE_BYTES;
    expect(this.code(this.step({ step: 'begin', pages, ...goal }, database))).toBe('done');
    expect(this.code(this.step({ step: 'pages', images: image }, database))).toBe('done');
  }

  /** Returns the answer of the commit, or its failure. */
  restore(image: Uint8Array, goal = WHOLE, database = MAIN) {
    this.stage(image, goal, database);
    return this.finishRestore(database);
  }

  finishRestore(database = MAIN) {
    const request = this.step({ step: 'commit' }, database);
    this.commitAll();
    const end = this.end(request);
    if (end.kind === 'failed') return end.failure;
    return JSON.parse(String(rowsOf(must(this.answers.get(request)))[0][0][0]));
  }

  get slotsInUse(): number {
    const { slots, free } = this.arena.statistics();
    return slots - free;
  }
}

function withRows(rows: number): Leader {
  const leader = new Leader();
  leader.write('create table t (id integer primary key, v)');
  leader.write(FILL, [rows]);
  return leader;
}

/** The one field that a restore has to change. */
function withoutSchemaCookie(image: Uint8Array): Uint8Array {
  return image.slice().fill(0, 40, 44);
}

function expectImage(leader: Leader, wanted: Uint8Array, database = MAIN): void {
  expect(withoutSchemaCookie(leader.image(database))).toEqual(withoutSchemaCookie(wanted));
}

describe('a whole database', () => {
  it.each(Array.from({ length: 12 }, (_, i) => i))(
    'is the source page for page on all replicas, whatever happens meanwhile, seed %i (M18)',
    (seed) => {
      const random = new SeededRandom(seed);
      const leader = withRows(40);
      const disturb = (): void => {
        const choice = randomBelow(random, 7);
        if (choice < 2) leader.write(FILL, [randomBelow(random, 60)]);
        else if (choice === 2) leader.write('delete from t where id % 3 = ?', [seed % 3]);
        else if (choice === 3) leader.write('update t set v = randomblob(1500) where id % 9 = 0');
        else if (choice === 4) leader.write('vacuum');
        else if (choice === 5) leader.write(`pragma user_version = ${randomBelow(random, 99)}`);
        else leader.write(`create table x${random.uint32()} (a unique)`);
      };
      const images = [leader.image()];
      for (let round = 0; round < 8; round++) {
        disturb();
        images.push(leader.image());
        const image = images[randomBelow(random, images.length)];
        leader.step({ step: 'begin', pages: image.length / PAGE_SIZE_BYTES, ...WHOLE });
        for (let at = 0; at < image.length; at += 16 * PAGE_SIZE_BYTES) {
          leader.step({ step: 'pages', images: image.subarray(at, at + 16 * PAGE_SIZE_BYTES) });
          if (random.float() < 0.5) disturb();
        }
        const before = leader.image();
        if (random.float() < 0.3) {
          // Leadership is lost before the last entry is committed.
          leader.step({ step: 'commit' });
          if (leader.seals[0]?.isLast === false) leader.commit(1);
          leader.unlead();
          leader.lead();
          expect(leader.image()).toEqual(before);
        } else {
          leader.finishRestore();
          expectImage(leader, image);
        }
        expect(leader.read('select * from pragma_integrity_check')).toEqual([['ok']]);
      }
      const follower = new Follower();
      follower.take(leader);
      expect(content(follower.world)).toEqual(content(leader));
    },
  );

  it('writes only the pages that differ', () => {
    const leader = withRows(200);
    const image = leader.image();
    leader.write('update t set v = randomblob(1500) where id = 100');
    expect(leader.restore(image)).toMatchObject({ pages: image.length / 4096, changedPages: 2 });
  });

  it('makes connections forget a schema that has the same cookie (M3)', () => {
    const leader = new Leader();
    leader.write('create table a (x)');
    leader.write('create table b (y)', [], 'other');
    leader.run('create temp table held (z)', [], { session: 1 });
    leader.run('insert into a values (1)', [], { session: 1 });
    leader.write('insert into a values (2)');
    leader.restore(leader.image('other'));
    for (const session of [0, 1]) {
      const end = leader.end(leader.statement('insert into a values (3)', [], { session }));
      expect(end).toMatchObject({ failure: { message: 'no such table: a' } });
    }
    expect(leader.read('select * from b')).toEqual([]);
  });

  it('waits for an open write transaction, and leaves an open reader its version', () => {
    const leader = withRows(10);
    const image = leader.image();
    leader.write('delete from t');
    leader.run('begin', [], { session: 2 });
    expect(leader.rows('select count(*) from t', [], { session: 2 })).toEqual([[0]]);
    leader.run('begin immediate', [], { session: 1 });
    leader.stage(image);
    const commit = leader.step({ step: 'commit' });
    expect(leader.isDone(commit)).toBe(false);
    leader.run('insert into t values (99, 0)', [], { session: 1 });
    leader.run('commit', [], { session: 1 });
    leader.commitAll();
    expectImage(leader, image);
    expect(leader.rows('select count(*) from t', [], { session: 2 })).toEqual([[0]]);
    const end = leader.end(leader.statement('delete from t', [], { session: 2 }));
    expect(end).toMatchObject({ failure: { rawCode: 517 } });
  });

  it('brings back a database that is deleted while the source is staged', () => {
    const leader = withRows(30);
    const image = leader.image();
    leader.stage(image);
    for (const sql of ['begin immediate', 'pragma delete_database', 'commit']) {
      leader.run(sql, [], { session: 1 });
    }
    leader.commitAll();
    leader.finishRestore();
    expect(leader.image()).toEqual(image);
  });

  it('replaces a database whose schema is damaged', () => {
    const leader = withRows(3);
    const image = leader.image();
    const { store } = must(leader.machine.databases.get(MAIN));
    must(store.headPage(1)).fill(0xee, 100);
    leader.machine.databases.get(MAIN)?.forgetConnections();
    expect(leader.code(leader.statement('delete from t'))).toBe('SQLITE_CORRUPT');
    leader.restore(image);
    expect(leader.read('select count(*) from t')).toEqual([[3]]);
  });

  it.each([
    ['its client leaves', (w: Leader) => w.send({ kind: 'close-session', session: RESTORER })],
    ['its client falls silent', (w: Leader) => w.clock.advance(60_000)],
    ['leadership is lost', (w: Leader) => [w.unlead(), w.lead()]],
  ])('frees what it has staged if %s (P2)', (_, end) => {
    const leader = withRows(30);
    const slots = leader.slotsInUse;
    leader.stage(withRows(100).image());
    expect(leader.slotsInUse).toBeGreaterThan(slots + 20);
    end(leader);
    expect(leader.slotsInUse).toBe(slots);
    expect(leader.finishRestore()).toMatchObject({ code: 'TX_ABORTED', retryable: true });
  });

  it('refuses sources that are damaged, incomplete or too large, and changes nothing (M17)', () => {
    const leader = new Leader({ transactionBytes: 40 * PAGE_SIZE_BYTES });
    leader.write('create table kept (x)');
    const [before, slots] = [leader.image(), leader.slotsInUse];
    const image = withRows(10).image();
    const pages = image.length / PAGE_SIZE_BYTES;
    const sent = (announced: number, images: Uint8Array): string => {
      leader.step({ step: 'begin', pages: announced, ...WHOLE });
      const code = leader.code(leader.step({ step: 'pages', images }));
      return code === 'done' ? leader.finishRestore().code : code;
    };
    expect(sent(pages, image.slice().fill(0, 0, 16))).toBe('NOT_A_DATABASE');
    expect(sent(pages, image.slice().fill(2, 59, 60))).toBe('NOT_A_DATABASE');
    expect(sent(pages, image.slice().fill(0xee, 100, 4096))).toBe('NOT_A_DATABASE');
    expect(sent(pages + 1, image)).toBe('NOT_A_DATABASE');
    expect(sent(pages - 1, image)).toBe('PROTOCOL');
    expect(sent(pages, image.subarray(0, 4096))).toBe('PROTOCOL');
    expect(leader.code(leader.step({ step: 'begin', pages: 50, ...WHOLE }))).toBe('TX_TOO_LARGE');
    expect(leader.code(leader.step({ step: 'begin', pages: 2 ** 27, ...WHOLE }))).toBe(
      'DATABASE_TOO_LARGE',
    );
    expect([leader.image(), leader.slotsInUse]).toEqual([before, slots]);
  });

  it('is one entry beside a C node, and is refused if that node could not read the schema', () => {
    const leader = withRows(1);
    const [own, other] = members('1', '2');
    const c = { ...other, make: 'c', abilities: 0n } as const;
    leader.send({ kind: 'members', members: [own, c] });
    const entries = leader.log.length;
    const source = withRows(100);
    leader.restore(source.image());
    expect(leader.log.length).toBe(entries + 1);
    source.writeAll([
      'create table e (v f32_blob(2))',
      'create index i on e (libsql_vector_idx(v))',
    ]);
    expect(leader.restore(source.image())).toMatchObject({ code: 'SCHEMA_UNUSABLE' });
  });
});

describe('a copy', () => {
  const COPY = { step: 'begin copy', from: MAIN, replaces: false, tables: [] } as const;

  it('is the original as it was when the copy began', () => {
    const leader = withRows(600);
    const image = leader.image();
    leader.step(COPY, 'copy');
    leader.step({ step: 'copy' }, 'copy');
    leader.write('delete from t');
    leader.step({ step: 'copy' }, 'copy');
    leader.finishRestore('copy');
    expect(leader.image('copy')).toEqual(image);
  });

  it('does not overwrite a database, even one that was created meanwhile', () => {
    const leader = withRows(3);
    leader.step(COPY, 'copy');
    leader.step({ step: 'copy' }, 'copy');
    leader.write('create table mine (x)', [], 'copy');
    expect(leader.finishRestore('copy')).toMatchObject({ code: 'DATABASE_EXISTS' });
    expect(leader.code(leader.step(COPY, 'copy'))).toBe('DATABASE_EXISTS');
    expect(leader.code(leader.step({ ...COPY, from: 'none' }, 'new'))).toBe('DATABASE_NOT_FOUND');
  });
});

describe('single tables', () => {
  const only = (...tables: string[]): RestoreGoal => ({ replaces: true, tables });
  const VALUES = [
    "(1, 1.0), (2, -0.0), (3, ''), (4, x''), (5, null), (6, 9223372036854775807)",
    "(7, cast(x'ff00fe' as text)), (8, 'é' || char(0)), (9, zeroblob(100000)), (10, '12')",
  ].join(', ');

  it.each([
    ['create table "a ""b" (k, v)', 'rowid, '],
    ['create table "a ""b" (k integer primary key autoincrement, v)', 'rowid, '],
    ['create table "a ""b" (k integer primary key desc, v)', 'rowid, '],
    ['create table "a ""b" (k primary key, v) without rowid', ''],
    [
      'create table "a ""b" (k int, v any, g any as (k * 2), s any as (k + 1) stored) strict',
      'rowid, g, s, ',
    ],
    ['create table "a ""b" (k, v, rowid default "text", oid)', '_rowid_, rowid, '],
  ])('come back with the same values and rowids: %s', (create, more) => {
    const leader = new Leader();
    const name = '"a ""b"';
    leader.writeAll([
      create.replace('"text"', "'text'"),
      `insert into ${name} (k, v) values (0, 0), ${VALUES}`,
      `delete from ${name} where k = 0`,
    ]);
    const all = `select ${more}k, typeof(v), hex(v), iif(k = 2, atan2(v, -1), 0) from ${name} order by k`;
    const [image, rows] = [leader.image(), leader.read(all)];
    leader.write(`drop table ${name}`);
    expect(leader.restore(image, only('A "B')).tables).toEqual([{ table: 'a "b', rows: 10 }]);
    expect(leader.read(all)).toEqual(rows);
  });

  it('get their indexes, triggers and counter, and leave other tables alone', () => {
    const leader = new Leader();
    leader.writeAll([
      'create table audit (what)',
      'create table p (id integer primary key autoincrement, name unique)',
      'create index by_name on p (lower(name)) where name is not null',
      'create trigger noted after insert on p begin insert into audit values (new.id); end',
      'create table c (p references p on delete cascade)',
      "insert into p (name) values ('a'), ('b'), ('c')",
      'delete from p where id = 3',
    ]);
    const schema = 'select type, name, sql from sqlite_schema order by name';
    const [image, objects] = [leader.image(), leader.read(schema)];
    leader.write('drop table p');
    leader.restore(image, only('p'));
    expect(leader.read(schema)).toEqual(objects);
    expect(leader.read('select * from sqlite_sequence')).toEqual([['p', 3]]);
    leader.writeAll(["insert into p (name) values ('d')", 'insert into c values (1), (4)']);
    expect(leader.restore(image, only('p')).dangling).toEqual([{ table: 'c', rows: 1 }]);
    expect(leader.read('select * from sqlite_sequence')).toEqual([['p', 4]]);
    expect(leader.read('select p from c').flat()).toEqual([1, 4]);
    expect(leader.read('select what from audit').flat()).toEqual([1, 2, 3, 4]);
    expect(leader.read('select * from pragma_integrity_check')).toEqual([['ok']]);
  });

  it('can be virtual tables', () => {
    const leader = new Leader();
    leader.writeAll([
      'create virtual table f using fts5 (body)',
      "create virtual table f_none using fts5 (body, content = '')",
      'create virtual table r using rtree (id, low, high)',
      "insert into f values ('red fox'), ('blue whale')",
      "insert into f_none (rowid, body) values (7, 'red fox')",
      'insert into r values (1, 0, 5), (2, 7, 9), (3, 8, 9)',
    ]);
    const image = leader.image();
    leader.writeAll(["insert into f values ('red ant')", 'drop table f_none', 'drop table r']);
    const { tables } = leader.restore(image, only('f', 'f_none', 'r'));
    expect(tables.map(({ rows }: { rows: number }) => rows)).toEqual([2, 1, 3]);
    expect(leader.read("select body from f('red')")).toEqual([['red fox']]);
    expect(leader.read("select rowid from f_none('red')")).toEqual([[7]]);
    expect(leader.read('select id from r where high < 6')).toEqual([[1]]);
    leader.write("insert into f (f, rank) values ('integrity-check', 1)");
    expect(leader.read('select * from pragma_integrity_check')).toEqual([['ok']]);
    expect(leader.restore(image, only('f_data')).message).toContain('virtual table f');
  });

  it.each([
    ['doc', ['doc']],
    [`'DOC'`, ['a search']],
    ['[outer]', ['doc']],
    ['"outer"', ['shown']],
    ['"outer"', ['doc', 'a search']],
  ])('keep the full-text index of %s equal to a scan, if %j are restored', (source, tables) => {
    const random = new SeededRandom(source.length + tables.length);
    const leader = new Leader();
    const command = 'insert into "a search" ("a search", rank) values';
    leader.writeAll([
      'create table doc (id integer primary key, content)',
      'create table shown (id integer primary key)',
      'create view joined as select id, content from doc join shown using (id)',
      'create view "outer" as select * from joined',
      `create virtual table "a search" using FTS5 (content, content_rowid = id, content = ${source})`,
    ]);
    const images = [0, 1, 2].map(() => {
      for (let i = 0; i < 8; i++) {
        const [id, other, word] = [12, 12, 2].map((bound) => randomBelow(random, bound));
        leader.write(`replace into doc values (${id}, 'word${word}')`);
        leader.write(`replace into shown values (${other})`);
      }
      leader.write(`${command} ('rebuild', null)`);
      return leader.image();
    });
    for (const image of images) {
      const { rebuilt } = leader.restore(image, only(...tables));
      expect(leader.read(`select rowid from "a search"('word0') order by 1`)).toEqual(
        leader.read(`select id from ${source} where content = 'word0' order by 1`),
      );
      leader.write(`${command} ('integrity-check', 1)`);
      expect(rebuilt).toEqual(['a search']);
    }
  });

  it.each([1, 2, 3, 4, 5, 6, 7, 8])('never change which rows are searchable (seed %i)', (seed) => {
    const random = new SeededRandom(seed);
    const leader = new Leader();
    const condition = ['true', 'new.id % 2'][seed % 2];
    const text = ['new.body', "replace(new.body, 'secret', '')"][(seed >> 1) % 2];
    leader.writeAll([
      'create table doc (id integer primary key, body)',
      `create virtual table f using fts5 (body, content = doc, columnsize = ${randomBelow(random, 2)})`,
      `create trigger fill after insert on doc when ${condition}
        begin insert into f (rowid, body) values (new.id, ${text}); end`,
    ]);
    for (let i = 0; i < 6; i++)
      leader.write(`insert into doc (body) values ('secret word${randomBelow(random, 2)}')`);
    const search = () =>
      ['secret', 'word0', 'word1'].map((word) => leader.read(`select rowid from f('${word}')`));
    const [image, found] = [leader.image(), search()];
    leader.write("insert into doc (body) values ('word0'), ('word1')");
    leader.write(seed > 4 ? 'drop table doc' : 'delete from doc');
    const before = leader.image();
    const answer = leader.restore(image, only('doc'));
    if (condition === 'true' && text === 'new.body') expect(answer.rebuilt).toEqual(['f']);
    else {
      expect(answer.message).toContain('restore it (--table f) together');
      expect(leader.image()).toEqual(before);
      leader.restore(image, only('doc', 'f'));
    }
    expect(search()).toEqual(found);
  });

  it('are refused if a full-text index that the source lacks leaves out rows', () => {
    const leader = new Leader();
    leader.write("create table doc as select 'draft' as body");
    const image = leader.image();
    leader.write('create virtual table f using fts5 (body, content = doc)');
    expect(leader.restore(image, only('doc')).message).toContain('Drop the index first');
    leader.write("insert into f (f) values ('rebuild')");
    expect(leader.restore(image, only('doc')).rebuilt).toEqual(['f']);
  });

  it('are refused if their full-text index cannot be rebuilt, unless it is restored too', () => {
    const leader = withRows(0);
    leader.writeAll(['create virtual table f using fts5 (v, content = t)', 'create table u (x)']);
    leader.write("insert into f (f) values ('rebuild')");
    const image = leader.image();
    leader.writeAll([
      'alter table t add title',
      'drop table f',
      'create virtual table f using fts5 (v, title, content = t)',
    ]);
    const before = leader.image();
    expect(leader.restore(image, only('t')).message).toContain('index f cannot be rebuilt');
    expect(leader.image()).toEqual(before);
    expect(leader.restore(image, only('u')).rebuilt).toEqual([]);
    expect(leader.restore(image, only('t', 'f')).rebuilt).toEqual([]);
  });

  it('do not replace a view that has taken their name', () => {
    const leader = withRows(5);
    const image = leader.image();
    leader.writeAll(['alter table t rename to renamed', 'create view T as select * from renamed']);
    const before = leader.image();
    expect(leader.restore(image, only('t')).message).toContain('a view now has that name');
    expect(leader.image()).toEqual(before);
  });

  it('are restored all together or not at all', () => {
    const leader = withRows(5);
    leader.writeAll(['create table u (x)', 'create index i on u (x)', 'create view w as select 1']);
    const image = leader.image();
    leader.writeAll(['delete from t', 'drop table u', 'create index i on t (v)']);
    const before = leader.image();
    for (const missing of ['none', 'w', 'sqlite_schema']) {
      expect(leader.restore(image, only('t', missing))).toMatchObject({ code: 'NO_SUCH_TABLE' });
    }
    expect(leader.restore(image, only('u')).message).toContain(
      'index i already exists on t: drop that index',
    );
    expect(leader.image()).toEqual(before);
    expect(leader.restore(image, only('u', 't')).tables).toHaveLength(2);
  });
});

it('a restore shares its log entry with no earlier write, so that an undo loses none', () => {
  const leader = new Leader({ sealWindow: 1 });
  leader.write('create table t (v)');
  leader.stage(leader.image());
  // The second write waits for the entry of the first.
  for (const value of [1, 2]) leader.run('insert into t values (?)', [value]);
  const database = must(leader.machine.databases.get(MAIN));
  expect(database.unsealedTransactions).toBe(1);
  const { sequence } = database;
  leader.finishRestore();
  expect(database.sequence).toBe(sequence + 2);
});
