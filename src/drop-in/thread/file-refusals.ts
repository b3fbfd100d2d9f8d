/* The reasons why a file cannot be opened, each with its remedy. */

import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { TLS_FILES } from '../../app/index.ts';
import { type QuorateError, shellCommand, tlsPlaceholders } from '../../common/base/index.ts';
import { cannotOpen } from '../../common/platform/index.ts';
import { requireInstalled } from '../../host/index.ts';
import { naming } from '../file-selection.ts';
import type { ReplicatedFile } from '../protocol.ts';

export function sameDatabase(file: ReplicatedFile, other: string, name: string): QuorateError {
  const separating =
    file.namedBy === 'file name'
      ? "set QUORATE_FILES to the files that are replicated, such as '/**' for all, which names each by its path"
      : naming(file, 'NEW-NAME');
  return cannotOpen(
    `${file.path} and ${other} would both be the Quorate database "${name}". If they are different databases, ${separating}. If the file has only moved, ${naming(file, name)}`,
  );
}

export function otherDirectory(file: ReplicatedFile, other: string, name: string): QuorateError {
  return cannotOpen(
    `${file.path} and ${other} would both be the Quorate database "${name}", because their paths from the working directory are equal. If they are different databases, ${naming(file, 'NEW-NAME')}. If they belong to instances of one application, set QUORATE_ROOT to the working directory of each`,
  );
}

export function linkWithOtherName({ path, realPath }: ReplicatedFile): QuorateError {
  return cannotOpen(
    `${path} is a link to ${realPath}, but a file's name chooses its Quorate database: use the same name for both, open the target, or set QUORATE_FILES`,
  );
}

export function strayPlaceholder(file: ReplicatedFile, name: string): QuorateError {
  return cannotOpen(
    `${file.path} is a copied or renamed placeholder of the Quorate database "${name}", and has none of its data. To use that database, ${naming(file, name)}. Otherwise delete the file; the command quorate copy duplicates a database`,
  );
}

export function unclearDatabase(file: ReplicatedFile, name: string): QuorateError {
  return cannotOpen(
    `the cluster has a database "${name}", but no record of whether ${file.path} is its file. If it is, ${naming(file, name)}. Otherwise ${naming(file, file.name)}`,
  );
}

export function notImported(file: ReplicatedFile, name: string, hasObjects: boolean): QuorateError {
  // In development, a file that is only moved away would pass for a deleted one.
  const needsName = file.settings.development !== undefined && file.namedBy !== 'setting';
  const keeping = needsName ? `, and for the next start ${naming(file, name)}` : '';
  const choice = hasObjects
    ? `and so does the Quorate database "${name}". To keep the cluster's data, move the file away${keeping}. To REPLACE it by the file's data`
    : `but the Quorate database "${name}" is empty. To start without that data, move the file away. To keep the file local, leave it out of QUORATE_FILES. To import it`;
  const how =
    file.settings.token === undefined
      ? ''
      : " this with the cluster's certificate and key, since a token cannot import";
  return cannotOpen(
    `${file.path} contains data, ${choice}, run${how}:\n\n  ${importCommand(file, name)}\n`,
  );
}

function importCommand({ path, settings }: ReplicatedFile, name: string): string {
  const { variables, servers, node, development } = settings;
  const inPackage = (relative: string): string =>
    fileURLToPath(new URL(relative, requireInstalled('quorate-bridge.cjs')));
  const flags = Object.entries(TLS_FILES).flatMap(([option, variable]) =>
    variable in variables ? [`--${option}`, variables[variable]] : [],
  );
  if (settings.token !== undefined && settings.tls?.cert === undefined)
    flags.push(...tlsPlaceholders({}));
  const restore = [
    'restore',
    ...(development === undefined ? ['--servers', servers.join(',')] : []),
    ...flags,
    '--move',
    `--only=${name}`,
    path,
  ];
  const command = [inPackage('../../bin/quorate.js'), ...restore];
  if (node === undefined) return shellCommand`node ${command}`;
  const environment = Object.entries(variables).map(
    ([key, value]) => shellCommand`${key}=${value}`,
  );
  // An embedded node ends with the program that was refused, so the command has to run that node itself.
  if (development !== undefined) {
    const change = shellCommand`cd ${dirname(development.dir)} && NODE_ENV=development`;
    return [change, ...environment, shellCommand`node ${command}`].join(' ');
  }
  return `${environment.join(' ')} QUORATE_STANDBY=0 ${shellCommand`node --require ${inPackage('quorate-register.cjs')} ${command}`}`;
}
