import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { exerciseQueue } from '../../test/support/queue/exercise.ts';
import { connect, type QuorateNode, startNode } from '../app/index.ts';
import type { Database, Queue, QueueJob } from '../client/index.ts';
import { defineMigrations, sqlMigration } from '../migrations/index.ts';

const SOON = { timeout: 60_000, interval: 5 };
const QUIET = { onError: () => undefined };
const REFUSED = { code: 'INVALID_ARGUMENT' };
const LOST = { code: 'LOCK_LOST' };
let node: QuorateNode;
let databases = 0;

beforeAll(async () => {
  node = await startNode({ temporary: true, log: () => undefined });
});
afterAll(() => node.close());

async function fresh(): Promise<{ db: Database; queue: Queue }> {
  const db = node.database(`app-${++databases}`);
  await db.execute('create table note (id integer primary key, text)');
  return { db, queue: db.queue('mail') };
}

async function dueData(queue: Queue): Promise<unknown[]> {
  const seen: unknown[] = [];
  await queue.runDue({}, ({ data }) => seen.push(data));
  return seen;
}

const notes = async (db: Database) =>
  (await db.query('select text from note')).map(({ text }) => text);
const aborted = ({ signal }: QueueJob) =>
  new Promise((resolve) => signal.addEventListener('abort', resolve));

describe('adding', () => {
  test('a job exists exactly if its transaction or savepoint commits (ADDED)', async () => {
    const { db, queue } = await fresh();
    const fail = async (tx: object) => {
      await queue.add('undone', { tx });
      throw new Error('mine');
    };
    await expect(db.transaction(fail)).rejects.toThrow('mine');
    await db.transaction(async (tx) => {
      await tx.execute("insert into note values (77, '')");
      await queue.add('kept', { tx });
      await expect(tx.savepoint(fail)).rejects.toThrow('mine');
      expect(await tx.first('select last_insert_rowid() as id')).toEqual({ id: 77 });
    });
    expect(await dueData(queue)).toEqual(['kept']);
  });

  test('pipelined transactions add their jobs too', async () => {
    const db = node.database('pipelined', { pipelined: true });
    const queue = db.queue('mail');
    const add = (n: number) =>
      db.transaction(async (tx) => {
        await queue.add(n, { tx });
        if (n % 2 === 1) throw new Error('odd');
      });
    await Promise.allSettled([0, 1, 2, 3, 4].map(add));
    expect(await dueData(queue)).toEqual([0, 2, 4]);
  });

  test('concurrent transactions do not conflict, even over a key or the first add', async () => {
    const { db, queue } = await fresh();
    const all = await Promise.all([1, 2, 3].map(() => db.transaction('concurrent')));
    for (const [at, tx] of all.entries()) {
      await queue.addMany([{ data: at }, { data: 'once', key: 'k' }], { tx });
      await tx.query('select * from note');
    }
    // None of them has the write lock.
    expect(await dueData(queue)).toEqual([]);
    for (const tx of all) await tx.commit();
    expect(await dueData(queue)).toEqual([0, 'once', 1, 2]);
  });

  test.for(['write', 'concurrent'] as const)(
    'a %s transaction that is older than the tables creates none, and succeeds when it runs again',
    async (mode) => {
      const db = node.database(`late-${mode}`);
      await db.execute('create table note (text)');
      const errors: unknown[] = [];
      const add = (tx: object) =>
        db
          .queue('mail')
          .add('late', { tx })
          .catch((error) => Promise.reject(errors[errors.push(error) - 1]));
      await db.transaction(add, { mode, retries: 1 });
      expect(errors.length).toBeLessThanOrEqual(1);
      if (mode === 'write') expect(errors).toMatchObject([{ code: 'NO_SUCH_TABLE' }]);
      expect(await dueData(db.queue('mail'))).toEqual(['late']);
    },
  );

  test('anything but a transaction of the same database is refused', async () => {
    const [{ db, queue }, other] = [await fresh(), await fresh()];
    await expect(other.db.transaction((tx) => queue.add(1, { tx }))).rejects.toMatchObject(REFUSED);
    for (const tx of [db, {}, null])
      await expect(queue.add(1, { tx: tx as object })).rejects.toMatchObject(REFUSED);
    expect([await db.queues(), await other.db.queues()]).toEqual([[], []]);
  });

  test('data comes back equal', async () => {
    const { db, queue } = await fresh();
    const drawn = await fc.sample(fc.json({ stringUnit: 'binary' }), { numRuns: 100 });
    const all = [...drawn.map((json) => JSON.parse(json)), '\ud800\0', 'x'.repeat(256 * 1024 - 2)];
    await queue.addMany(all.map((data) => ({ data })));
    await queue.add({ dropped: undefined, row: await db.first('select 1 as one') });
    expect(await dueData(queue)).toStrictEqual([...all, { row: { one: 1 } }]);
  });

  test('bad data and options are refused, and nothing is added', async () => {
    const { db, queue } = await fresh();
    const circle: unknown[] = [];
    circle.push(circle);
    const values = [undefined, NaN, 1n, new Map(), [undefined], Array(1), circle, () => 1];
    for (const data of [...values, 'é'.repeat(128 * 1024)])
      await expect(queue.addMany([{ data: 1 }, { data }])).rejects.toMatchObject(REFUSED);
    await expect(queue.add({ user: { born: new Date() } })).rejects.toThrow(
      'data.user.born is of the class Date',
    );
    const options = [{ delay: -1 }, { delay: '1 h' }, { at: 5 }, { at: new Date(), delay: 1 }];
    for (const each of [...options, { priority: 0.5 }, { key: '' }, { runAt: 1 }])
      await expect(queue.add(1, each as object)).rejects.toMatchObject(REFUSED);
    const tooMany = Array(70).fill({ data: 'x'.repeat(250_000) });
    await expect(queue.addMany(tooMany)).rejects.toThrow('16 MiB');
    for (const each of [{ concurrency: 0 }, { timeout: '25d' }, { retries: 1 }])
      expect(() => queue.work(each as object, () => 1)).toThrow(/concurrency|timeout/);
    expect(() => db.queue('')).toThrow("a queue's name");
    expect(await db.queues()).toEqual([]);
  });

  test('a key holds while its job waits, and not while it runs', async () => {
    const { db, queue } = await fresh();
    await queue.addMany([1, 2].map((data) => ({ data, key: 'k' })));
    await db.queue('other').add(0, { key: 'k' });
    const seen: unknown[] = [];
    await queue.runDue(QUIET, async ({ data }) => {
      seen.push(data);
      if (data === 1) await queue.add(3, { key: 'k' });
      else throw new Error('waits for a retry');
    });
    await queue.add(4, { key: 'k' });
    expect(seen).toEqual([1, 3]);
    expect(await db.queues()).toMatchObject([{ waiting: 0, delayed: 1 }, { waiting: 1 }]);
  });
});

