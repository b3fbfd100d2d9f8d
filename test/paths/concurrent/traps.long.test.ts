// What can go wrong in a concurrent transaction, one example each.
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import type { Database, Executor, StatementEvent, Transaction } from '../../../src/client/index.ts';
import { LIMITS, THRESHOLDS } from '../../../src/common/base/index.ts';
import type { FastPath } from '../../../src/common/paths/index.ts';
import { Stack } from '../stack.ts';

const CONCURRENT = { mode: 'concurrent' } as const;
const CONFLICT = {
  code: 'SQLITE_BUSY',
  extendedCode: 'SQLITE_BUSY_SNAPSHOT',
  retryable: true,
  outcome: 'rolled-back',
};
const SCHEMA = `
  create table account (id integer primary key, balance integer not null check (balance >= 0));
  insert into account values (1, 100), (2, 100);
  create table ledger (id integer primary key, balance integer);
  insert into ledger (balance) values (100);
  create table seat (id text primary key, who text);
  create table orders (id integer primary key autoincrement, who text);
  create table line (id integer primary key autoincrement, parent references orders, who text);
  insert into orders (who) values ('first');
  insert into line (parent, who) values (1, 'first');
  create virtual table words using fts5(body)`;

let stack: Stack;
let db: Database;
let other: Database;
let locks: string[];

function noteLock(event: unknown): void {
  const { lockReason } = event as StatementEvent;
  if (lockReason !== undefined) locks.push(lockReason);
}

beforeEach(async () => {
  stack = await Stack.start(1, false);
  db = stack.clients[1].database('app');
  other = stack.clients[0].database('app');
  await stack.run(other.executeMultiple(SCHEMA));
  locks = [];
  subscribe('quorate:statement', noteLock);
});

afterEach(async () => {
  unsubscribe('quorate:statement', noteLock);
  await stack.close();
});

/** A test on simulated time. */
function scenario(name: string, work: () => Promise<void>): void {
  test(name, () => stack.run(work()));
}

const column = async (on: Executor, sql: string): Promise<unknown[]> =>
  (await on.query(sql)).map((row) => row[0]);
const times = <T>(count: number, each: (i: number) => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length: count }, (_, i) => each(i)));

const PLACES: [string, FastPath[]][] = [
  ["the application's thread", ['application-transaction']],
  ['the consensus thread', ['consensus-transaction']],
  ['a reader', []],
];

