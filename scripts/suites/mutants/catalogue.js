// The deliberate bugs that the simulator must find.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { backups } from './backups.js';
import { bootstrap } from './bootstrap.js';
import { concurrent } from './concurrent.js';
import { coordination } from './coordination.js';
import { defects } from './defects.js';
import { log } from './log.js';
import { logFormat } from './log-format.js';
import { memory } from './memory.js';
import { node } from './node.js';
import { pages } from './pages.js';
import { pipelines } from './pipelines.js';
import { raft } from './raft.js';
import { reads } from './reads.js';
import { regressions } from './regressions.js';
import { relays } from './relays.js';
import { replicas } from './replicas.js';
import { schema } from './schema.js';
import { signals } from './signals.js';
import { space } from './space.js';
import { swarm } from './swarm.js';
import { transactions } from './transactions.js';

/**
 * @typedef {object} Mutant
 * @property {string} name
 * @property {string} rule what it breaks, as in src/core/DESIGN.md
 * @property {[file: string, find: string, replacement: string][]} patches files relative to src/
 * @property {readonly string[]} [profiles] the profiles of the simulator that its seeds take in turn; default: PROFILES
 * @property {[file: string, test: string]} [directed] file below src/ or the root, and a directed test in it that must fail, for what no random seed reaches
 * @property {[file: string, test: string]} [fallback] a directed test that must fail when no seed does, for what is rare
 * @property {[file: string, test: string][]} [also] tests of other suites that must each fail as well
 */

/** Default profiles of a mutant. */
export const PROFILES = ['mixed', 'network', 'disk', 'threads'];

/** @type {readonly Mutant[]} */
export const MUTANTS = [
  ...raft,
  ...log,
  ...logFormat,
  ...node,
  ...reads,
  ...replicas,
  ...relays,
  ...bootstrap,
  ...memory,
  ...pages,
  ...transactions,
  ...pipelines,
  ...concurrent,
  ...swarm,
  ...schema,
  ...coordination,
  ...backups,
  ...signals,
  ...space,
  ...defects,
  ...regressions,
];

/** @typedef {{ file: string, start: number, end: number, replacement: string }} Edit */

/**
 * Returns where the patches of a mutant apply. Throws unless every patch finds its text exactly once.
 * @param {Mutant} mutant
 * @param {string} source the folder src
 * @returns {Edit[]}
 */
export function editsOf(mutant, source) {
  return mutant.patches.map(([file, find, replacement]) => {
    const text = readFileSync(join(source, file), 'utf8');
    const count = text.split(find).length - 1;
    if (count !== 1) throw new Error(`${mutant.name}: its text occurs ${count} times in ${file}`);
    const start = text.indexOf(find);
    return { file, start, end: start + find.length, replacement };
  });
}

/**
 * Returns the new text of each file that these mutants change. Their patches must not overlap.
 * @param {readonly Mutant[]} mutants
 * @param {string} source the folder src
 * @returns {Map<string, string>}
 */
export function mutated(mutants, source) {
  const texts = new Map();
  const edits = mutants.flatMap((mutant) => editsOf(mutant, source));
  // From the end of a file, so that an edit does not move the others.
  for (const { file, start, end, replacement } of edits.sort((a, b) => b.start - a.start)) {
    const text = texts.get(file) ?? readFileSync(join(source, file), 'utf8');
    texts.set(file, text.slice(0, start) + replacement + text.slice(end));
  }
  return texts;
}
