import { expect, it } from 'vitest';
import { DecodeError, term } from '../../base/index.ts';
import { decodeGrant, encodeGrant, type Grant } from './grant.ts';
import { ExtensionRowsReader } from './rows.ts';

const GRANT: Grant = {
  mayStage: true,
  isProven: true,
  takesDelta: true,
  loanNumber: 7,
  epoch: 2,
  sequence: 3,
  root: 40,
  pages: 12,
  change: 9,
  schema: 4 + 500 * 2 ** 32,
  index: 31,
  databasePages: 1_000_000,
  entryPages: 256,
  idleMs: 700,
  counters: { lastInsertRowid: -(2n ** 63n), changes: 1n, totalChanges: 5n },
  term: term(6),
  voters: [1n, 2n ** 64n - 1n],
};

/** The JSON of that grant. */
const SENT = {
  ...GRANT,
  loanNumber: undefined,
  turn: 7,
  schema: 4,
  statistics: 500,
  mayHold: true,
  counters: ['-9223372036854775808', '1', '5'],
  voters: ['1', '18446744073709551615'],
};

const textOf = (grant: Grant): string =>
  String(new ExtensionRowsReader().batch(encodeGrant(grant))[0][0]);

it('a grant arrives as it was sent, in the form that the protocol specifies', () => {
  expect(decodeGrant(textOf(GRANT))).toEqual(GRANT);
  expect(JSON.parse(textOf(GRANT))).toEqual(SENT);
});

it.each([
  'no JSON',
  'null',
  JSON.stringify({ ...SENT, root: undefined }),
  JSON.stringify({ ...SENT, pages: 1.5 }),
  JSON.stringify({ ...SENT, counters: ['1', '2'] }),
  JSON.stringify({ ...SENT, voters: ['one'] }),
])('a malformed grant is refused: %s', (text) => {
  expect(() => decodeGrant(text)).toThrow(DecodeError);
});
