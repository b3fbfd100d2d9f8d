import { existsSync } from 'node:fs';
import { dirname, isAbsolute, join } from 'node:path';
import { QuorateError } from '../../common/base/index.ts';
import type { Environment } from '../variables/cluster-variables.ts';

/** The files that mark the output directory of `next build`, whatever its name is. */
const MARKS = ['BUILD_ID', 'required-server-files.json'];

/**
 * Throws OPTIONS if data or backups would lie in a directory that the next build empties. A relative path leads there,
 * because the standalone server of Next.js makes `.next/standalone` its working directory.
 */
export function refuseDataInBuild(variables: Environment): void {
  for (const name of ['QUORATE_DIR', 'QUORATE_BACKUP_TO']) {
    const path = variables[name] ?? '';
    const build = isAbsolute(path) ? buildAround(path) : undefined;
    if (build === undefined) continue;
    throw new QuorateError(
      'OPTIONS',
      `${name} (${path}) is inside ${build}, so the next run of next build would delete it. Set ${name} to an absolute path outside that directory`,
    );
  }
}

function buildAround(path: string): string | undefined {
  if (MARKS.every((mark) => existsSync(join(path, mark)))) return path;
  return dirname(path) === path ? undefined : buildAround(dirname(path));
}
