// Runs programs for the checks that use the package as its users do.
import { execFileSync } from 'node:child_process';
import process from 'node:process';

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
