import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { ProcessOptions } from '../load/worker-process.ts';
import { ServerProcess } from './server-process.ts';

const run = promisify(execFile);
const DEBIAN = '/usr/lib/postgresql';
const START_MS = 60_000;
/** PostgreSQL refuses to run as root. */
const IS_ROOT = process.getuid?.() === 0;
const USER = IS_ROOT ? ['--reuid=nobody', '--regid=nogroup', '--clear-groups'] : [];

/** Returns the programs of the newest PostgreSQL that Debian has installed. */
export function programDirectory(): string {
  const versions = existsSync(DEBIAN) ? readdirSync(DEBIAN) : [];
  const directory = versions
    .toSorted((a, b) => Number(b) - Number(a))
    .map((version) => join(DEBIAN, version, 'bin'))
    .find((bin) => existsSync(join(bin, 'postgres')));
  if (directory === undefined)
    throw new Error("not installed: it needs Debian's package postgresql");
  return directory;
}

/** Runs one of PostgreSQL's programs, such as `psql`, and returns its output. */
export async function runTool(
  name: string,
  args: readonly string[],
  env: Readonly<Record<string, string>>,
  input?: string,
): Promise<string> {
  const options = { cwd: '/', env: { PATH: process.env.PATH, ...env } };
  const running = run('setpriv', [...USER, join(programDirectory(), name), ...args], options);
  // A program that ends before it has read its input says why.
  running.child.stdin?.on('error', () => undefined).end(input);
  return (await running).stdout.trim();
}

/** Creates a directory with some files, which belongs to the user that the servers run as. */
export async function createDirectory(
  directory: string,
  files: Readonly<Record<string, string>> = {},
): Promise<void> {
  mkdirSync(directory, { mode: 0o700 });
  for (const [name, text] of Object.entries(files))
    writeFileSync(join(directory, name), text, { mode: 0o600 });
  if (!IS_ROOT) return;
  await run('chown', ['-R', 'nobody:nogroup', directory]);
  await run('setpriv', [...USER, 'test', '-w', directory]).catch(() => {
    throw new Error(
      `it runs as the user nobody, who cannot reach ${directory}; choose another --dir`,
    );
  });
}

/** The settings of a quiet server that listens only on loopback. */
export function localSettings(port: string): string[] {
  return [
    `port=${port}`,
    'listen_addresses=127.0.0.1',
    'unix_socket_directories=',
    'log_min_messages=panic',
  ];
}

/** Starts a server on a data directory. Each setting is `NAME=VALUE`. */
export function startServer(
  data: string,
  settings: readonly string[],
  options: ProcessOptions = {},
): ServerProcess {
  const args = ['-D', data, ...settings.flatMap((setting) => ['-c', setting])];
  // After SIGQUIT the server ends its own processes and frees its shared memory.
  return new ServerProcess('PostgreSQL', join(programDirectory(), 'postgres'), args, {
    ...options,
    signal: 'SIGQUIT',
    user: USER,
  });
}

/** Waits for a condition. Throws if one of the servers ends, or after a minute. */
export async function untilReady(
  servers: readonly ServerProcess[],
  isReady: () => Promise<boolean>,
): Promise<void> {
  const end = performance.now() + START_MS;
  while (!(await isReady().catch(() => false))) {
    if (servers.some(({ alive }) => !alive)) throw new Error('a server ended while it started');
    if (performance.now() > end) throw new Error(`not ready after ${START_MS / 1_000} s`);
    await sleep(100);
  }
}
