import process from 'node:process';
import { test } from 'vitest';
import { IS_BRIEF } from './seeds.ts';

/**
 * Declares a slow case in a file of short tests. `npm test` skips it. The long tier runs every file that imports this
 * one, but only these cases, unless the others differ there (vitest.config.ts). A search runs the whole file once.
 */
export const longTest = process.env.TEST_TIER === 'long-cases' ? test.only : test.skipIf(IS_BRIEF);
