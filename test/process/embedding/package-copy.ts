import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePort } from '../../support/processes/processes.ts';
import { directoryForTest } from '../../support/temporary-directory.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));

/** Makes a copy of the package, and chooses a data directory and an address for its node. */
export async function install(): Promise<{ installed: string; dir: string; address: string }> {
  const parent = directoryForTest('package');
  const installed = join(parent, 'quorate');
  mkdirSync(installed);
  for (const name of ['bin', 'dist/app', 'dist/dashboard/page', 'package.json']) {
    cpSync(join(ROOT, name), join(installed, name), { recursive: true });
  }
  symlinkSync(join(ROOT, 'node_modules'), join(installed, 'node_modules'));
  return { installed, dir: join(parent, 'data'), address: `127.0.0.1:${await freePort()}` };
}
