// Runs test suites of other projects against a cluster of Quorate: npm run conformance -- NAME … [--source DIR].
// Without a name it lists them.
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { Workspace } from '../../proof/conformance/tools/workspace.js';

const suites = fileURLToPath(new URL('../../proof/conformance', import.meta.url));
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { source: { type: 'string' }, keep: { type: 'boolean' } },
});

/**
 * Loads a suite, which exports `source` { repository, commit }, `run(workspace)` → results, and `exceptions` name →
 * reason.
 */
async function suiteNamed(name) {
  return import(pathToFileURL(join(suites, `${name}.js`)).href);
}

function names() {
  return readdirSync(suites)
    .filter((file) => file.endsWith('.js'))
    .map((file) => basename(file, '.js'));
}

/** Prints a run of a suite. Returns whether only known exceptions failed. */
function report(suite, { name, passed, failed, skipped }, exceptions) {
  console.log(`${suite}, ${name}: ${passed} passed, ${failed.length} failed, ${skipped} skipped`);
  let good = passed > 0;
  for (const test of failed) {
    const reason = exceptions[test];
    console.log(`  failed: ${test}${reason === undefined ? '' : ` (known: ${reason})`}`);
    good &&= reason !== undefined;
  }
  return good;
}

async function runSuite(name) {
  const { source, run, exceptions = {} } = await suiteNamed(name);
  const workspace = new Workspace(source, values.source);
  const stop = () => workspace.close(false).then(() => process.exit(130));
  process.once('SIGINT', stop).once('SIGTERM', stop);
  try {
    const results = await run(workspace);
    return results.map((result) => report(name, result, exceptions)).every(Boolean);
  } finally {
    process.off('SIGINT', stop).off('SIGTERM', stop);
    if (values.keep === true) console.log(`${name}: kept ${workspace.directory}`);
    await workspace.close(values.keep === true);
  }
}

const known = names();
const unknown = positionals.find((name) => !known.includes(name));
if (positionals.length === 0 || unknown !== undefined) {
  if (unknown !== undefined) console.error(`no suite "${unknown}"`);
  console.error(
    `usage: npm run conformance -- NAME … [--source DIR] [--keep]\n${known.join('\n')}`,
  );
  process.exitCode = 2;
} else if (values.source !== undefined && positionals.length > 1) {
  console.error('--source is the directory of one suite');
  process.exitCode = 2;
} else {
  for (const name of positionals) if (!(await runSuite(name))) process.exitCode = 1;
}
