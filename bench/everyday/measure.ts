import { createHash, type Hash } from 'node:crypto';
import process from 'node:process';
import { median } from '../load/figures.ts';
import { descendantCpuSeconds } from '../load/process-io.ts';
import { cpuUs, untilQuiet } from '../overhead/cpu-time.ts';
import type { Work } from './kind.ts';

const ROUNDS = 3;
/** Least CPU time of a round. The time of other processes is counted in steps of 10 ms. */
const ROUND_US = 150_000;

/** The cost of one call, in the median round. */
export interface Measurement {
  /** CPU time of this process and of all that it has started. */
  readonly cpuMs: number;
  readonly wallMs: number;
  /** Hash of the first answer, and the last one of each round. */
  readonly digest: string;
}

function usedUs(): number {
  return cpuUs() + descendantCpuSeconds(process.pid) * 1e6;
}

/** Hashes the values in an answer, whichever classes a driver uses for rows and blobs. */
export function addAnswer(hash: Hash, answer: unknown): Hash {
  if (answer instanceof ArrayBuffer) return addAnswer(hash, new Uint8Array(answer));
  if (answer instanceof Uint8Array) return hash.update(`x${answer.length}:`).update(answer);
  if (typeof answer !== 'object' || answer === null)
    return hash.update(`${JSON.stringify(answer)},`);
  hash.update('[');
  for (const part of Object.values(answer)) addAnswer(hash, part);
  return hash.update(']');
}

let calls = 0;

export async function measure(work: Work): Promise<Measurement> {
  const answers = createHash('sha256');
  const repeat = async (count: number): Promise<unknown> => {
    let answer: unknown;
    for (let done = 0; done < count; done++) answer = await work.call(++calls);
    return answer;
  };
  const note = async (answer: unknown): Promise<void> => {
    addAnswer(answers, work.check === undefined ? answer : await work.check(calls));
  };

  await note(await repeat(1));
  // Finding the length of a round also warms the code up.
  let count = 1;
  for (; ; count *= 2) {
    const before = usedUs();
    await repeat(count);
    if (usedUs() - before >= ROUND_US) break;
  }

  const [cpuMs, wallMs]: number[][] = [[], []];
  for (let round = 0; round < ROUNDS; round++) {
    await untilQuiet(usedUs);
    const [usedBefore, beganAt] = [usedUs(), performance.now()];
    const answer = await repeat(count);
    wallMs.push((performance.now() - beganAt) / count);
    await untilQuiet(usedUs);
    cpuMs.push((usedUs() - usedBefore) / count / 1000);
    await note(answer);
  }
  return { cpuMs: median(cpuMs), wallMs: median(wallMs), digest: answers.digest('hex') };
}
