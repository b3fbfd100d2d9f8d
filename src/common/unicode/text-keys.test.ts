import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { seedsOr } from '../../../test/support/seeds.ts';
import { randomBelow, SeededRandom } from '../base/index.ts';
import { casefold, searchKey, searchWords } from './public.ts';
import { CASEFOLD, SEARCH_KEY } from './text-keys.ts';

/* Indexes store these results (U1). If a test here fails, the change is wrong: never update an expectation. */

/** A name, its two keys, and other ways in which people type it. */
const NAMES: readonly (readonly [string, string, string, string, ...string[]])[] = [
  ['French', 'Émile Lecœur', 'émile lecœur', 'emile lecoeur'],
  ['French', 'Jean\u2011Luc', 'jean\u2011luc', 'jean-luc', 'Jean–Luc'],
  ['German', 'Jörg Weiß', 'jörg weiss', 'jorg weiss', 'JÖRG WEIẞ'],
  ['German', 'Mül\u00adler', 'mül\u00adler', 'muller'],
  ['Spanish', 'Íñigo Muñoz', 'íñigo muñoz', 'inigo munoz'],
  ['Spanish', 'Mª José, Nº 5', 'mª josé, nº 5', 'ma jose, no 5'],
  ['Catalan', 'Marcel·lí', 'marcel·lí', 'marcelli', 'Marceŀlí'],
  ['Portuguese', 'João Gonçalves', 'joão gonçalves', 'joao goncalves'],
  ['Danish', 'Søren Kjærgård', 'søren kjærgård', 'soren kjaergard'],
  ['Icelandic', 'Þórður', 'þórður', 'thordur'],
  ['Dutch', 'Ĳsselmeer', 'ĳsselmeer', 'ijsselmeer'],
  ['Polish', 'Łukasz Żółć', 'łukasz żółć', 'lukasz zolc'],
  ['Czech', 'Antonín Dvořák', 'antonín dvořák', 'antonin dvorak', 'Antonín\u00a0Dvořák'],
  ['Croatian', 'Đurđa ǅaja', 'đurđa ǆaja', 'durda dzaja', 'Đurđa Džaja'],
  ['Hungarian', 'Erdős Szűcs', 'erdős szűcs', 'erdos szucs'],
  ['Romanian', 'Ștefan Țăranu', 'ștefan țăranu', 'stefan taranu', 'Ştefan Ţăranu'],
  ['Turkish', 'İpek Işık', 'i\u0307pek işık', 'ipek isik', 'ipek ışık', 'İPEK IŞIK'],
  ['Maltese', 'Ħamrun', 'ħamrun', 'hamrun'],
  ['Vietnamese', 'Nguyễn Đức Thọ', 'nguyễn đức thọ', 'nguyen duc tho'],
  ['Yoruba', 'Ọ̀ṣun', 'ọ̀ṣun', 'osun'],
  ['Akan', 'Ɔsɛe', 'ɔsɛe', 'osee'],
  ['Irish', 'O’Brien', 'o’brien', "o'brien", 'O´Brien'],
  ['Hawaiian', 'Kaʻahumanu', 'kaʻahumanu', "ka'ahumanu", 'Ka‘ahumanu'],
  ['Greek', 'Σίσυφος', 'σίσυφοσ', 'σισυφοσ', 'ΣΙΣΥΦΟΣ'],
  ['Russian', 'Фёдор Толстой', 'фёдор толстой', 'федор толстой', 'Фёдор Толсто́й'],
  ['Ukrainian', 'Марʼяна Їжак', 'марʼяна їжак', "мар'яна їжак", 'Мар’яна Їжак'],
  ['Armenian', 'Երևան', 'երեւան', 'երեւան', 'ԵՐԵՒԱՆ'],
  ['Georgian', 'ᲜᲘᲜᲝ', 'ნინო', 'ნინო'],
  ['Hebrew', 'דָּוִד', 'דָּוִד'.normalize(), 'דוד'],
  ['Arabic', 'أَحْمَد', 'أَحْمَد', 'احمد', 'أحمد', 'احمـــد'],
  ['Arabic', 'فاطمة', 'فاطمة', 'فاطمه'],
  ['Persian', 'کریمی', 'کریمی', 'كريمي'],
  ['Persian', 'علی\u200cرضا', 'علی\u200cرضا', 'عليرضا', '\u202bعلیرضا\u202c'],
  ['Persian', 'خانۀ', 'خانۀ', 'خانه', 'خانه\u0654'],
  ['Hindi', 'ज\u093cाकिर', 'ज\u093cाकिर', 'जाकिर'],
  ['Hindi', 'कृष्णा', 'कृष्णा', 'कृष्णा'],
  ['Thai', 'สมศักดิ์', 'สมศักดิ์', 'สมศักดิ์'],
  ['Japanese', 'ながさわ', 'ながさわ', 'ながさわ'],
  ['Japanese', '山田\u3000太郎', '山田\u3000太郎', '山田 太郎'],
  ['Korean', '김민준', '김민준', '김민준'],
];

