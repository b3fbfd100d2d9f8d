import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { type DeepStatement, deepStatement } from '../deep-statements.ts';
import { directoryForTest } from '../temporary-directory.ts';
import { freeAddress } from './processes.ts';
import { Program } from './program.ts';

const PROGRAM = fileURLToPath(new URL('deep-statements.mjs', import.meta.url));

/** The ways to the node's threads that can have a timeout. */
export const TIMED_WAYS = [
  'query',
  'write',
  'transaction',
  'concurrent',
  'remote query',
  'remote read transaction',
  'remote transaction',
] as const;

export interface Trial {
  readonly statement: DeepStatement;
  readonly ways: readonly ((typeof TIMED_WAYS)[number] | 'local')[];
  readonly timeoutMs: number;
  /** The errors that it may give in place of its answer. */
  readonly refusals: readonly string[];
}

/** A statement that overflows every stack, whether SQLite's or that of the thread ends first. */
export const OVERFLOW: Trial = {
  statement: deepStatement('inlined sums', 150),
  ways: [...TIMED_WAYS, 'local'],
  timeoutMs: 120_000,
  refusals: ['STATEMENT_TOO_DEEP'],
};

/** Runs the trials on a node in a process of this runtime. Each must give its answer or one of its errors. */
export async function expectAnswersOrErrors(
  runtime: readonly string[],
  trials: readonly Trial[],
): Promise<void> {
  const root = directoryForTest('deep-statements');
  const file = join(root, 'trials.json');
  writeFileSync(file, JSON.stringify(trials));
  const program = new Program([...runtime, PROGRAM, join(root, 'node'), await freeAddress(), file]);
  const { code, stdout, stderr } = await program.finish(500_000);
  expect(code, stderr).toBe(0);
  const { outcomes, defects } = JSON.parse(stdout);
  const wrong = trials.flatMap(({ statement, ways, refusals }, i) =>
    ways
      .filter((way) => ![statement.expected, ...refusals].includes(outcomes[i][way]))
      .map((way) => `${statement.name}, as a ${way}: ${outcomes[i][way]}`),
  );
  expect(wrong).toEqual([]);
  expect(defects).toEqual({ sql: 0, reader: 0, consensus: 0, application: 0 });
}
