import { AsyncLocalStorage } from 'node:async_hooks';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { vi } from 'vitest';
import { main } from '../../../dist/cli/main.js';
import { type NodeOptions, type QuorateNode, startNode } from '../../../dist/index.js';
import { freePort } from './processes.ts';

/** Quorate's command line. */
export const PROGRAM = fileURLToPath(new URL('../../../bin/quorate.js', import.meta.url));
const GATE = fileURLToPath(new URL('gate.mjs', import.meta.url));
const INTERRUPT = new URL('interrupt-at-first-file.mjs', import.meta.url).href;

/** What a finished program left. */
export interface Finished {
  /** Null when a signal has ended it. */
  readonly code: number | null;
  readonly signal?: NodeJS.Signals;
  readonly stdout: string;
  readonly stderr: string;
}

type Print = (text: string) => void;

/** Set within a command that runs in this process. A test's own nodes log to the same console, above all on a busy host. */
const inCommand = new AsyncLocalStorage<true>();

/**
 * Runs the command line in this process and returns its exit code. `notice` gets the direct writes to standard error,
 * such as "waiting for an answer".
 */
async function runInProcess(
  args: readonly string[],
  print: { readonly stdout: Print; readonly stderr: Print; readonly notice: Print },
): Promise<number> {
  const writeTo = (target: Print) => (text: string | Uint8Array) => {
    target(String(text));
    return true;
  };
  const { error } = console;
  const spies = [
    vi.spyOn(console, 'log').mockImplementation((text) => print.stdout(`${text}\n`)),
    vi
      .spyOn(console, 'error')
      .mockImplementation((text) =>
        inCommand.getStore() ? print.stderr(`${text}\n`) : error(text),
      ),
    vi.spyOn(process.stdout, 'write').mockImplementation(writeTo(print.stdout)),
    vi.spyOn(process.stderr, 'write').mockImplementation(writeTo(print.notice)),
  ];
  const listeners = process.stdout.listeners('error');
  let late: NodeJS.Timeout | undefined;
  const hung = new Promise<never>((_resolve, reject) => {
    late = setTimeout(() => reject(new Error(`quorate ${args.join(' ')} does not end`)), 60_000);
  });
  try {
    return await Promise.race([inCommand.run(true, () => main([...args])), hung]);
  } finally {
    clearTimeout(late);
    for (const spy of spies) spy.mockRestore();
    // `untilStopped` leaves its listener, because a real process ends after one command.
    for (const listener of process.stdout.listeners('error')) {
      if (!listeners.includes(listener)) process.stdout.off('error', listener as () => void);
    }
  }
}

/**
 * Like `quorateInProcess`, but merges both outputs into `said`. Notices are left out, because they depend on timing.
 */
export async function answerOf(args: readonly string[]): Promise<{ code: number; said: string }> {
  let said = '';
  const say: Print = (text) => {
    said += text;
  };
  const code = await runInProcess(args, { stdout: say, stderr: say, notice: () => undefined });
  return { code, said: said.trimEnd() };
}

/** A program in the background whose two outputs are kept apart. Ended by `killAll` at the latest. */
export class Program {
  static readonly #running = new Set<Program>();
  readonly #child: ChildProcess;
  readonly #finished: Promise<Finished>;
  stdout = '';
  stderr = '';

