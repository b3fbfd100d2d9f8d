import type { Terms } from '../../common/base/index.ts';

/** Returns the error message for `--start bootstrap`, which names the upgrade step. */
export function removedBootstrap(terms: Terms): string {
  return (
    `${terms.setting('--start', 'bootstrap')} has been removed, because a node that had lost its disk could create a second cluster with it. ` +
    `Replace it, and ${terms.setting('--join')}, with ${terms.setting('--peers')} and the addresses of all nodes. ` +
    `A first node that needs ${terms.setting('--id')} takes ${terms.setting('--start', 'auto')} instead, without ${terms.setting('--join')}`
  );
}
