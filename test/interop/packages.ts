import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { type CommandResult, runCommand } from './processes.ts';

const INSTALL_TOOLS = fileURLToPath(new URL('../../scripts/install-tools.js', import.meta.url));
const { INSTALL_CA_CERTS, NODE_EXTRA_CA_CERTS = INSTALL_CA_CERTS } = process.env;

/** Options for a command that installs. `limitMs` is for a busy computer. */
export const INSTALLING = { limitMs: 180_000, env: { NODE_EXTRA_CA_CERTS } };

/** Installs packages of npm's registry into `directory`. */
export function installPackages(
  directory: string,
  packages: readonly string[],
): Promise<CommandResult> {
  return runCommand([process.execPath, INSTALL_TOOLS, directory, ...packages], INSTALLING);
}
