import { type ChildProcess, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createWriteStream, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { ignore, QuorateError } from '../../common/base/index.ts';

const START_LIMIT_MS = 30_000;
/** Low snapshot thresholds, so that the wiped node gets a snapshot and not the whole log when it rejoins. */
const SNAPSHOT_OPTIONS = ['--snapshot-threshold', '256', '--snapshot-trailing', '64'];

/** A node of the demo: its process and its directory. */
export class DemoNode {
  readonly name: string;
  readonly directory: string;
  readonly address: string;
  /**
   * True once the demo has ended, so that this node refuses to start. After Ctrl-C the demo's steps continue for a
   * moment, and a process that they started would never be stopped.
   */
  retired = false;
  #process: ChildProcess | undefined;

  constructor(root: string, name: string, port: number) {
    this.name = name;
    this.directory = join(root, name);
    this.address = `127.0.0.1:${port}`;
  }

  get pid(): number | undefined {
    return this.#process?.pid;
  }

  /** Starts the node's process and waits for the line on its standard output that says that the node is ready. */
  async start(others: readonly string[]): Promise<void> {
    if (this.retired) throw new QuorateError('DEMO_NODE', 'the demo has ended');
    // Start the node with the same `quorate` executable that is running this demo.
    const program = process.argv[1] ?? 'quorate';
    const place = ['--dir', this.directory, '--address', this.address];
    const args = [program, 'start', ...place, ...SNAPSHOT_OPTIONS];
    if (others.length > 0) args.push('--join', others.join(','));
    // The shell may have the variables of a service, which `quorate start` refuses to ignore.
    const env = Object.fromEntries(
      Object.entries(process.env).filter(([name]) => !name.startsWith('QUORATE_')),
    );
    const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'pipe', 'pipe'] });
    this.#process = child;
    const log = `${this.directory}.log`;
    child.stderr.pipe(createWriteStream(log, { flags: 'a' }));
    const line = await Promise.race([
      once(child.stdout, 'data').then(([chunk]) => String(chunk)),
      once(child, 'exit').then(([code]) => `exit ${code}`),
      delay(START_LIMIT_MS).then(() => 'no answer'),
    ]);
    if (line.includes('serves')) return;
    throw new QuorateError('DEMO_NODE', `${this.name} did not start (${line.trim()}); see ${log}`);
  }

  /** Sends the signal and waits for the process to exit. Sends SIGKILL if that takes over ten seconds. */
  async end(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const child = this.#process;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const gone = once(child, 'exit');
    child.kill(signal);
    const late = setTimeout(() => child.kill('SIGKILL'), 10_000);
    await gone;
    clearTimeout(late);
  }

  wipe(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** The demo's ports lie below the ephemeral range, so that no outgoing connection can occupy one by chance. */
const FIRST_PORT = 20_000;
const END_OF_PORTS = 30_000;

export async function freePorts(count: number): Promise<number[]> {
  const ports = new Set<number>();
  while (ports.size < count) {
    const port = randomInt(FIRST_PORT, END_OF_PORTS);
    if (await isFree(port)) ports.add(port);
  }
  return [...ports];
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer().listen(port, '127.0.0.1');
  // Windows reserves some ports and refuses them with EACCES.
  await once(server, 'listening').catch(ignore('EADDRINUSE', 'EACCES'));
  if (!server.listening) return false;
  await once(server.close(), 'close');
  return true;
}

/** Sleeps without keeping the process alive, so that a sleeping demo step does not delay the exit after Ctrl-C. */
export function delay(ms: number): Promise<void> {
  return sleep(ms, undefined, { ref: false });
}
