import { existsSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { QuorateError } from '../../common/base/index.ts';

/** What a shell would have expanded or removed. systemd, `docker --env-file` and JavaScript pass it on as it is. */
const UNEXPANDED = /^~$|^["']|\$\{/;

/**
 * Throws OPTIONS if using `path` would create a directory with a name such as `~`. The data would then be beside the
 * program, where a deploy deletes it, and not on the disk that was meant.
 */
export function refuseUnexpandedPath(path: string, setting: string): void {
  for (
    let each = resolve(path);
    each !== dirname(each) && !existsSync(each);
    each = dirname(each)
  ) {
    if (!UNEXPANDED.test(basename(each))) continue;
    throw new QuorateError(
      'OPTIONS',
      `${setting} would create the directory ${each}, because no shell has expanded ~ and \${…}, or removed the quotes. Give the full path without them`,
    );
  }
}