describe('working', () => {
  test('due jobs start in the order of a sorted list, and leave no rows', async () => {
    const { db, queue } = await fresh();
    const job = fc.record({ priority: fc.integer({ min: -2, max: 2 }), hours: fc.nat(2) });
    const jobs = (await fc.sample(job, { numRuns: 300 })).map(({ priority, hours }, data) => ({
      data,
      priority,
      at: new Date(Date.now() + (hours - 1.5) * 3_600_000),
    }));
    await queue.addMany(jobs);
    const due = jobs.filter(({ at }) => +at < Date.now()).sort((a, b) => b.priority - a.priority);
    expect(await dueData(queue)).toEqual(due.map(({ data }) => data));
    expect(await queue.clear()).toBe(jobs.length - due.length);
    const left = 'select 1 from __quorate_key_queue union all select 1 from __quorate_lock';
    expect(await db.query(left)).toEqual([]);
  });

  test('a job that keeps failing is kept with its error, and can be retried and deleted (ENDS)', async () => {
    const { db, queue } = await fresh();
    await queue.addMany([{ data: 'a' }, { data: 'b' }, { data: 'c' }]);
    const runs: QueueJob[] = [];
    const fail = () =>
      queue.runDue({ ...QUIET, attempts: 2, retryDelay: 0 }, (job) => {
        runs.push(job);
        throw new TypeError(`no ${job.data}`);
      });
    await fail();
    const [first, ...others] = await queue.failed();
    expect(first).toMatchObject({ attempts: 2, error: expect.stringMatching(/^TypeError: no /) });
    expect(await queue.failed({ after: first.id, limit: 1 })).toEqual([others[0]]);
    expect(await queue.retryFailed([first.id, first.id, 'unknown'])).toBe(1);
    await fail();
    expect(runs.filter(({ id }) => id === first.id).map(({ attempt }) => attempt)).toEqual([
      1, 2, 1, 2,
    ]);
    expect(await db.queue('other').deleteFailed([first.id])).toBe(0);
    expect(await queue.deleteFailed([first.id])).toBe(1);
    expect(await queue.retryFailed('all')).toBe(2);
    expect(await queue.deleteFailed('all')).toBe(0);
    expect(await db.queues()).toMatchObject([{ name: 'mail', waiting: 2, failed: 0 }]);
  });

  test('a job is completed with its transaction, and only once (OWNER)', async () => {
    const { db, queue } = await fresh();
    await queue.add('paid');
    const errors: unknown[] = [];
    const onError = (error: unknown) => errors.push(error);
    await queue.runDue({ retryDelay: 0, onError }, async (job) => {
      const pay = () =>
        db.transaction(async (tx) => {
          await tx.execute('insert into note (text) values (?)', [job.attempt]);
          await job.complete({ tx });
          if (job.attempt === 1) throw new Error('rolled back');
        });
      await pay();
      await db.execute("insert into note (text) values ('afterwards')");
      await pay();
    });
    expect(errors).toMatchObject([{ message: 'rolled back' }, LOST]);
    expect([await notes(db), await db.queues()]).toEqual([[2, 'afterwards'], []]);
  });

  test('after its timeout, a handler can neither write nor add nor complete (OWNER)', async () => {
    const { db, queue } = await fresh();
    await queue.add('slow');
    const late = Promise.withResolvers<unknown>();
    const ADD = "insert into note (text) values ('late')";
    await using _worker = queue.work({ ...QUIET, timeout: 1, attempts: 1 }, async (job) => {
      await aborted(job);
      while ((await queue.failed()).length === 0);
      const writes = [
        db.execute(ADD),
        db.executeMultiple(ADD),
        db.transaction((tx) => tx.execute(ADD)),
        db.transaction((tx) => queue.add(1, { tx })),
        db.transaction((tx) => job.complete({ tx })),
        queue.add(1),
      ];
      late.resolve(Promise.allSettled(writes));
    });
    expect(await late.promise).toMatchObject(Array(6).fill({ reason: LOST }));
    expect(await queue.failed()).toMatchObject([{ error: expect.stringContaining('timeout') }]);
    expect([await notes(db), await queue.clear()]).toEqual([[], 1]);
  });

  test('closing lets a running job end, and hands back the others without an attempt (BLAME)', async () => {
    const { db, queue } = await fresh();
    await queue.addMany(Array.from({ length: 30 }, (_, data) => ({ data })));
    const started: unknown[] = [];
    const mayEnd = Promise.withResolvers<void>();
    const worker = queue.work({ concurrency: 2 }, async (job) => {
      started.push(job.data);
      if (job.data === 10) await mayEnd.promise;
      if (job.data === 11) await aborted(job);
    });
    await expect.poll(() => started.length, SOON).toBe(12);
    const closed = worker.close({ graceMs: Number.POSITIVE_INFINITY });
    mayEnd.resolve();
    await expect.poll(() => db.queues(), SOON).toMatchObject([{ waiting: 18, running: 1 }]);
    await db.close({ graceMs: 0 });
    await closed;
    const attempts: number[] = [];
    const again = node.database(db.name).queue('mail');
    await again.runDue({}, ({ attempt }) => attempts.push(attempt));
    expect(attempts).toEqual(Array(19).fill(1));
  });

  test('through connect()', async () => {
    await using db = connect({ servers: [node.address], database: 'remote' });
    await exerciseQueue(db);
  });
});

