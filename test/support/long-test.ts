import { test } from 'vitest';
import { IS_BRIEF } from './seeds.ts';

/**
 * Declares a slow case in a file of short tests. `npm test` skips it, and the long tier runs every file that imports this
 * one (vitest.config.ts). A search runs such a file only in the short tier, and then whole.
 */
export const longTest = test.skipIf(IS_BRIEF);
