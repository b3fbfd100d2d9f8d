import { spawn } from 'node:child_process';
import process from 'node:process';
import { PROGRAM, Program } from '../launch/program.js';

export { freeAddress, freePort } from '../launch/free-port.js';

/** A node under test: Quorate's command line or the C program. Ended by pid at the end of the test. */
export class NodeProcess {
  readonly id: number;
  readonly address: string;
  readonly directory: string;
  readonly #command: readonly string[];
  #program: Program | undefined;
  output = '';

  private constructor(id: number, address: string, directory: string, command: readonly string[]) {
    this.id = id;
    this.address = address;
    this.directory = directory;
    this.#command = command;
  }

  static quorate(
    id: number,
    port: number,
    directory: string,
    extra: readonly string[] = [],
  ): NodeProcess {
    const address = `127.0.0.1:${port}`;
    return new NodeProcess(id, address, directory, [
      process.execPath,
      PROGRAM,
      'start',
      '--dir',
      directory,
      '--address',
      address,
      '--id',
      String(id),
      ...extra,
    ]);
  }

  /** Quorate's command line, or that of another release, on a directory that knows its id or finds one. */
  static inPlace(
    port: number,
    directory: string,
    extra: readonly string[] = [],
    program = PROGRAM,
  ): NodeProcess {
    const address = `127.0.0.1:${port}`;
    const place = ['--dir', directory, '--address', address];
    return new NodeProcess(0, address, directory, [
      process.execPath,
      program,
      'start',
      ...place,
      ...extra,
    ]);
  }

  /** A C node; `latencyMs` 40 means an election timeout of 600 ms and a heartbeat of 60 ms. */
  static c(
    program: string,
    id: number,
    port: number,
    directory: string,
    latencyMs = 40,
  ): NodeProcess {
    const address = `127.0.0.1:${port}`;
    return new NodeProcess(id, address, directory, [
      program,
      String(id),
      address,
      directory,
      String(latencyMs),
    ]);
  }

  /** Another program, which prints "serves" when it does. `command` without the last arguments: directory, address, `extra`. */
  static other(
    command: readonly string[],
    port: number,
    directory: string,
    extra: readonly string[],
  ): NodeProcess {
    const address = `127.0.0.1:${port}`;
    return new NodeProcess(0, address, directory, [...command, directory, address, ...extra]);
  }

  async start(): Promise<void> {
    const onOutput = (text: string): void => {
      this.output += text;
    };
    this.#program = new Program(this.#command, { onOutput });
    // The test's own timeout ends this wait.
    await this.#program.serves(Number.POSITIVE_INFINITY);
  }

  /** The node's connections stay open, and nothing answers, as when its host has failed. */
  freeze(): void {
    this.#program?.signal('SIGSTOP');
  }

  /** Stops the node for a moment, as a CPU quota does. */
  async freezeFor(ms: number): Promise<void> {
    this.freeze();
    await new Promise((resolve) => setTimeout(resolve, ms));
    this.thaw();
  }

  thaw(): void {
    this.#program?.signal('SIGCONT');
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    const program = this.#program;
    if (program === undefined || program.hasEnded) return null;
    program.signal(signal);
    return (await program.finish(10_000)).code;
  }
}

export interface CommandResult {
  readonly code: number | null;
  readonly output: string;
}

/** Runs a program to its end, at most `limitMs`. `onOutput` sees what it prints as it comes. */
export async function runCommand(
  command: readonly string[],
  options: {
    env?: NodeJS.ProcessEnv;
    input?: string;
    limitMs?: number;
    onOutput?: (text: string) => void;
  } = {},
): Promise<CommandResult> {
  const [program = '', ...args] = command;
  const child = spawn(program, args, { env: { ...process.env, ...options.env } });
  let output = '';
  const collect = (chunk: unknown): void => {
    output += String(chunk);
    options.onOutput?.(output);
  };
  child.stdout.on('data', collect);
  child.stderr.on('data', collect);
  // A command may exit before it has read its input.
  child.stdin.on('error', () => undefined).end(options.input ?? '');
  const late = setTimeout(() => child.kill('SIGKILL'), options.limitMs ?? 60_000);
  const code = await new Promise<number | null>((resolve) => {
    child.once('close', resolve);
    child.once('error', (error) => {
      output += String(error);
      resolve(null);
    });
  });
  clearTimeout(late);
  return { code, output };
}

/** Runs Quorate's command line to its end. */
export function quorate(args: readonly string[], input = ''): Promise<CommandResult> {
  return runCommand([process.execPath, PROGRAM, ...args], { input });
}

/** Tries until it holds; the last failure is thrown after `limitMs`, which is for a busy machine. */
export async function eventually<T>(
  what: string,
  attempt: () => Promise<T | undefined>,
  limitMs = 60_000,
): Promise<T> {
  const deadline = performance.now() + limitMs;
  let failure: unknown;
  for (;;) {
    try {
      const result = await attempt();
      if (result !== undefined) return result;
      failure = undefined;
    } catch (error) {
      failure = error;
    }
    if (performance.now() > deadline) {
      throw new Error(`waited ${limitMs} ms for ${what}`, { cause: failure });
    }
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}
