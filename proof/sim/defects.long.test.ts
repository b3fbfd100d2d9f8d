import { expect, test } from 'vitest';
import { READS, WRITES } from './defects/calls.ts';
import type { Strike } from './defects/defect-run.ts';
import { encryptedDisk, loadSqlite, sha256, turn } from './platform.ts';
import { FIRST_SEED_LIKE_PRODUCTION } from './profile/production-plan.ts';
import { runSeed } from './run.ts';

const platform = { module: loadSqlite(), hash: sha256, turn, encryptedDisk };
const SEEDS_MAX = 12;

/** What must have happened, or the runs prove nothing. */
const WANTED = [
  ...['application', 'consensus', 'reader', 'sql'].flatMap((thread) => [
    `a read on ${thread}`,
    `a write on ${thread}`,
  ]),
  ...Object.keys(READS),
  ...Object.keys(WRITES),
  ...['write', 'write with an idempotency key', 'concurrent transaction', 'job'].map(
    (call) => `${call} stops a node`,
  ),
];

function shownBy({ call, threads, hasStoppedNode }: Strike): string[] {
  if (threads.length === 0) return [];
  const places = threads.map((thread) => `a ${call in READS ? 'read' : 'write'} on ${thread}`);
  return [call, ...places, ...(hasStoppedNode ? [`${call} stops a node`] : [])];
}

test('a defect in a read stops no node, any other at most one, and its outcome is true (M40)', async () => {
  const missing = new Set(WANTED);
  for (let i = 0; i < SEEDS_MAX && missing.size > 0; i++) {
    const seed = FIRST_SEED_LIKE_PRODUCTION + i;
    const report = await runSeed({ ...platform, seed, hours: 0.006, profileName: 'defects' });
    expect(report.acknowledged).toBeGreaterThan(5);
    for (const shown of report.strikes?.flatMap(shownBy) ?? []) missing.delete(shown);
  }
  expect([...missing]).toEqual([]);
});
