/*
 * Stops a Node that is too old. The build makes every entry point load this file first, so it imports nothing, and
 * uses no syntax that such a Node lacks.
 */

/** As `engines` in package.json has it. */
const OLDEST_MAJOR = 26;

// Bun and Deno report the version of Node that they imitate, which says little about what they have. An edge runtime
// reports none, and gets its own error later.
const { node, bun, deno } = globalThis.process?.versions ?? {};
if (bun === undefined && deno === undefined && Number.parseInt(node, 10) < OLDEST_MAJOR) {
  throw new Error(`Quorate needs Node ${OLDEST_MAJOR} or newer, but this is Node ${node}.`);
}
