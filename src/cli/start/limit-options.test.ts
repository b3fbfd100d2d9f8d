import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { LIMITS, limitFlag } from '../../common/base/index.ts';
import { LIMIT_OPTIONS, limitsOf } from '../../settings/index.ts';
import { parseCommand } from '../command.ts';
import { commandHelp } from '../help.ts';
import { startCommand } from './start.ts';

test('each limit that docs/reference/limits.md marks as an option is an option of quorate start', () => {
  const page = readFileSync(new URL('../../../docs/reference/limits.md', import.meta.url), 'utf8');
  const rows = page.split('\n').filter((line) => line.includes('*option*'));
  const names = rows.flatMap((row) => [...(row.split('|')[1] ?? '').matchAll(/`(\w+)`/g)]);
  expect(names.length).toBeGreaterThan(10);
  const options = Object.keys(LIMIT_OPTIONS).map((option) => option.split(' ')[0]);
  expect(options).toEqual(expect.arrayContaining(names.map(([, name]) => limitFlag(name))));
});

test('quorate start --help-all has each limit with its default, also those that no page lists', () => {
  const help = commandHelp(startCommand, true).replaceAll(/\s+/g, ' ');
  const options = Object.entries(LIMIT_OPTIONS);
  expect(options.length).toBeGreaterThan(20);
  for (const [flag, declared] of options) {
    const text = typeof declared === 'string' ? declared : declared.help;
    expect(text).toMatch(/^.+; default: \d+[A-Za-z]*$/);
    expect(help).toContain(`${flag} ${text}`);
  }
});

test('each default that the help shows is a valid value, and sets the default', () => {
  const args = Object.entries(LIMIT_OPTIONS).flatMap(([flag, declared]) => {
    const text = typeof declared === 'string' ? declared : declared.help;
    return [flag.split(' ')[0], text.split('default: ')[1]];
  });
  const limits = limitsOf(parseCommand(startCommand, args));
  expect(Object.keys(limits)).toHaveLength(args.length / 2);
  expect(LIMITS).toMatchObject(limits);
});

test.each([
  ['25600', 25_600],
  ['100MiB', 25_600],
  ['10KiB', 2],
  [String(Number.MAX_SAFE_INTEGER), Number.MAX_SAFE_INTEGER],
])('a limit in pages takes a number of pages or a size: %s', (text, databasePages) => {
  expect(limitsOf(parseCommand(startCommand, ['--database-pages', text]))).toEqual({
    databasePages,
  });
});

test('each option sets the limit of its name', () => {
  const given = parseCommand(startCommand, ['--transaction-bytes', '1048576', '--write-queue=7']);
  expect(limitsOf(given)).toEqual({ transactionBytes: 1048576, writeQueue: 7 });
  const wrong = parseCommand(startCommand, ['--gate-bytes', 'much']);
  expect(() => limitsOf(wrong)).toThrow('--gate-bytes');
});
