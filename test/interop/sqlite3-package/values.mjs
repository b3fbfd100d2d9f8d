// Binds every kind of JavaScript value in every way that the package offers, with `driverDefaults`.
import { deepStrictEqual } from 'node:assert';
import { inspect } from 'node:util';
import { onBoth } from './compare.mjs';

/** ArrayBuffers, bigints and symbols are in differences.mjs. A DataView would abort the process of the package. */
const VALUES = [
  undefined,
  null,
  true,
  false,
  0,
  -0,
  7,
  1.5,
  2 ** 31,
  -(2 ** 31),
  2 ** 53,
  1e300,
  Number.NaN,
  Number.NEGATIVE_INFINITY,
  '',
  'Zoë 🦆',
  'nul\0inside',
  '\ud800',
  new Date(5),
  new Date(Number.NaN),
  new (class extends Date {})(5),
  /a+/g,
  Buffer.from([0, 255]),
  Buffer.alloc(0),
  Uint8Array.of(1, 2, 3).subarray(1),
  Uint16Array.of(1, 2),
  Float32Array.of(1.5),
  BigInt64Array.of(1n),
  {},
  { $a: 1 },
  { 1: 'first' },
  Object.create(null),
  new (class Point {})(),
  { toString: () => 'own' },
  { toJSON: () => 'own' },
  { valueOf: () => 7 },
  [],
  [1],
  [1, 2, 3],
  [[1]],
  new Map([[1, 2]]),
  new Set([1]),
  new Error('failed'),
  Object('text'),
  Object(7),
  Object(true),
  Object(5n),
  new URL('file:///a'),
  Promise.resolve(),
  new Proxy({}, {}),
  () => 7,
];

/** The arguments of a call. In the last two, the value has no placeholder. */
const FORMS = {
  alone: (value) => [value],
  first: (value) => [value, 'b'],
  second: (value) => ['a', value],
  'in an array': (value) => [[value, 'b']],
  'by name': (value) => [{ $a: value, $b: 'b' }],
  'by number': (value) => [{ 2: value }],
  'after an array': (value) => [['a'], value],
  surplus: (value) => [['a', 'b', value]],
};
const QUERY = 'SELECT typeof($a) AS typeA, $a AS a, typeof($b) AS typeB, $b AS b';

async function bindAll(module, storage) {
  const db = new module.Database(storage);
  const outcomes = [];
  for (const value of VALUES) {
    for (const [form, argumentsOf] of Object.entries(FORMS)) {
      const outcome = await new Promise((resolve) => {
        db.get(QUERY, ...argumentsOf(value), (error, row) => resolve(error?.code ?? row));
      });
      outcomes.push({ value: inspect(value, { depth: 1 }).slice(0, 40), form, outcome });
    }
  }
  await new Promise((resolve) => db.close(resolve));
  return outcomes;
}

const { theirs, ours } = await onBoth('values', bindAll, true);
deepStrictEqual(ours, theirs);
