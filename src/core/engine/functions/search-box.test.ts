import { expect, test } from 'vitest';
import { EnginePair, rows } from '../../../../test/support/engine-pair.ts';
import { picker } from '../../../../test/support/picker.ts';
import { LANGUAGES, SEARCH, SHOPS, TRIGGERS } from '../../../../test/support/search-box.ts';
import { seedsOr } from '../../../../test/support/seeds.ts';
import { SeededRandom } from '../../../common/base/index.ts';
import { searchQuery } from '../../../common/unicode/public.ts';
import type { Connection } from '../connections/connection.ts';

/* Follows the manual's recipe. test/interop/search-box.test.ts compares it with PostgreSQL. */

function shopsNamed(names: readonly string[]): Connection {
  const { writer } = new EnginePair();
  writer.execute(SHOPS + TRIGGERS);
  rows(
    writer,
    'insert into shop (id, name) select key, value from json_each(?)',
    JSON.stringify(names),
  );
  return writer;
}

function matching(shops: Connection, query: string): number[] {
  return rows(shops, SEARCH, query)
    .map(([id]) => Number(id))
    .sort((one, other) => one - other);
}

const found = (shops: Connection, typed: string): number[] => matching(shops, searchQuery(typed));

test.each(LANGUAGES)('finds words in $name', ({ sentences, searches }) => {
  const shops = shopsNamed(sentences);
  const results = Object.keys(searches).map((typed) => [typed, found(shops, typed)]);
  expect(Object.fromEntries(results)).toEqual(searches);
});

test('finds a word beside an emoji or a sign of a currency', () => {
  const shops = shopsNamed(['\u2764\ufe0flamps', '\u{1f973}party', '\u20bf500']);
  expect(['lamps', 'party', '500'].map((typed) => found(shops, typed))).toEqual([[0], [1], [2]]);
});

test('takes operators only from the application', () => {
  const shops = shopsNamed(['red lamp', 'red or blue', 'near name']);
  expect(
    ['red OR blue', '-lamp', 'NEAR(', 'name:', '"red', '', ' * '].map((typed) =>
      found(shops, typed),
    ),
  ).toEqual([[1], [0], [2], [2], [0, 1], [], []]);
  expect(matching(shops, `(${searchQuery('lamp')}) OR (${searchQuery('blue red')})`)).toEqual([
    0, 1,
  ]);
  expect(matching(shops, `(${searchQuery('red')}) NOT (${searchQuery('lamp')})`)).toEqual([1]);
  const many = Array.from({ length: 2000 }, (_, i) => `w${i}`).join(' ');
  expect(found(shops, many)).toEqual([]);
});

const SIGNS = [...'"\'*^:-+(){},. \t\n\0\\\uff02\u3002\u00ad', '\ud83d', '""'];
const PIECES = [...SIGNS, ...'OR AND NOT NEAR É ß a 7 发 票 ข้ खा 😀 \u0301'.split(' ')];

test.each(seedsOr(3))(
  'whatever is typed finds the text that it was copied from, seed %i',
  (seed) => {
    const pick = picker(new SeededRandom(seed));
    const shops = shopsNamed(['']);
    for (let i = 0; i < 150; i++) {
      const pieces = Array.from({ length: 1 + (i % 8) }, () => pick(PIECES));
      const typed = pieces.join('');
      rows(shops, 'update shop set name = ?', Buffer.from(typed).toString());
      const hasWord = /[\p{L}\p{N}]/u.test(typed);
      expect(found(shops, typed), JSON.stringify(typed)).toEqual(hasWord ? [0] : []);
    }
  },
);

test.each(seedsOr(3))('the triggers keep the index right, seed %i', (seed) => {
  const pick = picker(new SeededRandom(seed));
  const shops = shopsNamed([]);
  shops.execute('create unique index by_address on shop (address)');
  const words = ['Äpfel', 'pear', '发票', 'ข้าว'];
  for (let i = 0; i < 100; i++) {
    const [id, other] = [pick([1, 2, 3, 4]), pick([1, 2, 3, 4])];
    const row = `(${id}, '${pick(words)}', ${pick(['null', `'${pick(words)}'`])})`;
    shops.execute(
      pick([
        `replace into shop values ${row}`,
        `insert or ignore into shop values ${row}`,
        `insert into shop values ${row} on conflict do update set name = excluded.name`,
        `update or replace shop set id = ${other} where id = ${id}`,
        `update or ignore shop set address = '${pick(words)}' where id = ${id}`,
        `delete from shop where id = ${id}`,
      ]),
    );
    for (const word of words) {
      const expected = rows(
        shops,
        'select id from shop where ? in (name, address) order by id',
        word,
      );
      expect(found(shops, word)).toEqual(expected.flat().map(Number));
    }
  }
});
