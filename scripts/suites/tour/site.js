// What the scenarios of the tour share: a folder, free addresses, nodes in this process, and the command line.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { startNode } from '../../../dist/app/quorate.js';

const NODE = process.env.TOUR_NODE ?? process.execPath;
const DENO_ARGUMENTS = 'deno' in process.versions ? ['run', '--allow-all'] : [];
/** Which of Bun, Deno and Node runs the tour. The first two also report a version of Node. */
export const RUNTIME = ['Bun', 'Deno', 'Node'].find(
  (name) => name.toLowerCase() in process.versions,
);
const PROGRAM = fileURLToPath(new URL('../../../bin/quorate.js', import.meta.url));
/** Limit of every wait. It only ends a scenario that hangs, so it suits an emulator on a busy machine. */
export const LIMIT_MS = 180_000;

export async function waitFor(what, condition) {
  const deadline = performance.now() + LIMIT_MS;
  while (!(await condition())) {
    assert.ok(performance.now() < deadline, `timed out waiting for ${what}`);
    await sleep(50);
  }
}

/** Below the ports that systems give to outgoing connections, which could take one before its node listens. */
let port = 26_000 + randomInt(3_000);

export async function freeAddress() {
  for (;;) {
    const server = createServer().listen(++port, '127.0.0.1');
    try {
      await once(server, 'listening');
    } catch {
      continue;
    }
    await new Promise((resolve) => server.close(resolve));
    return `127.0.0.1:${port}`;
  }
}

export const NOTES = 'CREATE TABLE IF NOT EXISTS note (id INTEGER PRIMARY KEY, body)';

/** Adds rows in one transaction each. */
export async function addNotes(db, count, bytes = 100) {
  for (let i = 0; i < count; i++) {
    await db.execute('INSERT INTO note (body) VALUES (randomblob(?))', [bytes]);
  }
}

export async function expectNotes(db, count, options = {}) {
  const row = await db.first('SELECT count(*) AS notes FROM note', [], options);
  assert.equal(row.notes, count);
  const check = await db.first('PRAGMA integrity_check', [], options);
  assert.equal(check.integrity_check, 'ok');
}

/** A run of the command line. */
class Command {
  output = '';
  isRunning = true;
  #child;

  constructor(args, cwd) {
    const stdio = ['ignore', 'pipe', 'pipe'];
    this.#child = spawn(NODE, [...DENO_ARGUMENTS, PROGRAM, ...args], { cwd, stdio });
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream.setEncoding('utf8').on('data', (text) => {
        this.output += text;
      });
    }
    this.#child.on('close', () => {
      this.isRunning = false;
    });
  }

  async exitCode() {
    await waitFor('a command to end', () => !this.isRunning);
    return this.#child.exitCode;
  }

  async kill() {
    this.#child.kill('SIGKILL');
    await this.exitCode();
  }
}

/** The folder of one scenario, and the processes that it has started there. */
export class Site {
  #commands = [];

  constructor(folder) {
    this.folder = folder;
  }

  path(...names) {
    return join(this.folder, ...names);
  }

  /** Runs a node in this process while `use` works with its database `app`, which has the table `note`. */
  async withNode(name, options, use) {
    const warnings = [];
    const log = ({ level, message, fields }) => {
      if (level === 'warn') warnings.push(message);
      if (level === 'error') console.error(message, fields);
    };
    const node = await startNode({ dir: this.path(name), log, ...options });
    try {
      await node.ready({ timeoutMs: LIMIT_MS });
      const db = node.database('app', { timeoutMs: LIMIT_MS });
      await db.execute(NOTES);
      await use(db, warnings);
    } finally {
      await node.close();
    }
  }

  #spawn(args) {
    const command = new Command(args, this.folder);
    this.#commands.push(command);
    return command;
  }

  /** Runs a command that must succeed, and returns its output. */
  async run(...args) {
    const command = this.#spawn(args);
    assert.equal(await command.exitCode(), 0, `quorate ${args.join(' ')}\n${command.output}`);
    return command.output;
  }

  /** Runs a command that must fail, and returns its output. */
  async fail(...args) {
    const command = this.#spawn(args);
    assert.notEqual(await command.exitCode(), 0, `quorate ${args.join(' ')}\n${command.output}`);
    return command.output;
  }

  /** Starts a node in a process of its own, and waits until it serves. */
  async start(name, address, ...flags) {
    const command = this.#spawn(['start', '--dir', name, '--address', address, ...flags]);
    await waitFor(`node ${name}`, () => command.output.includes('serves') || !command.isRunning);
    assert.ok(command.isRunning, command.output);
    return command;
  }

  async endProcesses() {
    await Promise.all(this.#commands.map((command) => command.kill()));
  }
}
