// Installs packages of npm's registry into a directory, for the checks that need programs and libraries of others.
// Arguments: the directory, then the packages.
//
// Bun installs them, because npm takes up to eight times as much of the processor for the same files. Most of that
// goes into parsing the registry's metadata and into unpacking.
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { run } from './run-program.js';

const INSTALLER = 'bun@1.5.0';
const QUIET = ['--loglevel=error', '--no-audit', '--no-fund'];
/** Only these may run scripts, which put their programs in place. Those of Prisma would fetch from its own server. */
const TRUSTED = ['bun', 'deno'];

/** Returns the path of Bun. npm installs it once for each checkout. */
function installer() {
  const home = fileURLToPath(new URL(`../node_modules/.cache/${INSTALLER}`, import.meta.url));
  if (!existsSync(home)) {
    mkdirSync(dirname(home), { recursive: true });
    const partial = mkdtempSync(`${home}-`);
    try {
      run('npm', ['install', ...QUIET, '--prefix', partial, INSTALLER], partial);
      renameSync(partial, home);
    } catch (error) {
      // Another check may have installed it at the same time.
      if (!existsSync(home)) throw error;
    } finally {
      rmSync(partial, { recursive: true, force: true });
    }
  }
  return join(home, 'node_modules', '.bin', 'bun');
}

const [directory, ...packages] = process.argv.slice(2);
const file = join(directory, 'package.json');
const manifest = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {};
writeFileSync(file, JSON.stringify({ ...manifest, trustedDependencies: TRUSTED }));
const { NODE_EXTRA_CA_CERTS } = process.env;
// Bun reads only some of npm's configuration files.
const registry = run('npm', ['config', 'get', 'registry'], directory).trim();
run(
  installer(),
  ['add', '--linker=hoisted', '--no-progress', `--registry=${registry}`, ...packages],
  directory,
  {
    NODE_EXTRA_CA_CERTS,
    DO_NOT_TRACK: '1',
  },
);
