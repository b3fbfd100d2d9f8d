// Sends each kind of value and placeholder through each API, and prints a line of JSON for what came back.
import process from 'node:process';
import { inspect, isDeepStrictEqual, types } from 'node:util';
import { connect, quorateErrorOf, startNode } from 'quorate';
import { apis } from './apis.mjs';

const ORDINARY_VALUES = {
  null: null,
  7: 7,
  1.5: 1.5,
  '2 ** 53 - 1': 2 ** 53 - 1,
  '1e300': 1e300,
  '7n': 7n,
  "''": '',
  "'007'": '007',
  "'Zoë\\0🦆'": 'Zoë\0🦆',
  'Buffer.alloc(0)': Buffer.alloc(0),
  'Uint8Array.of(1, 0, 255).subarray(1)': Uint8Array.of(1, 0, 255).subarray(1),
};

/** By the expression with which the manual names them. */
const VALUES = {
  ...ORDINARY_VALUES,
  Infinity: Number.POSITIVE_INFINITY,
  NaN: Number.NaN,
  '2n ** 53n + 1n': 2n ** 53n + 1n,
  '2n ** 63n': 2n ** 63n,
  "'\\ud800'": '\ud800',
  true: true,
  undefined: undefined,
  'new Date(5)': new Date(5),
  'new Date(NaN)': new Date(Number.NaN),
  'Temporal.Instant.fromEpochMilliseconds(5)': Temporal.Instant.fromEpochMilliseconds(5),
  "Temporal.PlainDate.from('2027-03-01')": Temporal.PlainDate.from('2027-03-01'),
  "Temporal.PlainTime.from('09:00')": Temporal.PlainTime.from('09:00'),
  'new ArrayBuffer(2)': new ArrayBuffer(2),
  'Float32Array.of(1.5)': Float32Array.of(1.5),
  'Uint16Array.of(300)': Uint16Array.of(300),
  '/a+/': /a+/,
  '{ id: 7 }': { id: 7 },
  '[7]': [7],
  'Symbol()': Symbol('name'),
};

/** Each should give the first column 'a', and the second 'b'. */
const PLACEHOLDERS = {
  '?, ?': ['a', 'b'],
  '?2, ?1': ['b', 'a'],
  '$1, $2': ['a', 'b'],
  '$2, $1': ['b', 'a'],
  '$1, $2 by name': { $1: 'a', $2: 'b' },
  '$2, $1 by name': { $1: 'b', $2: 'a' },
  '$9, $8 by name': { 9: 'a', 8: 'b' },
  ':x, :y': ['a', 'b'],
  ':a, :b': { b: 'b', a: 'a' },
  '@a, $b': { b: 'b', a: 'a' },
  '$a, @b': { '@b': 'b', $a: 'a' },
};

/** Whole numbers are equal whether they are a number or a bigint, and bytes whatever holds them. */
function comparable(value) {
  if (Number.isSafeInteger(value)) return BigInt(value);
  if (types.isArrayBuffer(value)) return Buffer.from(value);
  if (!ArrayBuffer.isView(value)) return value;
  return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
}

/** Returns 'equal', 'refused', or what came back. The second column shows whether the first has displaced it. */
async function outcomeOf(run, expected) {
  let row;
  try {
    row = await run();
  } catch (error) {
    if (quorateErrorOf(error)?.retryable) throw error;
    return 'refused';
  }
  const shown = typeof row.a === 'bigint' ? String(row.a) : inspect(row.a);
  if (row.b !== 'b') return `${shown}, ${inspect(row.b)}`;
  return isDeepStrictEqual(comparable(row.a), comparable(expected)) ? 'equal' : shown;
}

const CASES = [
  ...Object.entries(VALUES).map(([given, value]) => [given, '?, ?', [value, 'b'], value]),
  ...Object.entries(PLACEHOLDERS).map(([given, args]) => [
    given,
    given.replace(' by name', ''),
    args,
    'a',
  ]),
];

async function report(api, ways, sqlOf) {
  for (const [way, run] of Object.entries(ways)) {
    for (const [given, places, args, expected] of CASES) {
      // Drizzle takes no SQL with placeholders.
      if (api.startsWith('Drizzle') && places !== '?, ?') continue;
      const outcome = await outcomeOf(() => run(sqlOf(places), args), expected);
      console.log(
        JSON.stringify({ api, way, given, isOrdinary: given in ORDINARY_VALUES, outcome }),
      );
    }
  }
}

const insert = (places) => `INSERT INTO pair VALUES (${places}) RETURNING a, b`;
const select = (places) => `SELECT column1 AS a, column2 AS b FROM (VALUES (${places}))`;

const node = await startNode({ temporary: true });
const embedded = node.database('app');
const connected = await connect({ servers: [process.env.QUORATE_SERVERS], database: 'app' });
for await (const [api, { writes, reads }] of apis(embedded, connected)) {
  await report(api, writes, insert);
  await report(api, { ...writes, ...reads }, select);
}
await connected.close();
await node.close();
// Knex's pools would keep the process alive.
process.stdout.write('', () => process.exit());