describe.each(PLACES)('a draft on %s', (_name, paths) => {
  beforeEach(() => stack.force(paths));

  scenario('M35: conflicts at a result that has changed, and names its statement', async () => {
    const tx = await db.transaction('concurrent');
    const [balance] = await column(tx, 'select balance from account where id = 1');
    await tx.execute('update account set balance = ? where id = 1', [Number(balance) + 10]);
    expect(await column(other, 'select balance from account')).toEqual([100, 100]);
    await other.execute('update account set balance = 105 where id = 1');
    const message = expect.stringContaining(
      '"select balance from account where id = 1" now returns other rows',
    );
    await expect(tx.commit()).rejects.toMatchObject({ ...CONFLICT, message });
    expect(await column(other, 'select balance from account')).toEqual([105, 100]);
  });

  scenario('appends after the newest row, and gets its id from the replay', async () => {
    const append =
      'insert into ledger (balance) select balance + ? from ledger order by id desc limit 1';
    const [one, two] = await times(2, () => db.transaction('concurrent'));
    const results = [await one.execute(append, [5]), await two.execute(append, [7])];
    await two.commit();
    await one.commit();
    expect(await column(db, 'select balance from ledger')).toEqual([100, 107, 112]);
    expect(results.map(({ lastInsertRowid }) => lastInsertRowid)).toEqual([3n, 2n]);
  });

  scenario('depends on a row id that it has read', async () => {
    const tx = await db.transaction('concurrent');
    expect((await tx.execute('insert into ledger (balance) values (1)')).lastInsertRowid).toBe(2n);
    await other.execute('insert into ledger (balance) values (2)');
    await expect(tx.commit()).rejects.toMatchObject(CONFLICT);
  });

  scenario('depends on whether a failed statement has left changes', async () => {
    const fill = 'insert or fail into ledger values (2, 0), (3, 0)';
    for (const [before, after] of [
      [2, 3],
      [3, 2],
    ]) {
      await other.execute('insert into ledger values (?, 0)', [before]);
      const tx = await db.transaction('concurrent');
      await expect(tx.execute(fill)).rejects.toThrow('UNIQUE');
      await other.execute('update ledger set id = ? where id = ?', [after, before]);
      await expect(tx.commit()).rejects.toMatchObject(CONFLICT);
      expect(await column(db, 'delete from ledger where id > 1 returning id')).toEqual([after]);
    }
  });

  scenario('gets the time of its replay, and the random bytes of its draft', async () => {
    const now = "cast(unixepoch('subsec') * 1000 as integer)";
    const [closesAt] = await column(db, `select ${now} + 2000`);
    const late = await db.transaction('concurrent');
    await late.execute(`insert into seat select 'bid', 'late' where ${now} < ?`, [
      Number(closesAt),
    ]);
    const lucky = await db.transaction('concurrent');
    const drawn = await lucky.query(
      'insert into seat values (hex(randomblob(16)), random()) returning *',
    );
    await stack.sleep(3_000);
    await expect(late.commit()).rejects.toMatchObject(CONFLICT);
    await lucky.commit();
    expect(await db.query('select * from seat')).toEqual(drawn);
  });

  scenario('takes the write lock before it shows the time, and not for storing it', async () => {
    await db.executeMultiple(`create table post (id text primary key, at default current_timestamp);
      create table edit (at); create view edited as select max(at) from edit;
      create trigger noted after update on post begin insert into edit values (unixepoch()); end`);
    const programs: [string[], string[]][] = [
      [["insert into post (id) values ('a') returning id", 'select id from post'], []],
      [['select * from post', "update post set id = 'b'", 'select * from post'], []],
      [["insert into post (id) values ('c') returning *"], ['clock']],
      [["update post set id = 'd' where id = 'c'", 'select 1', 'select * from edited'], ['clock']],
      [['delete from edit', "select datetime('now')"], ['clock']],
    ];
    for (const way of ['mode', 'SQL']) {
      for (const [statements, expected] of programs) {
        locks = [];
        await inDraft(way, db, async (on) => {
          for (const sql of statements) await on.execute(sql).then(() => stack.sleep(1_100));
        });
        expect(locks, statements[0]).toEqual(expected);
      }
      await db.execute('delete from post');
    }
  });

  scenario('lets fifty checkouts with keys of their own wait at the same time', async () => {
    let [open, most] = [0, 0];
    const checkOut = async (tx: Transaction, i: number): Promise<void> => {
      expect(await tx.first('select 1 from seat where id = ?', [`seat ${i}`])).toBeUndefined();
      await tx.execute('insert into seat values (?, ?)', [`seat ${i}`, 'me']);
      most = Math.max(most, ++open);
      await stack.sleep(300);
      open--;
    };
    await times(50, (i) => db.transaction((tx) => checkOut(tx, i), CONCURRENT));
    expect([most, locks, await column(db, 'select count(*) from seat')]).toEqual([50, [], [50]]);
  });

  scenario(
    'takes no lock for caught errors, long work, JSON, full text or change capture',
    async () => {
      const feed = db.changes({ rows: ['account'] });
      const change = feed.next();
      await db.transaction(async (tx) => {
        await tx.execute('update account set balance = 1 where id = 2');
        await expect(tx.execute('update account set balance = balance - 50')).rejects.toThrow(
          'CHECK',
        );
        await expect(tx.execute("select json('{')")).rejects.toThrow('malformed JSON');
        await tx.execute(
          'with recursive s(i) as (select 1 union all select i + 1 from s where i < 5000) insert into seat select i, i from s',
        );
        expect(await tx.query("select * from seat where who like '%1%'")).toHaveLength(2084);
        await tx.execute("insert into words values (json_object('a', 'needle'))");
        expect(await tx.query("select * from words('needle')")).toHaveLength(1);
        await tx.savepoint((inner) =>
          inner.batch([
            ['delete from seat where id = ?', ['1']],
            ['delete from seat where id = ?', ['2']],
          ]),
        );
      }, CONCURRENT);
      expect([locks, await column(db, 'select count(*) from seat')]).toEqual([[], [4998]]);
      expect(JSON.stringify((await change).value)).toContain('"balance":1}');
      await feed.return?.();
    },
  );

  scenario('does not depend on rows that nobody has read', async () => {
    const tx = await db.transaction('concurrent');
    await tx.first('select * from account order by id');
    for await (const _ of tx.stream('select * from account order by id')) break;
    await tx.first('update account set balance = balance + 1 returning balance');
    await other.execute('update account set balance = 7 where id = 2');
    await tx.commit();
    expect(await column(db, 'select balance from account')).toEqual([101, 8]);
  });

  scenario('depends on the end of a stream that it has seen', async () => {
    const tx = await db.transaction('concurrent');
    const stream = tx.stream('select * from account order by id');
    while (!(await stream.next()).done);
    await stream.return?.();
    await tx.execute("insert into seat values ('a', 'b')");
    await other.execute('insert into account values (3, 0)');
    await expect(tx.commit()).rejects.toMatchObject(CONFLICT);
  });

  scenario(
    'commits neither into a restored database nor into a new one with the same name',
    async () => {
      await other.copyTo('copy');
      const replacements = [
        () => stack.clients[0].database('copy').copyTo('app', { replace: true }),
        () => other.deleteDatabase().then(() => other.executeMultiple(SCHEMA)),
        // This one has the schema version of its predecessor.
        () => other.deleteDatabase().then(() => other.executeMultiple(SCHEMA)),
      ];
      for (const replace of replacements) {
        const tx = await db.transaction('concurrent');
        await tx.execute("insert into seat values ('a', 'b')");
        await replace();
        await expect(tx.commit()).rejects.toMatchObject(CONFLICT);
        expect(await db.query('select * from seat')).toEqual([]);
      }
    },
  );

  scenario('has a time limit', async () => {
    const [writing, reading] = await times(2, () => db.transaction('concurrent'));
    await writing.execute("insert into seat values ('a', 'b')");
    await reading.execute('select 1');
    await stack.sleep(LIMITS.transactionTotalMs + 100);
    await expect(reading.execute('select 2')).rejects.toMatchObject({
      code: 'TRANSACTION_TOO_LONG',
    });
    await expect(writing.commit()).rejects.toMatchObject({
      code: 'TRANSACTION_TOO_LONG',
      outcome: 'rolled-back',
    });
  });

  scenario('goes on under the write lock after a schema change or above its size', async () => {
    for (const sql of [
      'create table extra (a)',
      `select zeroblob(${LIMITS.concurrentBytes + 1})`,
    ]) {
      const tx = await db.transaction('concurrent');
      const result = await tx.execute('insert into ledger (balance) values (-1)');
      await tx.execute('savepoint kept');
      await tx.execute('delete from account');
      await other.execute('insert into ledger (balance) values (0)');
      await tx.execute(sql);
      await tx.execute('rollback to kept');
      expect([result.lastInsertRowid]).toEqual(
        (await column(tx, 'select max(id) from ledger')).map((id) => BigInt(Number(id))),
      );
      await tx.commit();
    }
    expect([locks, await column(db, 'select count(*) from account')]).toEqual([
      ['schema', 'size'],
      [2],
    ]);
  });

  scenario('outlasts a lost connection', async () => {
    const tx = await db.transaction('concurrent');
    await tx.execute('update account set balance = balance + 1');
    stack.resetConnection(1);
    expect(await column(tx, 'select balance from account')).toEqual([101, 101]);
    await tx.commit();
    expect(await column(other, 'select balance from account')).toEqual([101, 101]);
  });
});

