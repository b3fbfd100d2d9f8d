import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { copyPackage } from '../../support/launch/copy-package.js';
import { freePort } from '../../support/processes/processes.ts';
import { directoryForTest } from '../../support/temporary-directory.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));

/** Makes a copy of the package, and chooses a data directory and an address for its node. */
export async function install(): Promise<{ installed: string; dir: string; address: string }> {
  const parent = directoryForTest('package');
  const installed = join(parent, 'quorate');
  copyPackage(installed, { folders: ['bin', 'dist/app', 'dist/dashboard/page'] });
  symlinkSync(join(ROOT, 'node_modules'), join(installed, 'node_modules'));
  return { installed, dir: join(parent, 'data'), address: `127.0.0.1:${await freePort()}` };
}
