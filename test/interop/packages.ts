import process from 'node:process';
import { type CommandResult, runCommand } from './processes.ts';

const NPM = ['npm', 'install', '--silent', '--no-audit', '--no-fund', '--prefer-offline'];
const { INSTALL_CA_CERTS, NODE_EXTRA_CA_CERTS = INSTALL_CA_CERTS } = process.env;

/** Options for a command that installs. `limitMs` is for a busy machine. */
export const INSTALLING = { limitMs: 180_000, env: { NODE_EXTRA_CA_CERTS } };

/** Installs packages into `directory`. `args` are their names and further options of npm. */
export function installPackages(
  directory: string,
  args: readonly string[],
): Promise<CommandResult> {
  return runCommand([...NPM, '--prefix', directory, ...args], INSTALLING);
}