test.each(NAMES)('%s: %s', (_language, name, folded, key, ...typed) => {
  for (const form of [name, name.normalize('NFD'), folded])
    expect([casefold(form), searchKey(form)]).toEqual([folded, key]);
  for (const form of [key, ...typed]) expect(searchKey(form)).toBe(key);
  // A search finds the name at each letter that is typed.
  for (let end = 1; end < name.length; end++)
    expect(key.startsWith(searchKey(name.slice(0, end)))).toBe(true);
});

test('values other than strings are their own keys, and a driver sees one parameter', () => {
  for (const key of [casefold, searchKey]) {
    for (const value of [null, 1.5, 7n, new Uint8Array([65])]) expect(key(value)).toBe(value);
    expect(key.length).toBe(1);
  }
});

/** All characters of the two planes that have cases, marks or decompositions, and of the compatibility ideographs. */
function* characters(): Iterable<string> {
  for (let code = 1; code <= 0x2ffff; code++) {
    const isSkipped = (code >= 0xd800 && code <= 0xdfff) || (code > 0x1ffff && code < 0x2f800);
    if (!isSkipped) yield String.fromCodePoint(code);
  }
}

/** Letters, and marks that are reordered, composed or blocked in many ways. All are in Unicode 6. */
const ALPHABET = [
  ...'aAeEİßẞǅÅ\u212bΑᾼΐςИйЁ각가\u1100\u1161\u11a8かカ\u3099क\u093c\u0958\u0b95\u0bc6\u0bbe\u0f73\u0f71 𐐀😀',
  ...'\u0300\u0301\u0306\u0307\u0308\u030a\u031b\u0323\u0327\u0338\u0344\u0345\u05bc\u05b8\u0627\u0654',
];

function randomText(random: SeededRandom, length: number): string {
  return Array.from({ length }, () => ALPHABET[randomBelow(random, ALPHABET.length)]).join('');
}

test('the keys of all characters, and of many combinations, never change', () => {
  const random = new SeededRandom(1);
  const texts = [[...characters()].join(' '), randomText(random, 50_000)];
  texts.push(`a${'\u0301\u0323'.repeat(100)}`);
  const keys = texts.flatMap((text) => [casefold(text), searchKey(text)]);
  expect(createHash('sha256').update(keys.join()).digest('hex')).toBe(
    '985e009b124b81d7b1c0ca70d26530309b7cb7d0ad33bf4bad4ddec915a2fd2b',
  );
  expect(createHash('sha256').update(texts.map(searchWords).join()).digest('hex')).toBe(
    'c191cda3a220b1bd89863640396e8760d9aaaf68d1be3fb8ee90bb9ac0fdce3d',
  );
});

/** JavaScript has no case folding, but this gives the same, except for the dotless i and Cherokee. */
function foldedByHost(text: string): string {
  const fold = (each: string): string => each.toLowerCase().toUpperCase().toLowerCase();
  return [...text.normalize('NFD')].map(fold).join('').normalize('NFC');
}

test("casefold agrees with the host's Unicode on the characters that both know", () => {
  const differing = [...characters()].filter((character) => {
    if (/[ı\p{Script=Cherokee}\p{Unassigned}]/u.test(character)) return false;
    const ours = casefold(character);
    // A newer host knows more characters, though not in these blocks, which are full.
    const isKnown = ours !== character || /[\0-\u02ff\u0400-\u052f\u1e00-\u1eff]/.test(character);
    return isKnown && ours !== foldedByHost(character);
  });
  expect(differing).toEqual([]);
});

test.each(seedsOr(2))(
  "casefold agrees with the host's Unicode on random texts, seed %i",
  (seed) => {
    const random = new SeededRandom(seed);
    for (let i = 0; i < 2000; i++) {
      const text = randomText(random, 1 + randomBelow(random, 10));
      expect(casefold(text), text).toBe(foldedByHost(text));
    }
  },
);

test('the parts of a long key add up to the key', () => {
  const text = randomText(new SeededRandom(2), 5000);
  for (const key of [CASEFOLD, SEARCH_KEY]) {
    const parts: string[] = [];
    const rest = key.of(text, (part) => parts.push(part));
    expect(parts.length).toBeGreaterThan(5);
    expect(parts.join('') + rest).toBe(key.of(text));
  }
});
