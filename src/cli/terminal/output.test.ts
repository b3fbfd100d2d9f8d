import process from 'node:process';
import { afterEach, expect, test, vi } from 'vitest';
import { writeData } from './output.ts';

const { isTTY } = process.stdout;
afterEach(() => {
  process.stdout.isTTY = isTTY;
  vi.restoreAllMocks();
});

/** A name that would give the window of a terminal a title and hide the line before. */
const NAME = 'CREATE TABLE "t\u001b]0;owned\u0007"(\n\tx\u009b2K);\n';

test.each([
  [
    'a terminal shows control characters',
    true,
    'CREATE TABLE "t\\x1b]0;owned\\x07"(\n\tx\\x9b2K);\n',
  ],
  ['a file or a program gets the text as it is', false, NAME],
])('%s', (_, isTerminal, written) => {
  process.stdout.isTTY = isTerminal;
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  writeData(NAME);
  expect(write.mock.calls).toEqual([[written]]);
});
