import { AsyncLocalStorage } from 'node:async_hooks';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { vi } from 'vitest';
import { main } from '../../../dist/cli/main.js';
import { type NodeOptions, type QuorateNode, startNode } from '../../../dist/index.js';
import { freeAddress } from '../launch/free-port.js';
import { type Finished, PROGRAM, Program, startNodeProcess } from '../launch/program.js';

export { type Finished, PROGRAM, Program };

const GATE = fileURLToPath(new URL('gate.mjs', import.meta.url));
const INTERRUPT = new URL('interrupt-at-first-file.mjs', import.meta.url).href;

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

/** Runs Quorate's command line to its end. */
export function quorate(args: readonly string[], input = ''): Promise<Finished> {
  return Program.quorate(args, input).finish();
}

/** Runs the command line to its end, with a Ctrl-C or another signal at the moment when it begins to write into a directory. */
export function quorateInterrupted(
  args: readonly string[],
  directory: string,
  signal: NodeJS.Signals = 'SIGINT',
): Promise<Finished> {
  const command = [process.execPath, '--import', INTERRUPT, PROGRAM, ...args];
  return new Program(command, { env: { WATCHED: directory, SIGNAL: signal } }).finish();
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
  const address = given ?? (await freeAddress());
  const program = await startNodeProcess(['--dir', directory, '--address', address, ...extra]);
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
    address: options.address ?? (await freeAddress()),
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
