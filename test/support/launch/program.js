// Programs in the background, above all nodes that `quorate start` runs, for tests, benchmarks and scripts.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

/** Quorate's command line. */
export const PROGRAM = fileURLToPath(new URL('../../../bin/quorate.js', import.meta.url));
/** Default limit of every wait. It only ends a wait that hangs, so it suits a busy machine. */
const LIMIT_MS = 60_000;

/**
 * What a finished program left.
 * @typedef {object} Finished
 * @property {number | null} code Null when a signal has ended it.
 * @property {NodeJS.Signals} [signal]
 * @property {string} stdout
 * @property {string} stderr
 */

/**
 * @typedef {object} ProgramOptions
 * @property {string} [cwd]
 * @property {NodeJS.ProcessEnv} [env] Changes to the environment of this process. Undefined removes a variable.
 * @property {string} [input]
 * @property {(text: string, stream: 'stdout' | 'stderr') => void} [onOutput] Sees what the program prints as it comes.
 */

/** A program in the background. Ended by `killAll` at the latest. */
export class Program {
  /** @type {Set<Program>} */
  static #running = new Set();
  #child;
  /** @type {Promise<Finished>} */
  finished;
  stdout = '';
  stderr = '';
  /** Both outputs, in the order of their arrival. */
  output = '';

  /**
   * @param {readonly string[]} command
   * @param {ProgramOptions} [options]
   */
  constructor([program, ...args], { cwd, env, input, onOutput } = {}) {
    const child = spawn(program, args, {
      cwd,
      env: { ...process.env, NO_COLOR: '1', ...env },
      stdio: [input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'],
    });
    this.#child = child;
    for (const stream of /** @type {const} */ (['stdout', 'stderr'])) {
      child[stream]?.setEncoding('utf8').on('data', (text) => {
        this[stream] += text;
        this.output += text;
        onOutput?.(text, stream);
      });
    }
    // A program may exit before it has read its input.
    child.stdin?.on('error', () => undefined).end(input);
    Program.#running.add(this);
    this.finished = once(child, 'close').then(([code, signal]) => {
      Program.#running.delete(this);
      return { code, signal: signal ?? undefined, stdout: this.stdout, stderr: this.stderr };
    });
  }

  /**
   * Runs Quorate's command line.
   * @param {readonly string[]} args
   */
  static quorate(args, input = '') {
    return new Program([process.execPath, PROGRAM, ...args], { input });
  }

  get pid() {
    return this.#child.pid ?? 0;
  }

  get hasEnded() {
    return !Program.#running.has(this);
  }

  /** Waits for its end; kills it after `limitMs`. */
  async finish(limitMs = LIMIT_MS) {
    const late = setTimeout(() => this.signal('SIGKILL'), limitMs);
    const finished = await this.finished;
    clearTimeout(late);
    return finished;
  }

  /** @param {NodeJS.Signals} signal */
  signal(signal) {
    this.#child.kill(signal);
  }

  /** @param {NodeJS.Signals} [signal] */
  stop(signal = 'SIGTERM') {
    this.signal(signal);
    return this.finish();
  }

  /**
   * Waits until its output holds a text. Throws with all output if it ends before that, or after `limitMs`.
   * @param {string} text
   */
  says(text, limitMs = LIMIT_MS) {
    return this.#waitFor(text, ['stdout', 'stderr'], limitMs);
  }

  /** Like `says`, for the line that a node prints to standard output when it serves. */
  serves(limitMs = LIMIT_MS) {
    return this.#waitFor('serves', ['stdout'], limitMs);
  }

  /**
   * @param {string} text
   * @param {readonly ('stdout' | 'stderr')[]} streams
   * @param {number} limitMs
   */
  async #waitFor(text, streams, limitMs) {
    const deadline = performance.now() + limitMs;
    while (!streams.some((stream) => this[stream].includes(text))) {
      const { exitCode } = this.#child;
      if (exitCode !== null || this.hasEnded || performance.now() > deadline) {
        throw new Error(`waited for "${text}", ended with ${exitCode}:\n${this.output}`);
      }
      await sleep(20);
    }
  }

  /** Kills all programs that still run. */
  static async killAll() {
    await Promise.all([...Program.#running].map((program) => program.stop('SIGKILL')));
  }
}

/**
 * An `onOutput` that passes a program's standard error on to that of this process.
 * @param {string} text
 * @param {'stdout' | 'stderr'} stream
 */
export function showErrors(text, stream) {
  if (stream === 'stderr') process.stderr.write(text);
}

/**
 * Runs `quorate start` with these flags, and waits until the node serves. `command` replaces the command line of this
 * checkout, for example with that of an installed package.
 * @param {readonly string[]} flags
 * @param {ProgramOptions & { command?: readonly string[], limitMs?: number }} [options]
 */
export async function startNodeProcess(flags, options = {}) {
  const { command = [process.execPath, PROGRAM], limitMs, ...more } = options;
  const node = new Program([...command, 'start', ...flags], more);
  try {
    await node.serves(limitMs);
  } catch (error) {
    await node.stop('SIGKILL');
    throw error;
  }
  return node;
}
