import { describe, expect, test } from 'vitest';
import {
  converterFor,
  type Format,
  fileSource,
  isKept,
  type Kind,
  parseStores,
  parseTimeZone,
  parseTool,
  type Settings,
  type Source,
  ValueRefusal,
} from './index.ts';

interface Given extends Settings, Omit<Source, 'kind'> {
  readonly store?: Format;
}

/** Returns the converted value, or the message of the open choice or the refusal as an object. */
function outcome(source: Source, type: string, text: string, given: Given): unknown {
  const convert = converterFor(source, type, given.store, given, () => undefined);
  if (typeof convert !== 'function') return convert;
  try {
    return convert(text);
  } catch (error) {
    if (error instanceof ValueRefusal) return { refusal: error.about(text, 't.c') };
    throw error;
  }
}

const choice = (part: string): unknown => ({ choice: expect.stringContaining(part) });
const refusal = (part: string): unknown => ({ refusal: expect.stringContaining(part) });
const NOON = '2026-07-01 12:00:00+00';
const NOON_MS = Date.UTC(2026, 6, 1, 12);
const BERLIN = { timeZone: 'Europe/Berlin' };

describe('a value of PostgreSQL', () => {
  test.each<[Kind, string, string, Given, unknown]>([
    ['instant', NOON, 'DATETIME', { tool: 'prisma' }, '2026-07-01T12:00:00.000+00:00'],
    ['instant', NOON, 'datetime', { tool: 'typeorm' }, '2026-07-01 12:00:00.000'],
    ['instant', NOON, 'DATETIME', { tool: 'sequelize' }, '2026-07-01 12:00:00.000 +00:00'],
    ['instant', NOON, 'datetime', { tool: 'knex' }, NOON_MS],
    ['instant', NOON, 'text', { tool: 'kysely' }, '2026-07-01T12:00:00.000Z'],
    ['instant', NOON, 'integer', { tool: 'drizzle' }, choice('ms|seconds|iso')],
    ['instant', NOON, 'integer', { tool: 'drizzle', store: 'seconds' }, NOON_MS / 1000],
    ['instant', NOON, 'integer', { tool: 'kysely' }, choice('=ms|seconds')],
    ['instant', NOON, 'text', { tool: 'knex' }, choice('=iso')],
    ['instant', NOON, 'text', { store: 'text' }, NOON],
    ['instant', NOON, 'text', { store: 'x100' }, choice('cannot be stored as x100')],
    ['instant', '1969-12-31 23:59:59.9999+00', 'int', { store: 'ms' }, -1],
    ['instant', '1969-12-31 23:59:59.5+00', 'int', { store: 'seconds' }, -1],
    ['instant', 'infinity', 'text', { tool: 'sql' }, refusal('"infinity" is not a time')],
    ['instant', '0044-03-15 12:00:00+00 BC', 'text', { tool: 'sql' }, refusal('not a time')],
    ['instant', '9999-12-31 23:00:00-05', 'text', { tool: 'sql' }, refusal('9999')],
    ['local', '2026-07-01 14:00:00', 'datetime', { tool: 'knex' }, choice('--time-zone')],
    ['local', '2026-07-01 14:00:00', 'datetime', { tool: 'knex', ...BERLIN }, NOON_MS],
    ['local', '2026-07-01 12:00:00', 'int', { tool: 'drizzle', store: 'ms', ...BERLIN }, NOON_MS],
    ['other', '[1,-0.5]', 'F32_BLOB(2)', {}, new Uint8Array(Float32Array.of(1, -0.5).buffer)],
    ['other', '[1,2,3]', 'F32_BLOB(2)', { store: 'text' }, refusal('has 3 dimensions')],
    ['array', '{1,NULL}', 'FLOAT32(2)', {}, refusal('not a vector')],
    ['json', '[1, 1e39]', 'F32_BLOB(2)', {}, refusal('not a vector')],
    ['bytes', '\\x0000803f', 'F32_BLOB(2)', {}, refusal('has 1 dimensions')],
    ['date', '2026-07-01', 'DATETIME', { tool: 'prisma' }, '2026-07-01T00:00:00.000+00:00'],
    ['date', '2026-07-01', 'date', { tool: 'typeorm' }, '2026-07-01'],
    ['date', '2026-07-01', 'date', { tool: 'knex' }, choice('text|ms')],
    ['date', '2026-07-01', 'text', { store: 'iso', ...BERLIN }, '2026-06-30T22:00:00.000Z'],
    ['date', 'infinity', 'date', { tool: 'typeorm' }, refusal('"infinity" is not a day')],
    ['time', '12:00:00.5', 'DATETIME', { tool: 'prisma' }, '1970-01-01T12:00:00.500+00:00'],
    ['time', '12:00:00.5', 'time', { tool: 'knex' }, '12:00:00.5'],
    ['boolean', 't', 'boolean', {}, 1],
    ['boolean', 'f', 'text', {}, '0'],
    ['bytes', '\\x00ff', 'blob', {}, Buffer.from([0, 255])],
    ['text', '007', 'text', {}, '007'],
    ['text', '007', 'UUID', {}, refusal('would become the number 7')],
    ['integer', '9007199254740993', 'bigint', {}, 9_007_199_254_740_993n],
    ['integer', '9007199254740993', 'float', {}, refusal('t.c=rounded')],
    ['integer', '-5', 'blob', { tool: 'drizzle' }, Buffer.from('-5')],
    ['decimal', '19.90', 'DECIMAL', {}, 19.9],
    ['decimal', '19.90', 'text', {}, '19.90'],
    ['decimal', '19.90', 'integer', {}, choice('x100')],
    ['decimal', '19.90', 'integer', { store: 'x100' }, 1990],
    ['decimal', '19.905', 'integer', { store: 'x100' }, refusal('t.c=x1000')],
    ['decimal', '19.90', 'blob', { tool: 'drizzle' }, 19.9],
    ['decimal', '12345678901234567.89', 'decimal', {}, refusal('more digits')],
    ['decimal', '0.12345678901234567890', 'real', { store: 'rounded' }, 0.12345678901234568],
    ['decimal', '9223372036854775808', 'integer', { scale: 0 }, refusal('64 bits')],
    ['decimal', 'NaN', 'decimal', {}, refusal('"NaN" is not a number')],
    ['float', '-Infinity', 'real', {}, -Infinity],
    ['float', 'NaN', 'real', {}, refusal('"NaN" is not a number')],
    ['json', '{"a": [1, "b \\" c\\\\", 2]}', 'text', {}, '{"a":[1,"b \\" c\\\\",2]}'],
    ['json', '[9007199254740993, 1]', 'text', {}, '[9007199254740993,1]'],
    ['json', '1.50', 'JSONB', {}, 1.5],
    ['json', '[1, 2]', 'blob', { tool: 'drizzle' }, Buffer.from('[1,2]')],
    ['array', '{a,"b,c",NULL,"NULL"}', 'text', {}, '["a","b,c",null,"NULL"]'],
    ['array', '{{1,2},{3,NULL}}', 'text', { element: 'integer' }, '[[1,2],[3,null]]'],
    ['array', '{19.90}', 'text', { element: 'decimal' }, '["19.90"]'],
    ['array', '{t,f}', 'text', { element: 'boolean' }, '[true,false]'],
    ['array', '{NaN}', 'text', { element: 'float' }, refusal('NaN')],
    ['array', `{"${NOON}"}`, 'text', { element: 'instant' }, '["2026-07-01T12:00:00.000Z"]'],
    ['array', '{}', 'text', { element: 'local' }, choice('--time-zone')],
    ['array', '{}', 'text', { element: 'bytes' }, choice('--omit')],
    ['array', '{a,b}', 'text', { tool: 'typeorm' }, choice('json|commas')],
    ['array', '{a,b}', 'text', { store: 'commas' }, 'a,b'],
    ['array', '{"a,b"}', 'text', { store: 'commas' }, refusal('simple-array')],
    ['array', '{""}', 'text', { store: 'commas' }, refusal('simple-array')],
    ['other', '1 mon', 'text', {}, choice('--omit')],
    ['other', '1 mon', 'text', { store: 'text' }, '1 mon'],
  ])('%s %s into %s with %j', (kind, text, type, given, expected) => {
    expect(outcome({ kind, ...given }, type, text, given)).toEqual(expected);
  });
});

