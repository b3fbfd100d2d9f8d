// Transactions as few people write them. They run on the thread of the program, on that of consensus or on the SQL thread, and nobody can tell.
import { beforeAll, expect, test } from 'vitest';
import { connect, type Database, type Row, type Transaction } from '../../dist/index.js';
import { FIRST_SEED } from '../support/seeds.ts';
import { OPTIONS_ONLY, SeededCluster } from '../support/settings/seeded-cluster.ts';
import { SCHEMA } from './programs.ts';

const SETUP = `
  create table author (id integer primary key, name text unique);
  create table book (id integer primary key, author integer references author (id) on delete cascade);
  create index book_author on book (author);
  create table shelf (id integer primary key);
  create table place (book integer, shelf integer references shelf (id) deferrable initially deferred);
  create table note (text);
  create table greeting (text);
  create trigger refuse before insert on note when new.text = 'refuse' begin select raise(rollback, 'refused'); end;
  create trigger stop before insert on note when new.text = 'stop' begin select raise(fail, 'stopped'); end;
  create trigger greet after insert on author begin insert into greeting values ('hello ' || new.name); end;
  insert into author values (1, 'Ada'), (2, 'Bob');
  insert into book with recursive n (i) as (select 1 union all select i + 1 from n where i < 3000) select i, 1 + i % 2 from n;`;
const STATE = `select (select json_group_array(json_array(id, name)) from author) as authors, (select count(*) from book) as books,
  (select group_concat(shelf) from place) as places, (select group_concat(text) from note) as notes, (select group_concat(text) from greeting) as greetings`;
const COUNTERS = 'select last_insert_rowid() as id, changes() as changed, total_changes() as total';

/** Notes what a call comes to. */
type Note = (call: Promise<unknown>) => Promise<void>;
type Program = (tx: Transaction<Row>, note: Note) => Promise<unknown>;

/** Statements one after another, whatever becomes of each. */
const statements =
  (...texts: readonly string[]): Program =>
  async (tx, note) => {
    for (const sql of texts) await note(tx.execute(sql));
  };

const PROGRAMS: Readonly<Record<string, Program>> = {
  'counters of rows': statements(
    "insert into author (name) values ('Cid')",
    COUNTERS,
    "update author set name = name || '!' where id > 2",
    COUNTERS,
    'delete from book where id <= 5',
    COUNTERS,
  ),
  'a deferred key that stays broken': statements('insert into place values (1, 7)'),
  'a deferred key that is mended': statements(
    'insert into place values (1, 7)',
    'insert into shelf values (7)',
  ),
  'a deferred key, broken by a DELETE': statements('delete from shelf'),
  'a trigger that rolls back': statements(
    "insert into author (name) values ('Dan')",
    "insert into note values ('refuse')",
    "insert into author (name) values ('Eve')",
  ),
  'a trigger that rolls back after a long write': statements(
    "insert into author (name) values ('Dan')",
    'update book set author = author where author = 1',
    "insert into note values ('refuse')",
  ),
  'a trigger that fails in the middle': statements(
    "insert into note values ('a'), ('stop'), ('b')",
    "insert into note values ('c')",
  ),
  'OR ROLLBACK': statements(
    "insert into author values (50, 'Fay')",
    "insert or rollback into author values (1, 'Ada')",
    'select count(*) as n from author',
  ),
  'OR FAIL': statements(
    "insert or fail into author (name) values ('Gus'), ('Ada'), ('Hal')",
    "update or fail author set name = 'Ada' where id > 1",
  ),
  'OR IGNORE, REPLACE and an upsert': statements(
    "insert or ignore into author values (1, 'Ada')",
    "replace into author values (2, 'Bea')",
    "insert into author values (1, 'Ida') on conflict (id) do update set name = excluded.name returning *",
  ),
  'a constraint, and then more': statements(
    "insert into author (name) values ('Jan')",
    "insert into author (name) values ('Jan')",
    "insert into author (name) values ('Kim')",
  ),
  'a cascade': statements('delete from author where id = 2', 'select count(*) as n from book'),
  'a temporary table': statements(
    "insert into author values (60, 'Lea')",
    'create temp table found (id)',
    'insert into found select id from author',
    'select count(*) as n from found',
  ),
  'definitions and their use': statements(
    "insert into author values (61, 'Mia')",
    'alter table author add column born integer',
    'update author set born = 1815 where id = 1',
    'select id, born from author where born > 0',
  ),
  pragmas: statements(
    "insert into author values (62, 'Ned')",
    'pragma user_version = 7',
    'pragma user_version',
    'pragma defer_foreign_keys = on',
    'insert into book values (9000, 9000)',
  ),
  errors: statements(
    'selec 1',
    'select * from nowhere',
    '',
    'select 1; select 2',
    'begin',
    'vacuum',
    'insert into author (name) values (?)',
    "insert into author values (63, 'Oda')",
  ),
  'COMMIT as a text': statements(
    "insert into author values (64, 'Pia')",
    'commit',
    "insert into author values (65, 'Pim')",
  ),
  'ROLLBACK as a text': statements("insert into author values (66, 'Pip')", 'rollback', 'select 1'),
  'everything deleted': statements('delete from book', 'delete from note', 'delete from author'),
  savepoints: async (tx, note) => {
    await note(tx.execute("insert into author values (70, 'Quy')"));
    const undone = tx.savepoint(async (inner) => {
      await inner.execute("insert into author values (71, 'Ray')");
      throw new Error('undo this');
    });
    await note(undone);
    await note(tx.execute("insert into author values (72, 'Sue')"));
  },
  'batch, script, stream and a prepared statement': async (tx, note) => {
    const insert = { sql: 'insert into author values (?, ?)', args: [80, 'Tim'] };
    await note(tx.batch([insert, 'select count(*) as n from author']));
    await note(tx.executeMultiple("insert into note values ('x'); insert into note values ('y')"));
    const ids: unknown[] = [];
    for await (const row of tx.stream('select id from author order by id')) ids.push(row.id);
    await note(Promise.resolve(ids));
    await note(tx.prepare('select name from author where id = :id').first({ id: 80 }));
  },
  values: async (tx, note) => {
    const values = [2n ** 60n, new Uint8Array([1, 0, 2]), -0, 1.5, 'ü\u0000x', null, true];
    await note(tx.query('select ? a, ? b, ? c, ? d, ? e, ? f, ? g', values));
    await note(tx.query('select typeof(?) a, typeof(?) b', [3, 3n]));
    await note(tx.query('select :a + @b as sum', { a: 1, b: 2 }));
    await note(tx.query('select ?1 as missing'));
    await note(tx.query('select 1 as same, 2 as same'));
  },
  'calls that nobody waits for': async (tx, note) => {
    void tx.execute("insert into author values (90, 'Una')");
    void tx.execute("insert into author values (91, 'Val')");
    await note(tx.execute("insert into author values (92, 'Wes')"));
  },
  'an exception of the program': async (tx, note) => {
    await note(tx.execute("insert into author values (93, 'Xia')"));
    throw new Error('no more');
  },
  'a rollback by the program': async (tx, note) => {
    await note(tx.execute("insert into author values (94, 'Yan')"));
    await note(tx.rollback());
    await note(tx.execute('select 1'));
  },
};

