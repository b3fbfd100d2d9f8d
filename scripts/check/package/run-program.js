// Runs programs for the checks that use the package as its users do.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { installPackages } from '../../../test/support/processes/packages.ts';

// Node reads the certificates that this variable names at each start, which takes longer than the rest of a short
// program. Only npm needs them.
const { NODE_EXTRA_CA_CERTS, ...withoutCertificates } = process.env;
export const environment = withoutCertificates;

/** Returns what the program has printed. Throws if it fails. */
export function run(program, args, cwd, more = {}) {
  const all = program === 'npm' ? process.env : environment;
  return execFileSync(program, args, {
    cwd,
    encoding: 'utf8',
    timeout: 600_000,
    env: { ...all, ...more },
  });
}

/** Runs `npm install` in a directory. `args` are packages and further options. */
export function install(directory, ...args) {
  run(
    'npm',
    ['install', '--silent', '--no-audit', '--no-fund', '--prefix', '.', ...args],
    directory,
  );
}

/** Like `install`, for exact versions, which the tests' cache keeps. */
export async function installPinned(directory, ...args) {
  const { code, output } = await installPackages(directory, args);
  if (code !== 0) throw new Error(output);
}

/** A program that runs in the background. */
export class Background {
  #child;
  output = '';
  #ended;

  constructor(program, args, cwd, more = {}) {
    this.#child = spawn(program, args, {
      cwd,
      env: { ...environment, ...more },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream.on('data', (chunk) => {
        this.output += chunk;
      });
    }
    this.#ended = once(this.#child, 'close');
  }

  async says(text) {
    const deadline = Date.now() + 120_000;
    while (!this.output.includes(text)) {
      if (Date.now() > deadline || this.#child.exitCode !== null || this.#child.killed)
        throw new Error(`waited for "${text}" in: ${this.output}`);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }

  async ends() {
    const [code] = await this.#ended;
    if (code !== 0) throw new Error(this.output);
  }

  async kill() {
    this.#child.kill('SIGKILL');
    await this.#ended;
  }
}
