import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import type { Program } from '../../support/launch/program.js';
import type { ControlPlane } from './control-plane.ts';

const PROGRAM = fileURLToPath(new URL('cluster-writer.mjs', import.meta.url));
const WRITE_MS = 60_000;

export interface Writes {
  readonly acknowledged: number;
  /** The ids that were acknowledged, but are not in the database. */
  readonly lost: readonly number[];
  /** The longest time between two acknowledged writes. */
  readonly longestPauseMs: number;
}

/** Writes to the pods of a StatefulSet until it is stopped. */
export class Writer {
  readonly #program: Program;
  /** How much of the program's output `newFailures` has seen. */
  #seen = 0;

  private constructor(program: Program) {
    this.#program = program;
  }

  /** Resolves after the first acknowledged write. */
  static async start(plane: ControlPlane, statefulSet: 'quorate' | 'notes'): Promise<Writer> {
    const program = plane.start([process.execPath, PROGRAM, statefulSet]);
    await program.says('wrote');
    return new Writer(program);
  }

  /** Waits for another acknowledged write, and returns why writes have failed since the previous call. */
  async newFailures(): Promise<string[]> {
    const { length } = this.#program.stdout;
    const hasWritten = () => this.#program.stdout.includes('wrote', length);
    await expect.poll(hasWritten, { timeout: WRITE_MS }).toBe(true);
    const output = this.#program.stdout.slice(this.#seen);
    this.#seen += output.length;
    return [...output.matchAll(/^failed: (.*)$/gm)].map(([, reason]) => reason);
  }

  async stop(): Promise<Writes> {
    const { stdout, stderr } = await this.#program.stop();
    const result = stdout.trimEnd().split('\n').at(-1);
    if (!result?.startsWith('{')) throw new Error(`the writer has no result:\n${stderr}`);
    console.log(result);
    return JSON.parse(result);
  }
}