const cluster = new SeededCluster(FIRST_SEED, { fixed: OPTIONS_ONLY });
let last = 0;

beforeAll(() => cluster.prepare());

function shown(value: unknown): string {
  return JSON.stringify(value, (_key, each) => {
    if (typeof each === 'bigint') return `${each}n`;
    return each instanceof Uint8Array ? [...each] : each;
  });
}

function errorOf(error: unknown): string {
  const { code, extendedCode, outcome, retryable, message } = error as Record<string, unknown>;
  return shown({ code, extendedCode, outcome, retryable, message });
}

/** What a program is told, and what it leaves. `first`: a statement before its own. */
async function play(db: Database<Row>, program: Program, first?: string): Promise<string[]> {
  await db.executeMultiple(SETUP);
  const told: string[] = [];
  const note: Note = (call) =>
    call.then(
      (value) => void told.push(shown(value) ?? 'nothing'),
      (error) => void told.push(errorOf(error)),
    );
  const transaction = db.transaction(async (tx) => {
    if (first !== undefined) await tx.execute(first);
    await program(tx, note);
  });
  await note(transaction);
  told.push(shown(await db.query(STATE)));
  return told;
}

test.each(Object.entries(PROGRAMS))(
  'a transaction answers the same everywhere: %s',
  async (_name, program) => {
    const name = (): string => `t${++last}`;
    // No other thread runs pragmas.
    const expected = await play(
      cluster.member.database(name()),
      program,
      'pragma table_info(author)',
    );
    expect(await play(cluster.member.database(name()), program)).toEqual(expected);
    const remote = connect({ ...cluster.access, database: name() });
    expect(await play(remote, program)).toEqual(expected);
    await remote.close();
  },
);

/** How often a statement was answered before any other thread could say something, of a hundred in a transaction. */
async function answeredHere(db: Database<Row>, sql: string): Promise<number> {
  let here = 0;
  await db.transaction(async (tx) => {
    for (let i = 0; i < 100; i++) {
      let isHere = true;
      const turn = setImmediate(() => {
        isHere = false;
      });
      await tx.execute(sql);
      clearImmediate(turn);
      if (isHere) here++;
    }
  });
  return here;
}

test.each([
  'insert into parent (name) values (hex(randomblob(8)))',
  "update parent set colour = 'red' where id = 1",
  'insert into child (parent_id) values (1)',
  "insert into note (text, stars) values ('new', 1)",
  'select * from note where id = 1',
])('on the tables of generated programs, the program itself runs: %s', async (sql) => {
  const db = cluster.member.database(`t${++last}`);
  for (const each of SCHEMA) await db.execute(each);
  // In between the event loop has its turn, on a busy machine after each statement.
  await expect.poll(() => answeredHere(db, sql)).toBeGreaterThan(0);
});
