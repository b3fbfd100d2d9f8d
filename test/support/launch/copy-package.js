import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const CHECKOUT = fileURLToPath(new URL('../../..', import.meta.url));

/**
 * Copies `package.json` and some folders of the built package into `target`, such as a project's `node_modules/quorate`.
 * Unlike a link, a copy finds the project's versions of the ORMs, not those of the checkout.
 * @param {string} target
 * @param {{ folders?: readonly string[], checkout?: string }} [options] By default, the bundles of this checkout.
 */
export function copyPackage(target, { folders = ['dist/app'], checkout = CHECKOUT } = {}) {
  for (const part of [...folders, 'package.json']) {
    cpSync(join(checkout, part), join(target, part), { recursive: true });
  }
}
