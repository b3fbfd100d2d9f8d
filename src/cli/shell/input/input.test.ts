import { Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { decodedText } from '../../loading/encoding.ts';
import { linesOf, onOneLine } from './lines.ts';
import { groupArguments, wordsOf } from './words.ts';

/** Lines of a file whose bytes come in pieces of a size. */
async function lines(bytes: Uint8Array, size = bytes.length, encoding?: string): Promise<string[]> {
  async function* pieces(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
  }
  const found: string[] = [];
  const text = decodedText(pieces(), { name: 'a.sql', encoding });
  for await (const group of linesOf(text, 'a.sql')) {
    expect(group.first).toBe(found.length + 1);
    found.push(...group.lines);
  }
  return found;
}

const TEXT = "select 'Zoë';\r\n\r\n-- Grüße, 😀\r\nselect 2;";
const LINES = ["select 'Zoë';", '', '-- Grüße, 😀', 'select 2;'];
const bigEndian = (text: string): Buffer => Buffer.from(text, 'utf16le').swap16();

describe('input is the same in any encoding', () => {
  test.each<[string, Uint8Array]>([
    ['UTF-8', Buffer.from(TEXT)],
    ['with a byte-order mark', Buffer.from(`\ufeff${TEXT}`)],
    ['with line ends of Unix', Buffer.from(TEXT.replaceAll('\r', ''))],
    ['UTF-16', Buffer.from(`\ufeff${TEXT}`, 'utf16le')],
    ['UTF-16, big-endian', bigEndian(`\ufeff${TEXT}`)],
  ])('%s', async (_name, bytes) => {
    expect(await lines(bytes)).toEqual(LINES);
    for (const size of [1, 3, 20]) expect(await lines(bytes, size)).toEqual(LINES);
  });
});

test.each([TEXT, 'Имя\nЗоя\n', 'select 1'])(
  'UTF-16 without a mark is refused before its first line, and read if it is named: %j',
  async (text) => {
    const written = { 'utf-16le': Buffer.from(text, 'utf16le'), 'utf-16be': bigEndian(text) };
    for (const [encoding, bytes] of Object.entries(written)) {
      const decoded = decodedText(Readable.from([bytes]), { name: 'a.sql', encoding: undefined });
      await expect(decoded.next()).rejects.toThrow(/^a\.sql line 1 has a NUL.*--encoding utf-16le/);
      expect(await lines(bytes, 3, encoding)).toEqual(await lines(Buffer.from(text)));
    }
  },
);

test('a NUL character is data after the first line, or if the encoding is named', async () => {
  expect(await lines(Buffer.from('a\nb\0'))).toEqual(['a', 'b\0']);
  expect(await lines(Buffer.from('a\0'), 2, 'utf-8')).toEqual(['a\0']);
});

test.each(["-- it's first\rselect 1;\r", '.mode csv\rselect 1;', '# first\rselect 1;\r\n'])(
  'lines that end with CR alone are refused, since the first could hide the others: %j',
  async (text) => {
    for (const size of [1, text.length])
      await expect(lines(Buffer.from(text), size)).rejects.toThrow(
        'a.sql has lines that end with CR',
      );
  },
);

test('a carriage return that is data remains', async () => {
  expect(await lines(Buffer.from("select 'a\rb';\r"))).toEqual(["select 'a\rb';"]);
  const text = "insert into t\nvalues('a\r\nb\rc\u2028d');";
  expect(await lines(Buffer.from(text))).toEqual(text.split('\n'));
});

test.each<[string, Uint8Array, RegExp]>([
  [
    'Windows-1252',
    Buffer.from("select 1;\nselect 'Zoë';", 'latin1'),
    /^a\.sql line 2 .*'Zoë'.*windows-1252/,
  ],
  [
    'gzip',
    gzipSync('select 1;'),
    /^a\.sql is compressed with gzip\. To load it, run: gunzip -c a\.sql \| quorate shell/,
  ],
  [
    'a database',
    Buffer.from('SQLite format 3\0…'),
    /^a\.sql is a SQLite database, .*quorate restore/,
  ],
])('%s is refused by its name', async (_name, bytes, message) => {
  await expect(lines(bytes)).rejects.toMatchObject({
    code: 'TEXT_UNREADABLE',
    message: expect.stringMatching(message),
  });
});

test('a given encoding is used', async () => {
  expect(await lines(Buffer.from('Zoë', 'latin1'), 2, 'windows-1252')).toEqual(['Zoë']);
  expect(await lines(Buffer.from('\ufeffZoë'), 2, 'windows-1252')).toEqual(['Zoë']);
});

test('joining a statement into one line keeps its meaning', () => {
  const typed = "delete from t -- old ones\n/* all\nof them */where a = '--'; -- done";
  expect(onOneLine(typed)).toBe("delete from t   where a = '--'; -- done");
  expect(onOneLine('.read a--b.sql')).toBe('.read a--b.sql');
});

test('words of a command may be in quotes', () => {
  expect(wordsOf(`.import "a \\"b\\".csv" 'c d' e`)).toEqual(['.import', 'a "b".csv', 'c d', 'e']);
  expect(wordsOf('.separator "\\t" ""')).toEqual(['.separator', '\t', '']);
  expect(wordsOf('--null "\\N" "C:\\\\temp\\a.csv"')).toEqual(['--null', '\\N', 'C:\\temp\\a.csv']);
});

test.each([
  [String.raw`"C:\temp\new.sql"`, String.raw`C:\temp\new.sql`],
  [String.raw`"reports\new rows.csv"`, String.raw`reports\new rows.csv`],
  [String.raw`"\\server\team\2024.sql"`, String.raw`\\server\team\2024.sql`],
  [String.raw`"C:\\temp\\new.sql"`, String.raw`C:\temp\new.sql`],
  [String.raw`"a \"b\".csv"`, 'a "b".csv'],
  [String.raw`"\t"`, '\t'],
])('a command that takes a file reads %s', (word, expected) => {
  expect(wordsOf(`.read ${word}`, true)).toEqual(['.read', expected]);
});

test.each<[string[], string[]]>([
  [['select', 'count(*)', 'from', 't'], ['select count(*) from t']],
  [
    ['.mode csv', 'select 1'],
    ['.mode csv', 'select 1'],
  ],
  [
    ['.mode', 'csv', 'select 1'],
    ['.mode csv', 'select 1'],
  ],
  [
    ['.headers on', '.mode csv', 'select * from t;', 'select 2'],
    ['.headers on', '.mode csv', 'select * from t;', 'select 2'],
  ],
  [['.schema', 'item'], ['.schema item']],
  [['.tables'], ['.tables']],
])('arguments %j are grouped as %j', (args, texts) => {
  expect(groupArguments(args)).toEqual(texts);
});

test('invalid UTF-8 is found at its line and character, also if a chunk ends within a character', async () => {
  const bytes = Buffer.concat([Buffer.from('abcdë\nxy'), Buffer.from('ë z', 'latin1')]);
  for (const size of [5, 8, bytes.length]) {
    await expect(lines(bytes, size)).rejects.toThrow(
      'a.sql line 2 is not valid UTF-8 at character 3.',
    );
  }
});
