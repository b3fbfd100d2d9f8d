// Takes three nodes with production's settings to a large database, and measures what an application and its operator
// do with it: `npm run bench -- large --gb 20`. Needs Linux. Exits with 1 if a step fails.
import { mkdirSync, mkdtempSync, rmSync, statfsSync } from 'node:fs';
import { freemem, tmpdir, totalmem } from 'node:os';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { Program } from '../../test/support/launch/program.js';
import { describeHost } from '../servers/command-node.mjs';
import { Cluster, MEMBERS } from './cluster.mjs';
import { gigabytes, printHeader, usedBytes } from './meter.mjs';
import { STEPS } from './steps.mjs';

/** An estimate of the most disk space that a run takes, as a multiple of the database's size. Its rows compress well. */
const DISK_FACTOR = 7.5;
/** A run stops before it leaves the host with less than this. */
const DISK_RESERVE_BYTES = 8e9;
const MEMORY_RESERVE_BYTES = 1e9;
const WATCH_MS = 500;

const USAGE = `usage: npm run bench -- large [OPTION...] [-- FLAG...]

  --gb SIZE        size of the database in GB (default 20). The run needs ${DISK_FACTOR} times as much disk space
  --steps A,B      only these steps, of: ${Object.keys(STEPS).join(', ')}
  --keep DIR       use this directory and keep it, so that later runs can repeat steps without a load.
                   Default: a new one in TMPDIR, which is removed
  --memory-mb MB   each node's --memory, for a host that cannot hold three times the default

The flags go to each node's "quorate start", such as --election-timeout 5s on an overloaded host.`;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    gb: { type: 'string', default: '20' },
    steps: { type: 'string', default: Object.keys(STEPS).join() },
    keep: { type: 'string' },
    'memory-mb': { type: 'string' },
    help: { type: 'boolean' },
  },
});
const targetBytes = Number(values.gb) * 1e9;
const steps = values.steps.split(',');
const memoryBytes = values['memory-mb'] && Number(values['memory-mb']) * 1e6;
if (values.help || !(targetBytes > 0) || !steps.every((step) => Object.hasOwn(STEPS, step))) {
  console.log(USAGE);
  process.exit(values.help ? 0 : 2);
}

// The nodes inherit these, as from the service in docs/operate/production.md.
Object.assign(process.env, { MALLOC_ARENA_MAX: '2', MALLOC_MMAP_THRESHOLD_: '131072' });

const dir = values.keep
  ? resolve(values.keep)
  : mkdtempSync(join(tmpdir(), 'quorate-bench-large-'));
mkdirSync(dir, { recursive: true });
const flags = [...(memoryBytes ? ['--memory', String(memoryBytes)] : []), ...positionals];
const cluster = new Cluster(dir, flags);
let isEnding = false;
process.on('SIGINT', () => end(130, 'interrupted'));
process.on('SIGTERM', () => end(143, 'terminated'));
process.on('uncaughtException', (error) => end(1, error));

try {
  if (steps.includes('load')) checkHost();
  setInterval(watchHost, WATCH_MS);
  await cluster.open();
  console.log(`${describeHost()}; further flags: ${flags.join(' ') || 'none'}\n`);
  printHeader();
  for (const step of steps) await STEPS[step](cluster, targetBytes);
  await end(0);
} catch (error) {
  await end(1, error);
}

function freeDiskBytes() {
  const { bavail, bsize } = statfsSync(dir);
  return bavail * bsize;
}

function checkHost() {
  const diskBytes = freeDiskBytes() + usedBytes(dir) - DISK_RESERVE_BYTES;
  if (DISK_FACTOR * targetBytes > diskBytes) {
    const fitting = gigabytes(Math.max(0, diskBytes) / DISK_FACTOR);
    throw `${dir} has space for a database of ${fitting}: lower --gb, or set TMPDIR or --keep to a larger disk`;
  }
  const nodesBytes = MEMBERS.length * Math.min(targetBytes, memoryBytes || totalmem() / 4);
  if (nodesBytes > freemem() - MEMORY_RESERVE_BYTES) {
    throw `the nodes' pages need ${gigabytes(nodesBytes)} of memory, but ${gigabytes(freemem())} are free: set a lower --memory-mb`;
  }
}

function watchHost() {
  if (freeDiskBytes() < DISK_RESERVE_BYTES)
    end(1, `less than ${gigabytes(DISK_RESERVE_BYTES)} of the disk are left`);
  if (freemem() < MEMORY_RESERVE_BYTES)
    end(1, `less than ${gigabytes(MEMORY_RESERVE_BYTES)} of memory are left`);
}

/** Stops everything, and exits. The failures that this causes in a running step are ignored. */
async function end(code, reason) {
  if (isEnding) return;
  isEnding = true;
  if (reason !== undefined) console.error(reason);
  // This saves the nodes' logs, and fails if a node has ended by itself.
  await cluster.killAll().catch(() => undefined);
  await Program.killAll();
  if (values.keep) console.error(`${dir} is kept`);
  else rmSync(dir, { recursive: true, force: true });
  process.exit(code);
}
