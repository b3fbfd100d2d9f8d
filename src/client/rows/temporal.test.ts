import { runInNewContext } from 'node:vm';
import { afterAll, expect, test } from 'vitest';
import { createClient } from '../../../dist/adapters/libsql/index.js';
import { startTestNode } from '../../../test/support/adapters/test-node.ts';
import { timestamp } from '../../common/sql/index.ts';
import type { InValue } from '../types/index.ts';

const node = await startTestNode();
afterAll(() => node.close());
const db = node.database('app');

const ISO = '2027-03-01T09:00:00.250Z';
const INSTANT = Temporal.Instant.from(ISO);

async function bound(value: InValue, dates?: 'sqlite'): Promise<unknown> {
  return (await db.first('select ? as value', [value as never], { dates }))?.value;
}

/** A polyfill's class shares only its tag and its public members with the built-in one. */
class PolyfilledInstant {
  readonly [Symbol.toStringTag] = 'Temporal.Instant';
  readonly epochMilliseconds = INSTANT.epochMilliseconds;
}

test.each<[string, InValue]>([
  ['an Instant', INSTANT],
  ['one with nanoseconds', INSTANT.add({ nanoseconds: 999_999 })],
  ['one of another realm', runInNewContext(`Temporal.Instant.from('${ISO}')`)],
  ['one of a polyfill', new PolyfilledInstant()],
])('%s binds as a Date does', async (_name, instant) => {
  expect(await bound(instant)).toBe(ISO);
  expect(await bound(instant, 'sqlite')).toBe('2027-03-01 09:00:00.250');
  const compare = 'select :at < current_timestamp';
  await expect(db.query(compare, { at: instant as never })).rejects.toThrow('write datetime(?)');
});

test('a whole second keeps its fraction, and a time before 1970 is rounded down too', async () => {
  expect(await bound(new Temporal.Instant(0n))).toBe('1970-01-01T00:00:00.000Z');
  expect(await bound(new Temporal.Instant(-1n))).toBe('1969-12-31T23:59:59.999Z');
});

test('a PlainDate binds as its day in the ISO calendar', async () => {
  const day = Temporal.PlainDate.from('2027-03-01');
  expect(await bound(day)).toBe('2027-03-01');
  expect(await bound(day.withCalendar('hebrew'), 'sqlite')).toBe('2027-03-01');
});

test('a PlainDate is refused beside numbers, which all sort before it, but not beside strings', async () => {
  await db.executeMultiple(`
    create table visit (seconds integer default (unixepoch()), stamp text default current_timestamp);
    insert into visit default values`);
  const day = Temporal.PlainDate.from('2020-01-01');
  const cleanUp = (condition: string) => db.execute(`delete from visit where ${condition}`, [day]);
  await expect(cleanUp('seconds < ?')).rejects.toThrow('Write unixepoch(?) in place of its');
  await expect(cleanUp('seconds < date(?)')).rejects.toThrow('Write unixepoch(?) in place of that');
  const sql = 'delete from visit where seconds < ?';
  const batch = db.batch([0, day].map((cutoff) => ({ sql, args: [cutoff] })));
  await expect(batch).rejects.toMatchObject({ code: 'PARAMETERS' });
  for (const condition of ['seconds < unixepoch(?)', 'stamp < ?', 'date(stamp) = ?'])
    expect(await cleanUp(condition)).toMatchObject({ rowsAffected: 0 });
});

test.each([
  Temporal.Instant.from('+010000-01-01T00:00Z'),
  Temporal.Instant.from('-000001-12-31T00:00Z'),
  Temporal.PlainDate.from('+010000-01-01'),
])('%s would sort wrongly, and is refused', async (value) => {
  await expect(bound(value)).rejects.toThrow('pass one with a year from 0 to 9999');
});

test.each([
  [INSTANT.toZonedDateTimeISO('Asia/Kolkata'), ISO],
  [Temporal.PlainDateTime.from('2027-03-01T09:00:00.250'), ISO],
  [Temporal.PlainTime.from('09:00'), '09:00:00.000'],
  [Temporal.PlainYearMonth.from('2027-03'), '2027-03'],
  [Temporal.PlainMonthDay.from('03-01'), '03-01'],
  [Temporal.Duration.from({ minutes: 2 }), 120],
])('%s is refused with a conversion that works', async (value, expected) => {
  // @ts-expect-error: the types refuse it too.
  const message = await bound(value).catch((error: Error) => error.message);
  const [, conversion] = String(message).split('; pass ');
  expect(await bound(runInNewContext(conversion, { value, timeZone: 'UTC' }))).toBe(expected);
});

test('timestamp() takes an Instant, and no other Temporal value', () => {
  expect(timestamp(INSTANT)).toBe('2027-03-01 09:00:00');
  // @ts-expect-error: a day is no time.
  expect(() => timestamp(Temporal.PlainDate.from('2027-03-01'))).toThrow('Temporal.Instant');
});

test('quorate/libsql does not take a lone Instant for named parameters', async () => {
  const client = createClient({ database: db, driverDefaults: true });
  await expect(client.execute('select ?', INSTANT as never)).rejects.toThrow('must be in an array');
});