describe('stored jobs', () => {
  test('a copy and a restore keep the jobs, also one that was running (ENDS)', async () => {
    const { db, queue } = await fresh();
    await queue.addMany([{ data: 1 }, { data: 2 }]);
    await queue.runDue({}, ({ data }) => data === 1 && db.copyTo('copy'));
    const copy = node.database('copy');
    await copy.copyTo(db.name, { replace: true });
    expect(await dueData(queue)).toEqual([1, 2]);
    expect(await copy.queue('mail').clear()).toBe(2);
    expect(await dueData(copy.queue('mail'))).toEqual([]);
  });

  test('migrations see no drift, and a new tenant gets no jobs', async () => {
    const steps = [sqlMigration('0001_note', 'create table note (text)')];
    const first = { migrations: defineMigrations({ entries: steps }), databases: 'customer-*' };
    const template = node.database('customer-template', { schema: first });
    const queue = template.queue('mail');
    await template.schema?.ready();
    await template.transaction((tx) => queue.add(1, { tx }));
    await template.close();
    const index = sqlMigration('0002_index', 'create index by_text on note (text)');
    const schema = { migrations: defineMigrations({ entries: [...steps, index] }) };
    await using next = node.database('customer-template', { schema });
    await next.schema?.ready();
    expect((await next.schema?.verify())?.filter(({ ok }) => !ok)).toEqual([]);
    for (const name of ['customer-1', 'customer-2']) {
      await using tenant = node.database(name, { schema });
      await tenant.schema?.ready();
      expect(await tenant.queues()).toEqual([]);
      await tenant.queue('mail').add(name);
    }
    expect(await dueData(next.queue('mail'))).toEqual([1]);
  });

  test('a later format is refused', async () => {
    const { db, queue } = await fresh();
    await db.executeMultiple(
      'update __quorate_key_queue_format set format = 2; drop view __quorate_key_queue_new',
    );
    await expect(queue.add(1)).rejects.toThrow('upgrade Quorate');
    await expect(db.queues()).rejects.toThrow('upgrade Quorate');
  });
});