describe('a callback', () => {
  beforeEach(() => stack.force(['application-transaction', 'consensus-transaction']));
  const increment = async (tx: Transaction): Promise<void> => {
    const [balance] = await column(tx, 'select balance from account where id = 1');
    await tx.execute('update account set balance = ? where id = 1', [Number(balance) + 1]);
  };

  scenario('runs once without retries, and under the write lock in its last retry', async () => {
    let runs = 0;
    const disturbed = async (tx: Transaction): Promise<void> => {
      runs++;
      await increment(tx);
      if (locks.length === 0) await disturb();
    };
    const writes: (() => void)[] = [];
    const disturb = (): Promise<void> => new Promise((resolve) => writes.push(resolve));
    let isOver = false;
    const writer = (async () => {
      for (; !isOver; await stack.sleep(1)) {
        const done = writes.shift();
        if (done !== undefined)
          await other.execute('update account set balance = balance + 10').then(done);
      }
    })();
    await expect(db.transaction(disturbed, CONCURRENT)).rejects.toMatchObject(CONFLICT);
    expect(runs).toBe(1);
    await db.transaction(disturbed, { ...CONCURRENT, retries: 2 });
    isOver = true;
    await writer;
    expect([runs, locks, await column(db, 'select balance from account')]).toEqual([
      4,
      ['last-retry'],
      [131, 130],
    ]);
  });

  for (const [retries, expectedRuns, reason] of [
    [5, 6, 'last-retry'],
    [Number.POSITIVE_INFINITY, 11, 'clock'],
  ] as const) {
    scenario(
      `shows the time without the write lock until run ${expectedRuns} with ${retries} retries`,
      async () => {
        let runs = 0;
        const stamp = async (tx: Transaction): Promise<unknown[]> => {
          runs++;
          // This conflicts in every run, but the check for milliseconds does not notice it.
          const shown = await column(
            tx,
            "insert into seat values ('a', unixepoch() || '/' || (substr(strftime('%f'), 4) % 500)) returning who",
          );
          await stack.sleep(100);
          return shown;
        };
        const shown = await db.transaction(stamp, { ...CONCURRENT, retries });
        expect([runs, locks, await column(db, 'select who from seat')]).toEqual([
          expectedRuns,
          [reason],
          shown,
        ]);
      },
    );
  }

  scenario('cannot write beside its transaction', async () => {
    const stray = db.transaction(() => db.execute("insert into seat values ('a', 'b')"), {
      ...CONCURRENT,
      retries: 3,
    });
    await expect(stray).rejects.toMatchObject({ code: 'TX_STRAY_WRITE', outcome: 'rolled-back' });
    const reading = () =>
      Promise.all([
        db.query('select * from seat'),
        stack.clients[1].database('log').execute('create table t (a)'),
      ]);
    expect((await db.transaction(reading, CONCURRENT))[0]).toEqual([]);
  });

  scenario('takes the write lock for a while if most of its kind conflict', async () => {
    await times(16, async () => {
      for (let i = 0; i < 4; i++) await db.transaction(increment, { ...CONCURRENT, retries: 20 });
    });
    expect(locks).toContain('contention');
    await stack.sleep(1_100);
    locks = [];
    await db.transaction(increment, { ...CONCURRENT, retries: 20 });
    expect([locks, await column(db, 'select balance from account')]).toEqual([[], [165, 100]]);
  });

  scenario('is not of one kind with all others that begin with a savepoint', async () => {
    const options = { ...CONCURRENT, retries: 20 };
    await times(16, async () => {
      for (let i = 0; i < 4; i++) await db.transaction((tx) => tx.savepoint(increment), options);
    });
    expect(locks).toContain('contention');
    locks = [];
    await db.transaction((tx) => tx.batch(["insert into seat values ('a', 'b')"]), options);
    expect(locks).toEqual([]);
  });

  scenario('builds the drafts of idle transactions again if too many are open', async () => {
    stack.force(['consensus-transaction']);
    let [open, most] = [0, 0];
    const count = LIMITS.concurrentTransactions + 10;
    const work = async (tx: Transaction): Promise<void> => {
      await tx.execute('update account set balance = balance + 1 where id = 1');
      most = Math.max(most, ++open);
      await stack.sleep(500);
      open--;
      expect(await tx.first('select count(*) as n from account')).toEqual({ n: 2 });
    };
    await times(count, () => other.transaction(work, CONCURRENT));
    expect([most, locks]).toEqual([count, []]);
    expect(await column(db, 'select balance from account')).toEqual([100 + count, 100]);
  });

  scenario('takes the write lock if it finds no place', async () => {
    const { drafts } = THRESHOLDS;
    drafts.value = 0;
    onTestFinished(() => {
      drafts.value = drafts.usual;
    });
    stack.force([]);
    await other.transaction((tx) => tx.execute('update account set balance = 1'), CONCURRENT);
    expect(locks).toEqual(['size']);
    expect(await column(db, 'select balance from account')).toEqual([1, 1]);
  });
});

