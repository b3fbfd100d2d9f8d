import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { directoryForFile } from '../../test/support/temporary-directory.ts';
import { credentialSources } from '../app/credentials/credential-files.ts';
import { CommandInput } from './command-input.ts';
import { parseTokens, tokensOf } from './http-options.ts';
import { UsageError } from './index.ts';

const root = directoryForFile('tokens');

const LINES = ['#staging', '#', '', '  one  # für Zoë', '\t# old: three', 'tw#o', ''];
const ENCODINGS: Record<string, (text: string) => Uint8Array> = {
  'UTF-8': (text) => Buffer.from(text),
  'UTF-8 with a BOM': (text) => Buffer.from(`\ufeff${text}`),
  'Windows-1252': (text) => Buffer.from(text, 'latin1'),
  'UTF-16LE with a BOM': (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
  'UTF-16BE with a BOM': (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
};

test.each(Object.entries(ENCODINGS))(
  'a token file in %s may have comments and any line ending, at the start and when it is reloaded',
  async (_, encode) => {
    const file = join(root, 'tokens');
    const tokens = ['one', 'tw#o'];
    const [source] = credentialSources(new CommandInput({ 'http-token-file': file }), {
      http: { address: '127.0.0.1:2', tokens },
    });
    for (const end of ['\n', '\r\n', '\r']) {
      writeFileSync(file, encode(LINES.join(end)));
      expect(tokensOf(file, '--http-token-file')).toEqual(tokens);
      expect(await source.read()).toEqual({ tokens });
    }
  },
);

test('a token file in UTF-16 without a mark is refused with the place, and not quoted', () => {
  const place = 'line 1 has a NUL character, as in UTF-16 without a byte-order mark';
  const file = join(root, 'other');
  writeFileSync(file, LINES.join('\n'), 'utf16le');
  expect(() => tokensOf(file, '--http-token-file')).toThrow(
    new UsageError(
      `--http-token-file: cannot read ${file}: ${place}; save the file as text in UTF-8`,
    ),
  );
});

test.each(['Bearer secret', 'sécret', '//staging', ';staging', '--staging', '[staging]', '====='])(
  'the line "%s" is refused by its number, and not quoted',
  (line) => {
    const parse = () =>
      parseTokens(`# tokens\r\none\r\n${line}\r\n`, 'tokens', '--http-token-file');
    expect(parse).toThrow('line 3 of tokens is not a token');
    expect(parse).not.toThrow(line);
  },
);

test('a random token may begin like a comment of another format, and comments alone are no token', () => {
  const token = '//8Kq1vXw0bZr3T7mYc2Hg==';
  expect(parseTokens(token, 'tokens', '--http-token-file')).toEqual([token]);
  expect(() => parseTokens('#staging\n', 'tokens', '--http-token-file')).toThrow(
    'contains no token',
  );
});
