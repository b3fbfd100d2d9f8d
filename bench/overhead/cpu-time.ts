import { createHash } from 'node:crypto';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { median } from '../load/figures.ts';
import type { Work } from './scenario.ts';

const ROUNDS = 3;
/** Longer than a listener waits between two of its queries. */
const QUIET_MS = 60;
const QUIET_CPU_US = 2_000;
const QUIET_TRIES = 1_000;

export interface Cost {
  /** CPU time of all threads for one operation, in the median round. */
  readonly us: number;
  /** Hash of every answer of the warm-up, the last of each round, and the final one. */
  readonly digest: string;
}

export function cpuUs(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

/** Waits until this process, or whatever `usedUs` counts, is idle. Work in the background then counts for its cause. */
export async function untilQuiet(usedUs = cpuUs): Promise<void> {
  for (let tries = 0; tries < QUIET_TRIES; tries++) {
    const before = usedUs();
    await sleep(QUIET_MS);
    if (usedUs() - before < QUIET_CPU_US) return;
  }
  throw new Error('the process does not become idle');
}

export async function costOf({ warmUp, calls, units = 1, call, finish }: Work): Promise<Cost> {
  const answers = createHash('sha256');
  const note = (answer: unknown): unknown => answers.update(JSON.stringify([answer]));
  let number = 0;
  while (number < warmUp) note(await call(number++));
  await untilQuiet();
  const rounds: number[] = [];
  while (rounds.length < ROUNDS) {
    const before = cpuUs();
    let answer: unknown;
    for (let done = 0; done < calls; done++) answer = await call(number++);
    rounds.push((cpuUs() - before) / calls / units);
    note(answer);
  }
  note(await finish?.());
  return { us: median(rounds), digest: answers.digest('hex') };
}