/** Runs a concurrent transaction, with the option `mode` or with the SQL BEGIN CONCURRENT. */
async function inDraft<T>(
  way: string,
  database: Database,
  run: (on: Executor) => Promise<T>,
): Promise<T> {
  if (way === 'mode') return database.transaction(run, CONCURRENT);
  const connection = await database.connection();
  return connection.transaction(run, CONCURRENT).finally(() => connection.close());
}

for (const way of ['mode', 'SQL']) {
  scenario(`contention with the ${way} counts without retries, whatever the literals`, async () => {
    let [number, conflicts] = [0, 0];
    const order = async (on: Executor): Promise<void> => {
      await on.query(`insert into ledger (balance) values (${number++}) returning id`);
      await stack.sleep(2);
    };
    await times(16, async () => {
      for (let i = 0; i < 8; i++) await inDraft(way, db, order).catch(() => conflicts++);
    });
    expect(new Set(locks)).toEqual(new Set(['contention']));
    expect(conflicts).toBeLessThan(64);
    expect(await column(db, 'select count(*) from ledger')).toEqual([1 + number - conflicts]);
  });
}

describe.each(['mode', 'SQL'])('tickets with the %s', (way) => {
  beforeEach(() => stack.force(['application-transaction', 'consensus-transaction']));

  /** Returns whether the order has committed. */
  async function order(who: string, waitMs: number, commits = true): Promise<boolean> {
    const on = way === 'SQL' ? await db.connection() : await db.transaction('concurrent');
    try {
      if (way === 'SQL') await on.execute('begin concurrent');
      await on.execute('update account set balance = balance + 1');
      const [id] = await column(on, 'insert into orders (who) select changes() returning id');
      await stack.sleep(waitMs);
      await on.query('insert into line (parent, who) values (?1, ?2), (?1, ?2) returning id', [
        Number(id),
        who,
      ]);
      await on.execute(commits ? 'commit' : 'rollback');
      return commits;
    } catch (error) {
      expect(error).toMatchObject(CONFLICT);
      return false;
    } finally {
      await on.close();
    }
  }

  scenario(
    'let transactions that read AUTOINCREMENT ids overlap, in the order of their ids',
    async () => {
      expect(await times(2, (i) => order(`early ${i}`, 5))).toEqual([true, true]);
      expect(await times(12, (i) => order(`order ${i}`, 12 - i, i !== 4))).toEqual(
        Array.from({ length: 12 }, (_, i) => i !== 4),
      );
      expect(await column(db, 'select count(distinct who) from line group by parent')).toEqual(
        Array(14).fill(1),
      );
      const parents = await column(db, 'select parent from line order by id');
      expect(parents).toEqual(parents.toSorted((a, b) => Number(a) - Number(b)));
      expect(await column(db, 'select distinct who from orders')).toEqual(['first', '2']);
      const slow = order('slow', 5_000);
      await stack.sleep(50);
      expect([await order('quick', 1), await slow]).toEqual([true, false]);
    },
  );

  scenario('belong to a table, even an empty one, whatever the SQL of the INSERT', async () => {
    await db.execute('create table "Sale" (id integer primary key autoincrement, cents)');
    const sell = (cents: number): Promise<unknown[]> =>
      inDraft(way, db, async (on) => {
        const ids = await column(on, `INSERT INTO sale (cents) VALUES (${cents}) RETURNING id`);
        await stack.sleep(20 - (cents % 8));
        return ids;
      });
    const first = await times(8, sell);
    const second = (await times(8, (i) => sell(8 + i))).flat();
    const ids = await column(db, 'select id from sale order by cents');
    expect([ids, locks]).toEqual([[...first.flat(), ...second], []]);
    // By now it is known that each needs one id.
    expect(Math.max(...second.map(Number)) - Math.min(...second.map(Number))).toBe(7);
  });

  scenario('keep their order if a transaction on another table passes them', async () => {
    const add = (table: string, waitMs: number): Promise<void> =>
      inDraft(way, db, async (on) => {
        await on.query(`insert into ${table} (who) values ('a') returning id`);
        await stack.sleep(waitMs);
      });
    const slow = times(4, (i) => add('orders', 500 - 10 * i));
    await stack.sleep(50);
    await Promise.all([slow, add('line', 0)]);
    expect(await column(db, 'select count(*) from orders')).toEqual([5]);
  });

  scenario('leave out the ids of a transaction that has gone on under the write lock', async () => {
    const add = (on: Executor) => on.query("insert into orders (who) values ('a') returning id");
    const locking = inDraft(way, db, async (on) => {
      await add(on);
      await on.execute(`select length(?)`, [new Uint8Array(LIMITS.concurrentBytes)]);
      await stack.sleep(500);
    });
    await stack.sleep(300);
    await Promise.all([locking, inDraft(way, db, add)]);
    expect(await column(db, 'select count(*) from orders')).toEqual([3]);
  });
});

