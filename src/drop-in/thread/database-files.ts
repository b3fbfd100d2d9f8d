import { lstatSync, readlinkSync, realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type QuorateError, shellWord } from '../../common/base/index.ts';
import { cannotOpen, contentOf, leavePlaceholder } from '../../common/platform/index.ts';
import { requireInstalled } from '../../host/index.ts';
import type { ReplicatedFile } from '../protocol.ts';
import type { ClusterAccess } from './cluster-access.ts';
import { report } from './standard-error.ts';

const HAS_OBJECTS = "SELECT 1 FROM sqlite_schema WHERE tbl_name NOT GLOB '__quorate_*' LIMIT 1";

/** Decides which database a file stands for: the one with the file's name, whatever its directory. */
export class DatabaseFiles {
  /** The path by which this thread has opened each database. */
  readonly #paths = new Map<string, string>();

  /** Returns the name of the database. Throws SQLITE_CANTOPEN if using it would hide or mix data. */
  async admit(file: ReplicatedFile, cluster: ClusterAccess): Promise<string> {
    const name = databaseNameOf(file.path);
    const path = realPath(file.path);
    if (databaseNameOf(path) !== name) {
      throw cannotOpen(
        `${file.path} is a link to ${path}, but only a file's name chooses its Quorate database: use the same name for both, or open the target`,
      );
    }
    const known = this.#paths.get(name);
    if (known === path) return name;
    if (known !== undefined) {
      throw cannotOpen(
        `${path} and ${known} would both be the Quorate database "${name}", because only a file's name chooses its database: rename one of them`,
      );
    }
    const content = contentOf(path);
    if (content === 'data' || (content === 'missing' && file.mustExist)) {
      const { database, watch } = await cluster.database(name);
      const ask = () => database.first(HAS_OBJECTS, [], { consistency: 'linearizable' });
      if ((await watch.run(database, 0, ask)) === undefined) {
        throw content === 'missing' ? cannotOpen() : notImported(file, name);
      }
    }
    if (content === 'data') {
      report(
        'warn',
        `the data in ${file.path} is not used, because the Quorate database "${name}" takes its place. If you have imported the file, replace it by an empty one`,
      );
    }
    if (!file.mustExist) leavePlaceholder(path);
    this.#paths.set(name, path);
    return name;
  }
}

/** Returns a file's name, in which whatever a database's name cannot contain is replaced by `_` and its bytes in hex. */
function databaseNameOf(path: string): string {
  return basename(path).replace(
    /[^\w.-]|^\.|-(?=(?:wal|journal)$)/gu,
    (character) => `_${Buffer.from(character).toString('hex')}`,
  );
}

/** Follows links, also one to a file that does not exist yet. */
function realPath(path: string): string {
  try {
    const directory = realpathSync(dirname(path));
    const isLink = lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink();
    return isLink
      ? realPath(resolve(directory, readlinkSync(path)))
      : join(directory, basename(path));
  } catch {
    throw cannotOpen();
  }
}

function notImported(file: ReplicatedFile, name: string): QuorateError {
  return cannotOpen(
    `${file.path} contains data, but the Quorate database "${name}" is empty. To start without that data, move the file away. To import it, run:\n\n  ${importCommand(file, name)}\n`,
  );
}

function importCommand({ path, settings }: ReplicatedFile, name: string): string {
  const { variables, servers, node } = settings;
  const inPackage = (relative: string): string =>
    fileURLToPath(new URL(relative, requireInstalled('quorate-bridge.cjs')));
  const files = { '--cert': 'QUORATE_CERT', '--key': 'QUORATE_KEY', '--ca': 'QUORATE_CA' };
  const flags = Object.entries(files).flatMap(([flag, variable]) =>
    variable in variables ? [flag, variables[variable]] : [],
  );
  const restore = ['restore', '--servers', servers.join(','), ...flags, '--only', name, path];
  const command = [inPackage('../../bin/quorate.js'), ...restore].map(shellWord).join(' ');
  if (node === undefined) return `node ${command}`;
  // An embedded node ends with the program that was refused, so the command has to run that node itself.
  const environment = Object.entries(variables).map(([key, value]) => `${key}=${shellWord(value)}`);
  return `${environment.join(' ')} node --require ${shellWord(inPackage('quorate-register.cjs'))} ${command}`;
}
