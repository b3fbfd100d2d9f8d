import { readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { assert } from '../../../src/common/base/index.ts';
import { copyPackage } from '../launch/copy-package.js';

/** A statement with one of these comments meets that defect in the package of `copyWithDefects`. */
export const DEFECT = {
  /** An exception in a callback of SQLite, on any thread. */
  callback: '/* callback defect */',
  /** A trap inside SQLite, on any thread. */
  trap: '/* trap defect */',
  /** An exception in the SQL thread's page store, which has already taken the statement's commit. */
  commit: '/* commit defect */',
  /** An exception in the SQL thread's own code. */
  executor: '/* executor defect */',
  /** The same in the SQL of a migration, which loses its comments. Its dry run does not meet it. */
  script: "'script defect'",
} as const;

const FAULTS = `faults: {
  strikes(point, sql) {
    if (point === 'step' && sql.includes('${DEFECT.callback}')) throw new TypeError('a planted defect');
    if (point === 'commit' && sql.includes('${DEFECT.commit}')) throw new TypeError('a planted defect');
    if (point === 'allocation' && sql.includes('${DEFECT.trap}')) throw new WebAssembly.RuntimeError('a planted trap');
    return false;
  },
},`;

/** What is added after each of these texts of the bundles. */
const ADDITIONS = [
  [/clock: systemClock,\s*random: new SystemRandom\(\),(?=\s*temporaryFile)/g, FAULTS],
  [
    /ession\.noteStatement\(classification\);/g,
    `if (statement.sql.includes('${DEFECT.executor}')) throw new TypeError('a planted defect');`,
  ],
  [
    /function runAt\(position\) \{/g,
    `if (new Error().stack.includes('sql-thread.js') && JSON.stringify(statements[position]).includes("${DEFECT.script}"))
      throw new TypeError('a planted defect');`,
  ],
] as const;

/** Copies the built package into `target`, and plants the defects in it. */
export function copyWithDefects(target: string): void {
  copyPackage(target, { folders: ['bin', 'dist/app'] });
  symlinkSync(
    fileURLToPath(new URL('../../../node_modules', import.meta.url)),
    join(target, 'node_modules'),
  );
  const folder = join(target, 'dist/app');
  const bundles = readdirSync(folder).filter((name) => /\.c?js$/.test(name));
  for (const [place, addition] of ADDITIONS) {
    const fitting = bundles.filter((name) => readFileSync(join(folder, name), 'utf8').match(place));
    assert(fitting.length > 0, () => `no bundle has ${place}`);
    for (const path of fitting.map((name) => join(folder, name)))
      writeFileSync(
        path,
        readFileSync(path, 'utf8').replace(place, (found) => found + addition),
      );
  }
}