scenario('tickets leave no gaps between ids that nobody has read', async () => {
  const add = async (on: Executor): Promise<void> => {
    await on.execute("insert into orders (who) values ('unread')");
    await stack.sleep(10);
  };
  await times(4, () => db.transaction(add, CONCURRENT));
  expect(await column(db, 'select id from orders')).toEqual([1, 2, 3, 4, 5]);
});

scenario('the first transactions that read AUTOINCREMENT ids do not conflict', async () => {
  const order = async (tx: Transaction): Promise<void> => {
    await tx.first("insert into orders (who) values ('a') returning id");
    await stack.sleep(300);
  };
  await times(50, () => db.transaction(order, CONCURRENT));
  expect([locks, await column(db, 'select count(*) from orders')]).toEqual([[], [51]]);
});

describe('BEGIN CONCURRENT', () => {
  scenario('keeps its connection if the client commits after a conflict', async () => {
    const connection = await db.connection();
    await connection.execute('begin concurrent');
    await connection.execute('select * from account');
    await other.execute('delete from account');
    await expect(connection.execute('create table extra (a)')).rejects.toMatchObject(CONFLICT);
    await expect(connection.execute('commit')).rejects.toMatchObject({
      code: 'TX_ABORTED',
      retryable: true,
    });
    expect(await connection.query('select * from account')).toEqual([]);
  });

  scenario('goes on after a query that its client has given up', async () => {
    const connection = await db.connection();
    await connection.transaction(async (tx) => {
      await tx.execute("insert into seat values ('a', 'b')");
      const controller = new AbortController();
      const query = tx.query(
        'with recursive n (i) as (select 1 union all select i + 1 from n limit 3e5) select count(*) from n',
        [],
        { signal: controller.signal },
      );
      await stack.sleep(0);
      controller.abort();
      await expect(query).rejects.toMatchObject({ code: 'ABORTED' });
      expect(await column(tx, 'select who from seat')).toEqual(['b']);
    }, CONCURRENT);
    expect(await column(db, 'select who from seat')).toEqual(['b']);
  });

  scenario("sees its connection's counters, also through a view, without the lock", async () => {
    await db.execute('create view latest as select last_insert_rowid(), changes()');
    const connection = await db.connection();
    await connection.execute('insert into ledger values (76, 0), (77, 0)');
    await connection.execute('begin concurrent');
    expect([...(await connection.query('select * from latest'))[0]]).toEqual([77, 2]);
    await connection.execute('insert into ledger values (78, 0)');
    expect(await column(connection, 'select total_changes()')).toEqual([3]);
    await connection.execute('commit');
    expect([locks, await column(connection, 'select total_changes()')]).toEqual([[], [3]]);
  });

  scenario(
    'refuses statements after a conflict until the client ends the transaction (M12)',
    async () => {
      const connection = await db.connection();
      await connection.execute('BEGIN CONCURRENT TRANSACTION');
      await connection.execute('select * from account');
      await other.execute('delete from account');
      await expect(connection.execute('create table extra (a)')).rejects.toMatchObject(CONFLICT);
      await expect(connection.execute("insert into seat values ('a', 'b')")).rejects.toMatchObject({
        code: 'TX_ABORTED',
      });
      await connection.execute('ROLLBACK');
      expect(await connection.query('select * from seat')).toEqual([]);
    },
  );

  for (const table of ['seat (id)', 'keyless', 'words']) {
    scenario(`refuses to show the hidden row id of ${table}, so that inserts overlap`, async () => {
      await db.execute('create table keyless (a)');
      const connections = await times(2, () => db.connection());
      for (const [i, connection] of connections.entries()) {
        await connection.execute('begin concurrent');
        const result = await connection.execute(`insert into ${table} values (?)`, [`${i}`]);
        expect(() => result.lastInsertRowid).toThrow('the row id of this insert is not known');
      }
      for (const connection of connections) await connection.execute('commit');
      expect(await column(db, `select count(*) from ${table.split(' ')[0]}`)).toEqual([2]);
    });
  }

  scenario("is an ordinary transaction in a script, and with a connection's state", async () => {
    await db.executeMultiple(
      "select 1; begin /* é */ concurrent; insert into seat values ('a', 'b'); commit",
    );
    await expect(db.executeMultiple('begin concurrently; commit')).rejects.toThrow('syntax error');
    const connection = await db.connection();
    await connection.execute('create temp table notes (a)');
    await connection.transaction(
      (tx) => tx.execute('insert into notes select who from seat'),
      CONCURRENT,
    );
    expect(await column(connection, 'select * from notes')).toEqual(['b']);
  });
});