describe('a value of a file', () => {
  test.each<[string, string, Given, unknown]>([
    ['007', 'integer', {}, 7],
    ['TRUE', 'integer', {}, 1],
    ['1.5', 'integer', {}, refusal('t.c=x10')],
    ['seven', 'bigint', {}, refusal('is not a number')],
    [NOON, 'integer', {}, refusal('t.c=ms|seconds')],
    [NOON, 'integer', { store: 'ms' }, NOON_MS],
    [String(NOON_MS), 'datetime', { tool: 'knex' }, NOON_MS],
    ['2026-07-01T14:00+0200', 'datetime', { tool: 'knex' }, NOON_MS],
    ['2026-07-01 14:00', 'datetime', { tool: 'knex' }, refusal('--time-zone')],
    [
      '2026-07-01 14:00',
      'DATETIME',
      { tool: 'prisma', ...BERLIN },
      '2026-07-01T12:00:00.000+00:00',
    ],
    ['2026-02-29 14:00Z', 'datetime', { tool: 'knex' }, refusal('calendar')],
    ['2026-07-01 12:00:00', 'datetime', {}, refusal('--store datetime=text')],
    ['2026-07-01 12:00:00', 'timestamp(3)', {}, refusal("--store 'timestamp(3)=text'")],
    ['2026-07-01 12:00:00', 'datetime', { store: 'text' }, '2026-07-01 12:00:00'],
    [String(NOON_MS), 'datetime', {}, refusal('datetime=ms|seconds')],
    ['45123.5', 'datetime', {}, refusal('spreadsheet')],
    ['45123', 'date', {}, refusal('spreadsheet')],
    ['45123', 'datetime', { tool: 'knex' }, refusal('spreadsheet')],
    ['45123', 'datetime', { store: 'real' }, 45123],
    ['0', 'datetime', { tool: 'knex' }, 0],
    ['2026-07-01', 'date', {}, '2026-07-01'],
    ['2026-07-01', 'date', { tool: 'kysely' }, '2026-07-01'],
    ['7/1/2026', 'date', {}, refusal('yyyy-mm-dd')],
    [NOON, 'datetime', {}, refusal('--for')],
    ['yes', 'boolean', {}, refusal('is not true')],
    ["X'00ff'", 'blob', {}, Buffer.from([0, 255])],
    ["x'00ff'", '', {}, Buffer.from([0, 255])],
    ["x'00ff'", 'text', {}, "x'00ff'"],
    ['\\x0', 'blob', {}, refusal('is not a blob')],
    ['\\xšš', 'blob', {}, refusal('is not a blob')],
    ['{"a": 1}', 'json', {}, '{"a":1}'],
    ['a b', 'json', {}, refusal('is not JSON')],
    ['(1,2)', 'point', {}, '(1,2)'],
  ])('%s into %s with %j', (text, type, given, expected) => {
    expect(outcome(fileSource(type, given.store), type, text, given)).toEqual(expected);
  });
});

