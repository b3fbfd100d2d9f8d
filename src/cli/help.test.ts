import { afterEach, describe, expect, test, vi } from 'vitest';
import { allCommands } from '../../test/support/cli/all-commands.ts';
import { main } from './main.ts';

const commands = await allCommands();

afterEach(() => vi.restoreAllMocks());

async function help(line: string): Promise<string> {
  const log = vi.spyOn(console, 'log').mockImplementation(() => undefined);
  expect(await main(line.split(' '))).toBe(0);
  return String(log.mock.lastCall?.[0]);
}

const tooWide = (text: string) => text.split('\n').filter((line) => line.length > 80);
const oneLine = (text: string) => text.replaceAll(/\s+/g, ' ');

test('the list of commands fits 80 columns', async () => {
  expect(tooWide(await help('--help'))).toEqual([]);
  expect(await help('--help-all')).toBe(await help('--help'));
});

describe.each(commands)('quorate %s', (path, command) => {
  test('the help fits 80 columns', async () => {
    expect(tooWide(await help(`${path} --help`))).toEqual([]);
    expect(tooWide(await help(`${path} --help-all`))).toEqual([]);
  });

  test('wrapping loses no word, and the examples can be pasted into a shell', async () => {
    const text = await help(`${path} --help-all`);
    const options = Object.entries(command.options).flatMap(([option, declared]) =>
      declared === '' ? [] : `${option} ${typeof declared === 'string' ? declared : declared.help}`,
    );
    for (const part of [command.usage, command.description ?? '', ...options]) {
      expect(oneLine(text)).toContain(oneLine(part));
    }
    const pasted = text.replaceAll(/ \\\n +/g, ' ').split('\n');
    for (const example of command.examples ?? []) expect(pasted).toContain(`  ${example}`);
    // Inside single quotes, a shell would keep the backslash and the line break.
    const continued = text.split('\n').filter((line) => line.endsWith('\\'));
    for (const line of continued)
      expect(line.replaceAll(/'[^']*'|"[^"]*"/g, '')).not.toMatch(/['"]/);
  });
});

test('quorate start groups its options, and lists tuning and limits only with --help-all', async () => {
  const [short, all] = [await help('start --help'), await help('start --help-all')];
  for (const heading of ['node', 'cluster', 'backups']) expect(short).toContain(`\n${heading}:\n`);
  expect(short).toContain('--help-all');
  for (const option of ['--election-timeout', '--seal-window', '--gate-bytes']) {
    expect(short).not.toContain(option);
    expect(all).toContain(option);
  }
  expect(await help('help start --help-all')).toBe(all);
});

test('quorate start shows clusters only with --peers, and advises one backup destination', async () => {
  const text = oneLine(await help('start --help-all'));
  expect(text).not.toMatch(/quorate start --dir \S+ --address \S+ (?!(\\ )?--peers)/);
  expect(text).toContain('use the same one for all members');
});