scenario('transactions that show the time give no lock to others that begin alike', async () => {
  const run = (query: string): Promise<unknown> =>
    db.transaction(async (tx) => {
      await tx.query('select balance from account where id = 1');
      await tx.query(query);
    }, CONCURRENT);
  for (let i = 0; i < 40; i++) await run('select current_timestamp');
  expect(new Set(locks.splice(0))).toEqual(new Set(['clock']));
  await run('select 1');
  expect(locks).toEqual([]);
});

scenario('tickets follow a table that is created again with another spelling', async () => {
  const order = (): Promise<unknown> =>
    db.transaction(async (tx) => {
      await tx.query("insert into orders (who) values ('a') returning id");
      await stack.sleep(2);
    }, CONCURRENT);
  await times(4, order);
  await other.executeMultiple(
    'drop table line; drop table orders; create table Orders (id integer primary key autoincrement, who)',
  );
  await order();
  await times(4, order);
  expect(await column(db, 'select name from sqlite_sequence')).toEqual(['Orders']);
  expect(locks).toEqual([]);
});

scenario(
  'a count that depends on the time takes the lock, and a stored time does not',
  async () => {
    await other.execute('insert into ledger (balance) values (unixepoch() + 1)');
    const run = (sql: string): Promise<number> =>
      db.transaction(async (tx) => {
        const { rowsAffected } = await tx.execute(sql);
        await stack.sleep(1_050);
        return rowsAffected;
      }, CONCURRENT);
    expect(await run('delete from ledger where balance between 101 and unixepoch()')).toBe(0);
    expect(locks.splice(0)).toEqual(['clock']);
    expect(await run('update account set balance = unixepoch()')).toBe(2);
    expect(locks).toEqual([]);
  },
);

scenario('a rare kind of transaction keeps getting ids of its second table', async () => {
  const order = (hasLine: boolean): Promise<void> =>
    db.transaction(async (tx) => {
      await tx.query("insert into orders (who) values ('a') returning id");
      if (hasLine) await tx.query("insert into line (who) values ('a') returning id");
      await stack.sleep(2);
    }, CONCURRENT);
  await order(true);
  for (let i = 0; i < 40; i++) await order(false);
  await times(4, () => order(true));
  expect(await column(db, 'select count(*) from line')).toEqual([6]);
});
