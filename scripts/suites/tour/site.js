// What the scenarios of the tour share: a folder, nodes in this process, and the command line.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { startNode } from '../../../dist/app/quorate.js';
import { PROGRAM, Program, startNodeProcess } from '../../../test/support/launch/program.js';

const NODE = process.env.TOUR_NODE ?? process.execPath;
const DENO_ARGUMENTS = 'deno' in process.versions ? ['run', '--allow-all'] : [];
/** Which of Bun, Deno and Node runs the tour. The first two also report a version of Node. */
export const RUNTIME = ['Bun', 'Deno', 'Node'].find(
  (name) => name.toLowerCase() in process.versions,
);
const COMMAND = [NODE, ...DENO_ARGUMENTS, PROGRAM];
/** Limit of every wait. It only ends a scenario that hangs, so it suits an emulator on a busy machine. */
export const LIMIT_MS = 180_000;

export async function waitFor(what, condition) {
  const deadline = performance.now() + LIMIT_MS;
  while (!(await condition())) {
    assert.ok(performance.now() < deadline, `timed out waiting for ${what}`);
    await sleep(50);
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

/** The folder of one scenario, and what it runs there. */
export class Site {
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

  async #finish(args) {
    const program = new Program([...COMMAND, ...args], { cwd: this.folder });
    const { code } = await program.finish(LIMIT_MS);
    return { code, output: program.output };
  }

  /** Runs a command that must succeed, and returns its output. */
  async run(...args) {
    const { code, output } = await this.#finish(args);
    assert.equal(code, 0, `quorate ${args.join(' ')}\n${output}`);
    return output;
  }

  /** Runs a command that must fail, and returns its output. */
  async fail(...args) {
    const { code, output } = await this.#finish(args);
    assert.ok(code > 0, `quorate ${args.join(' ')} ended with ${code}\n${output}`);
    return output;
  }

  /** Starts a script of an application in one of the scenario's folders. */
  application(name, args, env) {
    return new Program([NODE, ...DENO_ARGUMENTS, ...args], { cwd: this.path(name), env });
  }

  /** Starts a node in a process of its own, and waits until it serves. */
  start(name, address, ...flags) {
    const options = { command: COMMAND, cwd: this.folder, limitMs: LIMIT_MS };
    return startNodeProcess(['--dir', name, '--address', address, ...flags], options);
  }
}
