import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { closedLoop } from '../load/closed-loop.ts';
import type { Figures } from '../load/figures.ts';
import { type Contestant, contest } from './contest.ts';

const FIGURES: Figures = {
  operations: 10,
  seconds: 1,
  busy: 0,
  failures: 0,
  p50: 1,
  p90: 1,
  p99: 1,
  p999: 1,
  max: 1,
};

test('contestants run in turn; one that fails has no result and does not stop the others', async () => {
  const order: string[] = [];
  const one = (name: string, failsAt: number): Contestant => {
    let runs = 0;
    const run = (): Promise<Figures> => {
      order.push(name);
      if (++runs === failsAt) return Promise.reject(new Error('lost'));
      return Promise.resolve(FIGURES);
    };
    return { name, pids: [], directories: [], run };
  };
  const failed: string[] = [];
  const results = await contest(
    [one('a', 0), one('b', 3), one('c', 0)],
    { rounds: 3, seconds: 1, disk: tmpdir() },
    () => undefined,
    (name, reason) => failed.push(`${name}: ${reason}`),
  );
  expect(order.join('')).toBe('aabbccccbaaaacc');
  expect(failed).toEqual(['b: lost']);
  expect(results.map(({ name, runs }) => [name, runs.length])).toEqual([
    ['a', 3],
    ['c', 3],
  ]);
});

test('the resources of a run exclude its warm-up and the operations in flight at its end', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'contest-'));
  const bytes = 100;
  const insert = async (): Promise<void> => {
    appendFileSync(join(directory, 'open-1'), 'x'.repeat(bytes));
    await setImmediate();
  };
  const run = (seconds: number): Promise<Figures> => closedLoop({ clients: 4, seconds }, insert);
  try {
    const [result] = await contest(
      [{ name: 'a', pids: [], directories: [directory], run }],
      { rounds: 2, seconds: 0.04, disk: tmpdir() },
      () => undefined,
      () => undefined,
    );
    const each = result?.runs.map(({ use, figures }) => use.logBytes / figures.operations);
    expect(each).toEqual([bytes, bytes]);
  } finally {
    rmSync(directory, { recursive: true });
  }
});
