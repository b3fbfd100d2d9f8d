import { expect, test, vi } from 'vitest';
import { longTest } from '../../../test/support/long-test.ts';
import { story } from '../../../test/support/migrations/copies.ts';
import { digestOf } from '../../common/migration-rules/index.ts';
import { outcomeUnknown } from '../call-errors.ts';
import type { Lock } from '../types/index.ts';

const TABLE = 'create table paid (id integer primary key, amount integer, note blob)';
const PAY = 'insert into paid (amount, note) values (?, ?) returning id, random() as drawn, note';

test('a write with a key takes effect once, and each repetition gets the first answer', () =>
  story(81, async (world) => {
    const [one, two] = [world.client('a').database('app'), world.client('b').database('app')];
    await one.execute(TABLE);
    const values = [2n ** 60n, new Uint8Array([1, 255])];
    const first = await one.execute(PAY, values, { key: 'order 7' });
    const again = await two.execute(PAY, values, { key: 'order 7' });
    expect(again.toJSON()).toEqual(first.toJSON());
    expect([again.lastInsertRowid, again.rowsAffected]).toEqual([1n, 1]);
    expect(await two.first(PAY, values, { key: 'order 7', rows: 'plain' })).toEqual({
      id: 1,
      drawn: first.rows[0].drawn,
      note: values[1],
    });
    expect(await one.query('select amount from paid')).toHaveLength(1);
    const update = 'update paid set amount = amount + 1';
    const updated = await one.execute(update, [], { key: 'update' });
    expect((await two.execute(update, [], { key: 'update' })).toJSON()).toEqual(updated.toJSON());
    const batch = ['insert into paid (amount) values (1)', 'select count(*) as n from paid'];
    const results = await one.batch(batch, 'write', { key: 'batch' });
    expect((await two.batch(batch, 'write', { key: 'batch' }))[1].rows[0].n).toBe(2);
    expect(results).toHaveLength(2);
  }));

longTest('a key that belongs to another write, or cannot be used, is an error', () =>
  story(82, async (world) => {
    const database = world.client('a').database('app');
    await database.execute(TABLE);
    const insert = 'insert into paid (amount) values (?)';
    await database.execute(insert, [1], { key: 'k' });
    const other = { code: 'KEY_REUSED', outcome: 'rolled-back' };
    await expect(database.execute(insert, [2], { key: 'k' })).rejects.toMatchObject(other);
    await expect(database.execute(`${insert} `, [1], { key: 'k' })).rejects.toMatchObject(other);
    const misplaced = {
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining('idempotency key'),
    };
    const inside = database.transaction((tx) => tx.execute(insert, [1], { key: 'x' }));
    await expect(inside).rejects.toMatchObject(misplaced);
    const script = database.executeMultiple('delete from paid', { key: 'x' });
    await expect(script).rejects.toMatchObject(misplaced);
    const failed = { code: 'SQLITE_CONSTRAINT', outcome: 'rolled-back' };
    const again = 'insert into paid (id) values (1)';
    await expect(database.execute(again, [], { key: 'y' })).rejects.toMatchObject(failed);
    const returning = database.first(`${again} returning id`, [], { key: 'y' });
    await expect(returning).rejects.toMatchObject(failed);
    const batch = database.batch(['delete from paid', again, again], 'write', { key: 'y' });
    await expect(batch).rejects.toMatchObject({ outcome: 'rolled-back' });
    // The failed write had no effect, so its key is free.
    await database.execute(insert, [3], { key: 'y' });
  }),
);

longTest('no write is lost or doubled when leaders die, and none has an unknown outcome', () =>
  story(83, async (world) => {
    const database = world.client('a').database('app');
    await database.execute(TABLE);
    let isOver = false;
    const killing = async (): Promise<void> => {
      while (!isOver) {
        await world.sleep(700);
        const { leader } = world.fleet;
        leader?.stop(false);
        await world.sleep(1_500);
        await leader?.start('resume');
      }
    };
    const killer = killing();
    for (let i = 0; i < 300; i++) {
      await database.execute('insert into paid (amount) values (?)', [i], { key: `order ${i}` });
    }
    isOver = true;
    await killer;
    const rows = await database.query('select amount from paid order by amount');
    expect(rows.map(({ amount }) => amount)).toEqual(Array.from({ length: 300 }, (_, i) => i));
  }),
);

longTest(
  'the next holder of a lock can repeat a write with a key, also with bigints for numbers or reordered names',
  () =>
    story(84, async (world) => {
      const [one, two] = [world.client('a').database('app'), world.client('b').database('app')];
      await one.execute(TABLE);
      const sql = 'insert into paid (amount) values (?) returning id';
      const options = { key: 'in lock' };
      const ids = [];
      for (const database of [one, two]) {
        const { rows } = await database.lock('l', {}, (lock) => lock.execute(sql, [7], options));
        ids.push(rows[0].id);
      }
      // Without a lock it is the same write, too.
      ids.push((await two.execute(sql, [7n], options)).rows[0].id);
      expect(ids).toEqual([1, 1, 1]);
      const named = 'insert into paid (amount, note) values (:a, :b)';
      await one.execute(named, { a: 5, b: 'x' }, { key: 'named' });
      await two.execute(named, { b: 'x', a: 5n }, { key: 'named' });
      expect(await one.query('select id from paid')).toHaveLength(2);
      let late: Lock | undefined;
      await one.lock('l', {}, async (lock) => {
        late = lock;
      });
      const write = two.batch([late?.fence ?? '', [sql, [7]]], 'write', options);
      await expect(write).rejects.toThrow('LOCK_LOST');
    }),
);

test('keys stored by earlier builds are found', () =>
  story(85, async (world) => {
    const database = world.client('a').database('app');
    await database.execute(TABLE);
    const sql = 'insert into paid (amount) values (?)';
    await database.execute(sql, [1], { key: 'makes the table' });
    // The answer as it was stored for [2n ** 3n].
    const digest = digestOf(JSON.stringify([[sql, [{ integer: '8' }]]]));
    const answer = [
      { columns: [], columnTypes: [], rows: [], rowsAffected: 1, lastInsertRowid: '9' },
    ];
    await database.execute(
      "insert into __quorate_key (key, write, answer, at_ms) values ('old', ?, ?, 0)",
      [digest, JSON.stringify(answer)],
    );
    const { lastInsertRowid } = await database.execute(sql, [8n], { key: 'old' });
    expect(lastInsertRowid).toBe(9n);
  }));

test('a write that is repeated after its lock was lost does not deny its first attempt', () =>
  story(86, async (world) => {
    const [holder, other] = [world.client('a').database('app'), world.client('b').database('app')];
    await holder.execute(TABLE);
    const sql = 'insert into paid (amount) values (1)';
    let failure: unknown;
    const holding = holder.lock('l', {}, async (lock) => {
      await lock.execute('delete from paid', [], { key: 'makes the table' });
      // The answer to the COMMIT is lost, and the lock is gone before the holder can ask again.
      const transaction = holder.transaction.bind(holder);
      vi.spyOn(holder, 'transaction').mockImplementationOnce(async (...args) => {
        await transaction(...args);
        await other.execute('delete from __quorate_lock');
        throw outcomeUnknown(new Error('reset'));
      });
      failure = await lock.execute(sql, [], { key: 'k' }).catch((error: unknown) => error);
    });
    await expect(holding).rejects.toMatchObject({ code: 'LOCK_LOST', outcome: undefined });
    expect(failure).toMatchObject({ code: 'LOCK_LOST', outcome: 'unknown', retryable: false });
    expect(await other.query('select id from paid')).toHaveLength(1);
  }));
