import { existsSync, realpathSync } from 'node:fs';
import process from 'node:process';
import { packageName } from './driver-packages.ts';

/** Their scripts are in a folder at the top of the package, such as `bin`. Corepack runs pnpm and Yarn in its own process. */
const PACKAGE_MANAGERS: ReadonlySet<unknown> = new Set(['npm', 'pnpm', 'yarn', 'corepack']);
/** Yarn may also be a single file in the project. */
const YARN_RELEASE = /[/\\]\.yarn[/\\]releases[/\\][^/\\]+$/;
const COMMAND = /[/\\]bin[/\\]quorate\.js$/;
const REGISTER = /quorate[-/]register/;

/**
 * Whether this process is the command `quorate` or a package manager, and has only inherited `quorate/register` from
 * NODE_OPTIONS. The printed import command passes it as a flag, in order to run the embedded node.
 */
export function isTool(): boolean {
  const [, script = ''] = process.argv;
  if (!existsSync(script) || process.execArgv.some((flag) => REGISTER.test(flag))) return false;
  const path = realpathSync(script);
  const name = packageName(path, '../..');
  if (name === 'quorate') return COMMAND.test(path);
  return PACKAGE_MANAGERS.has(name) || YARN_RELEASE.test(path);
}
