import { randomInt } from 'node:crypto';
import process from 'node:process';
import { messageOf, SeededRandom } from '../../src/common/base/index.ts';
import { describeSettings, type Settings } from '../../test/support/launch/settings.js';
import { canMount } from './cluster/small-disk.ts';
import { Stage } from './cluster/stage.ts';
import { CASES, runDirected } from './directed/run-directed.ts';
import { type ChaosOptions, HELP, parseOptions } from './options.ts';
import { RandomRun } from './random-run.ts';
import { reportLines } from './report.ts';
import { type Round, SignalRun } from './signals/signal-run.ts';

const FINDINGS_SHOWN = 40;

const startedMs = performance.now();

function say(text: string): void {
  console.log(`${((performance.now() - startedMs) / 1_000).toFixed(1).padStart(7)}  ${text}`);
}

async function random(options: ChaosOptions): Promise<boolean> {
  const { seed, nodes, cNodes, faults } = options;
  const withDisks = faults.has('disk') || faults.has('outgrow');
  if (withDisks && !canMount()) say('no disk is filled: that needs root and mount');
  const stage = Stage.make({
    ...options,
    roles: seed % 2 === 0 || options.pipelinedClients ? 'auto' : 'manual',
    diskMegabytes: withDisks ? options.diskMegabytes : undefined,
    // The drill reads the status of each member, which a C node does not have.
    hasBackups: cNodes === 0,
  });
  say(`seed ${seed}, ${nodes} nodes${cNodes > 0 ? ` (${cNodes} of C)` : ''}, in ${stage.root}`);
  let good = false;
  try {
    const report = await new RandomRun(stage.fleet, options, say).run();
    const anomalies = [...report.anomalies, ...stage.findings];
    for (const line of reportLines({ ...report, anomalies }, startedMs)) console.log(line);
    for (const text of stage.excused) console.log(`of a C node: ${text}`);
    good = anomalies.length === 0;
  } finally {
    await stage.close(options.keep || !good);
    if (!good) console.log(`data and logs are in ${stage.root}`);
  }
  return good;
}

async function directed(name: string, settings: Settings): Promise<boolean> {
  const chosen = CASES.filter((candidate) => name === '' || candidate.name === name);
  if (chosen.length === 0) {
    console.error(`chaos: no case "${name}"; there are ${CASES.map((one) => one.name).join(', ')}`);
    return false;
  }
  let good = true;
  for (const one of chosen) {
    say(`${one.name}: ${one.summary}`);
    const { findings, root } = await runDirected(one, settings, (text) => say(`  ${text}`));
    say(findings.length === 0 ? '  ok' : `  FAILED; data and logs are in ${root}`);
    for (const finding of findings.slice(0, FINDINGS_SHOWN)) console.log(`    ${finding}`);
    good &&= findings.length === 0;
  }
  return good;
}

async function signals(
  rounds: readonly Round[],
  { seed, settings, keep }: ChaosOptions,
): Promise<boolean> {
  const stage = Stage.make({
    nodes: 3,
    cNodes: 0,
    settings,
    roles: 'auto',
    diskMegabytes: undefined,
    hasStallingDisks: true,
  });
  const { fleet, findings, root } = stage;
  say(`seed ${seed}, ${rounds.length} rounds, in ${root}`);
  await new SignalRun(fleet, new SeededRandom(seed), say)
    .run(rounds)
    .catch((error: unknown) => fleet.report(messageOf(error)));
  const good = findings.length === 0;
  await stage.close(keep || !good);
  console.log(`anomalies: ${findings.length}`);
  for (const finding of findings.slice(0, FINDINGS_SHOWN)) console.log(`  ${finding}`);
  if (!good) console.log(`data and logs are in ${root}`);
  return good;
}

function run(options: ChaosOptions): Promise<boolean> {
  if (options.signals !== undefined) return signals(options.signals, options);
  if (options.directed !== undefined) return directed(options.directed, options.settings);
  return random(options);
}

function interrupt(code: number): void {
  Stage.destroyAll();
  process.exit(code);
}

async function main(): Promise<number> {
  let options: ChaosOptions;
  try {
    options = parseOptions(process.argv.slice(2), randomInt(2 ** 32));
  } catch (error) {
    console.error(`chaos: ${error instanceof Error ? error.message : error}\n\n${HELP}`);
    return 2;
  }
  if (options.help) {
    console.log(HELP);
    return 0;
  }
  process.once('SIGINT', () => interrupt(130));
  process.once('SIGTERM', () => interrupt(143));
  // The faults decide on restarts, and no run has a replica.
  const { restart: _restart, replica: _replica, ...used } = options.settings;
  const settings = `settings of seed ${options.seed}: ${describeSettings(used)}`;
  say(settings);
  if (await run(options)) return 0;
  console.log(settings);
  return 1;
}

process.exitCode = await main();
