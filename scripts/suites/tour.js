// A tour of the built package, for any operating system that has Node: `node scripts/suites/tour.js [--short] [SCENARIO...]`.
// It uses only what users have, the library and the command line, and needs no other package. Exits with 0 if all
// scenarios pass. It also runs in Bun, and with `deno run --allow-all`.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { Program } from '../../test/support/launch/program.js';
import * as cluster from './tour/cluster.js';
import * as commands from './tour/commands.js';
import * as development from './tour/development.js';
import { RUNTIME, Site } from './tour/site.js';
import * as storage from './tour/storage.js';

const SHORT = {
  restart: storage.restart,
  'held-files': storage.heldFiles,
  commands: commands.everyday,
  development: development.twoProjects,
  failover: cluster.failover,
};
const ALL = {
  ...SHORT,
  'long-query': storage.longQuery,
  snapshots: storage.snapshots,
  encryption: storage.encryption,
  'held-checkpoint': storage.heldCheckpoint,
  'little-memory': storage.littleMemory,
  'directory-in-use': commands.directoryInUse,
  'scheduled-backups': commands.scheduledBackups,
};

const { values, positionals } = parseArgs({
  options: { short: { type: 'boolean' } },
  allowPositionals: true,
});
const names = positionals.length > 0 ? positionals : Object.keys(values.short ? SHORT : ALL);
const unknown = names.find((name) => !Object.hasOwn(ALL, name));
if (unknown !== undefined) {
  console.error(
    `the tour has no scenario "${unknown}"; choose from ${Object.keys(ALL).join(', ')}`,
  );
  process.exit(2);
}

/**
 * Runs one scenario in a folder of its own, and returns what it has to report. Removing the folder shows on Windows that
 * no file was left open. After a failure the folder stays.
 */
async function runScenario(scenario) {
  // Home folders often have spaces and letters outside ASCII.
  const site = new Site(mkdtempSync(join(tmpdir(), 'quorate tour ü ')));
  const result = await scenario(site).finally(() => Program.killAll());
  rmSync(site.folder, { recursive: true, maxRetries: 10 });
  return result;
}

let failed = 0;
for (const name of names) {
  const began = performance.now();
  try {
    const result = (await runScenario(ALL[name])) ?? 'ok';
    console.log(`${name}: ${result} (${Math.round((performance.now() - began) / 1000)} s)`);
  } catch (error) {
    failed++;
    console.log(`${name}: FAILED`, error);
  }
}
const system = `${process.platform} ${process.arch}, ${RUNTIME} ${process.versions[RUNTIME.toLowerCase()]}`;
console.log(`tour on ${system}: ${failed === 0 ? 'ok' : `${failed} scenarios FAILED`}`);
process.exit(failed === 0 ? 0 : 1);
