import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isNewNameAllowed, type QuorateError, shellWord } from '../../common/base/index.ts';
import {
  cannotOpen,
  contentOf,
  leavePlaceholder,
  notABackupFile,
  realPath,
} from '../../common/platform/index.ts';
import { requireInstalled } from '../../host/index.ts';
import type { ReplicatedFile } from '../protocol.ts';
import { TLS_FILES } from '../settings.ts';
import type { ClusterAccess } from './cluster-access.ts';
import { report } from './standard-error.ts';

const HAS_OBJECTS = "SELECT 1 FROM sqlite_schema WHERE tbl_name NOT GLOB '__quorate_*' LIMIT 1";

/** Decides which database a file stands for: the one with the file's name, whatever its directory. */
export class DatabaseFiles {
  /** The path by which this thread has opened each database. */
  readonly #paths = new Map<string, string>();
  /** The databases whose files have data that is not used. The program may take such a file for a backup. */
  readonly #hidingData = new Set<string>();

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
    const needsData = content === 'data' || (content === 'missing' && file.mustExist);
    if (needsData && !(await hasObjects(cluster, name)))
      throw content === 'missing' ? cannotOpen() : notImported(file, name);
    if (content === 'data') {
      this.#hidingData.add(name);
      report(
        'warn',
        `the data in ${file.path} is not used, because the Quorate database "${name}" takes its place. If you have imported the file, replace it by an empty one`,
      );
    }
    if (!file.mustExist) leavePlaceholder(path);
    this.#paths.set(name, path);
    return name;
  }

  /**
   * Throws SQLITE_CANTOPEN if a backup of the database `source` to this file would pass for a restore, because the file
   * stands for a database even without its placeholder. In another directory, a backup may have the name of its source,
   * unless the source's file has data, which is not what would be copied.
   */
  async admitBackup(
    file: ReplicatedFile,
    source: string | undefined,
    cluster: ClusterAccess,
  ): Promise<void> {
    const path = realPath(file.path);
    const name = databaseNameOf(path);
    if (this.#paths.get(name) === path) throw notABackupFile(path);
    if (name === source && !this.#hidingData.has(name)) return;
    if (isNewNameAllowed(name) && (await hasObjects(cluster, name))) throw notABackupFile(path);
  }
}

async function hasObjects(cluster: ClusterAccess, name: string): Promise<boolean> {
  const { database, watch } = await cluster.database(name);
  const ask = () => database.first(HAS_OBJECTS, [], { consistency: 'linearizable' });
  return (await watch.run(database, 0, ask)) !== undefined;
}

/** Returns a file's name, in which whatever a database's name cannot contain is replaced by `_` and its bytes in hex. */
function databaseNameOf(path: string): string {
  return basename(path).replace(
    /[^\w.-]|^\.|-(?=(?:wal|journal)$)/gu,
    (character) => `_${Buffer.from(character).toString('hex')}`,
  );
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
  const flags = Object.entries(TLS_FILES).flatMap(([option, variable]) =>
    variable in variables ? [`--${option}`, variables[variable]] : [],
  );
  const restore = ['restore', '--servers', servers.join(','), ...flags, '--only', name, path];
  const command = [inPackage('../../bin/quorate.js'), ...restore].map(shellWord).join(' ');
  if (node === undefined) return `node ${command}`;
  // An embedded node ends with the program that was refused, so the command has to run that node itself.
  const environment = Object.entries(variables).map(([key, value]) => `${key}=${shellWord(value)}`);
  return `${environment.join(' ')} node --require ${shellWord(inPackage('quorate-register.cjs'))} ${command}`;
}
