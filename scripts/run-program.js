// Runs programs for the checks that use the package as its users do.
import { execFileSync } from 'node:child_process';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

const INSTALL_TOOLS = fileURLToPath(new URL('install-tools.js', import.meta.url));

// Node reads the certificates that this variable names at each start, which takes longer than the rest of a short
// program. Only installations need them.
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

/** Adds packages of others to a directory. */
export function installTools(directory, packages) {
  run(process.execPath, [INSTALL_TOOLS, directory, ...packages], directory, {
    NODE_EXTRA_CA_CERTS,
  });
}