test('only values that lose digits are counted', () => {
  const counted: string[] = [];
  for (const store of ['ms', 'seconds'] as const) {
    const convert = converterFor({ kind: 'instant' }, 'int', store, {}, (what) =>
      counted.push(what),
    );
    for (const fraction of ['', '.000000', '.120000', '.0001'])
      if (typeof convert === 'function') convert(`2026-07-01 12:00:00${fraction}+00`);
  }
  expect(counted).toEqual([
    'cut to whole milliseconds',
    'cut to whole seconds',
    'cut to whole seconds',
  ]);
});

test('isKept compares numbers exactly, and notices a change of type', () => {
  expect(isKept(2n ** 60n, 2 ** 60)).toBe(true);
  expect(isKept(2n ** 60n + 1n, 2 ** 60)).toBe(false);
  expect(isKept('7', 7)).toBe(true);
  expect(isKept('007', 7)).toBe(false);
  expect(isKept(7, '7')).toBe(false);
  expect(isKept(Buffer.from('a'), new Uint8Array([97]))).toBe(true);
  expect(isKept(Buffer.from('a'), 'a')).toBe(false);
  expect(isKept(0, null)).toBe(false);
});

test('options are parsed, or refused with what is allowed', () => {
  expect(parseTool('Prisma')).toBe('prisma');
  expect(() => parseTool('rails')).toThrow('prisma, typeorm');
  expect(parseTimeZone('utc')).toBe('UTC');
  expect(() => parseTimeZone('Berlin')).toThrow('Europe/Berlin');
  expect([...parseStores(['t.a=b=ms', 'numeric=x1000'])]).toEqual([
    ['t.a=b', 'ms'],
    ['numeric', 'x1000'],
  ]);
  for (const wrong of ['ms', '=ms', 't.a=x12', 't.a='])
    expect(() => parseStores([wrong])).toThrow('WHAT=FORMAT');
});
