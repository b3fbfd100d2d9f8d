import { expect, test } from 'vitest';
import { QuorateError } from '../../common/base/index.ts';
import { CallbackDatabase } from './callback-database.ts';

/* What a program sees if its database does not open. */

const unreachable = new QuorateError('TIMEOUT', 'there is no leader');
const refused = new QuorateError('TLS_REFUSED', 'the node requires TLS');

function failingWith(errors: QuorateError[], ...rest: unknown[]): CallbackDatabase {
  return new CallbackDatabase(() => Promise.reject(errors.shift()), 'app.db', rest);
}

const errorOf = (db: CallbackDatabase): Promise<unknown> =>
  new Promise((resolve) => db.get('SELECT 1', resolve));

test('without a listener it counts as open, and each statement connects again until it is closed', async () => {
  const db = failingWith([unreachable, unreachable, refused]);
  await new Promise((resolve) => db.once('open', resolve));
  expect([db.open, await errorOf(db), await errorOf(db)]).toEqual([true, unreachable, refused]);
  await new Promise((resolve) => db.close(resolve));
  expect(await errorOf(db)).toMatchObject({ code: 'SQLITE_MISUSE' });
});

test("the constructor's callback or a listener gets the error, and so does a statement", async () => {
  const heard: unknown[] = [];
  const hear = (error: unknown): void => void heard.push(error);
  const called = failingWith([unreachable, refused], hear);
  const listened = failingWith([unreachable, refused]).on('error', hear);
  expect([await errorOf(called), await errorOf(listened)]).toEqual([refused, refused]);
  expect([heard, called.open]).toEqual([[unreachable, unreachable], false]);
});
