import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { placeholderOf } from '../../common/platform/index.ts';
import type { ReplicatedFile } from '../protocol.ts';
import { report } from '../standard-error.ts';
import type { FileRecord } from './file-records.ts';
import { otherDirectory } from './file-refusals.ts';

/**
 * Throws SQLITE_CANTOPEN for a new file whose database has a placeholder in another directory of this host, unless both
 * directories are instances or releases of one application.
 */
export function checkSecondFile(file: ReplicatedFile, { name, realPath: other }: FileRecord): void {
  if (other === file.realPath || placeholderOf(other)?.database !== name) return;
  if (file.rootIs === 'configured') return;
  const packageOf = (path: string): unknown =>
    packageName(path.slice(0, -file.relativePath.length));
  if (file.rootIs === 'working directory' || packageOf(other) !== packageOf(file.realPath))
    throw otherDirectory(file, other, name);
  report(
    'warn',
    `${file.path} and ${other} are both the database "${name}", because their directories seem to hold the same application. If they should be different databases, name each in QUORATE_FILES, as NAME=${file.relativePath}`,
  );
}

function packageName(directory: string): unknown {
  try {
    return JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')).name;
  } catch {
    return undefined;
  }
}