  constructor(
    command: readonly string[],
    options: {
      readonly cwd?: string;
      readonly env?: NodeJS.ProcessEnv;
      readonly input?: string;
    } = {},
  ) {
    const [program = '', ...args] = command;
    const child = spawn(program, args, {
      cwd: options.cwd,
      env: { ...process.env, NO_COLOR: '1', ...options.env },
    });
    this.#child = child;
    child.stdout.on('data', (chunk) => {
      this.stdout += chunk;
    });
    child.stderr.on('data', (chunk) => {
      this.stderr += chunk;
    });
    child.stdin.on('error', () => undefined);
    child.stdin.end(options.input ?? '');
    Program.#running.add(this);
    this.#finished = once(child, 'close').then(([code, signal]) => {
      Program.#running.delete(this);
      return { code, signal: signal ?? undefined, stdout: this.stdout, stderr: this.stderr };
    });
  }

  /** Quorate's command line. */
  static quorate(args: readonly string[], input = ''): Program {
    return new Program([process.execPath, PROGRAM, ...args], { input });
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  get hasEnded(): boolean {
    return !Program.#running.has(this);
  }

  /** Waits for its end; kills it after `limitMs`. */
  async finish(limitMs = 60_000): Promise<Finished> {
    const late = setTimeout(() => this.#child.kill('SIGKILL'), limitMs);
    const finished = await this.#finished;
    clearTimeout(late);
    return finished;
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<Finished> {
    this.signal(signal);
    return this.finish();
  }

  /** Waits until its output holds a text; throws with all output when it ends before that. */
  async says(text: string, limitMs = 60_000): Promise<void> {
    const deadline = performance.now() + limitMs;
    while (!this.stdout.includes(text) && !this.stderr.includes(text)) {
      if (this.#child.exitCode !== null || performance.now() > deadline) {
        const end = `ended with ${this.#child.exitCode}`;
        throw new Error(`waited for "${text}", ${end}:\n${this.stdout}\n${this.stderr}`);
      }
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }

  /** For `afterAll`: nothing that a test started outlives it. */
  static async killAll(): Promise<void> {
    await Promise.all([...Program.#running].map((program) => program.stop('SIGKILL')));
  }
}

/** Runs Quorate's command line to its end. */
export function quorate(args: readonly string[], input = ''): Promise<Finished> {
  return Program.quorate(args, input).finish();
}

/** Runs the command line to its end, with a Ctrl-C at the moment when it begins to write into a directory. */
export function quorateInterrupted(args: readonly string[], directory: string): Promise<Finished> {
  const command = [process.execPath, '--import', INTERRUPT, PROGRAM, ...args];
  return new Program(command, { env: { WATCHED: directory } }).finish();
}

/** Runs the command line several times, beginning at the same moment. */
export async function quorateTogether(all: readonly (readonly string[])[]): Promise<void> {
  const programs = all.map((args) => new Program([process.execPath, GATE, ...args]));
  await Promise.all(programs.map((program) => program.says('loaded')));
  for (const program of programs) program.signal('SIGUSR2');
}

/** Starts a node on a directory and a free port (or a given address) and waits until it serves. */
export async function startProgram(
  directory: string,
  extra: readonly string[] = [],
  given?: string,
): Promise<{ readonly program: Program; readonly address: string }> {
  const address = given ?? `127.0.0.1:${await freePort()}`;
  const program = Program.quorate(['start', '--dir', directory, '--address', address, ...extra]);
  await program.says('serves');
  return { program, address };
}

/**
 * Like `quorate`, but in this process, which costs much less. Not for commands that read standard input or get a
 * signal, and only for one command at a time.
 */
export async function quorateInProcess(args: readonly string[]): Promise<Finished> {
  const printed = { stdout: '', stderr: '' };
  const stdout: Print = (text) => {
    printed.stdout += text;
  };
  const stderr: Print = (text) => {
    printed.stderr += text;
  };
  const code = await runInProcess(args, { stdout, stderr, notice: stderr });
  return { code, ...printed };
}

const nodesInProcess = new Set<QuorateNode>();

/**
 * Like `startProgram`, but in this process and without threads, which costs much less. For a node that a test only
 * talks to, or whose directory it needs. Closed by `stopAll` at the latest.
 */
export async function startInProcess(
  dir: string,
  options: Partial<NodeOptions> = {},
): Promise<QuorateNode> {
  const node = await startNode({
    dir,
    threads: false,
    // Without threads a statement may take half of this time, and the host may be busy.
    electionTimeoutMs: 2_000,
    log: () => undefined,
    ...options,
    address: options.address ?? `127.0.0.1:${await freePort()}`,
  });
  nodesInProcess.add(node);
  await node.ready();
  return node;
}

/** Kills all programs, and closes all nodes of `startInProcess` without a handover. */
export async function stopAll(): Promise<void> {
  const closing = [...nodesInProcess].map((node) => node.close({ handover: false }));
  nodesInProcess.clear();
  await Promise.all([Program.killAll(), ...closing]);
}
