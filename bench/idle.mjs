// Measures what an idle node costs on a small device: three processes with TLS, backups, an HTTP port and
// `--memory 64MiB`. Needs Linux and openssl.
//
//   npm run build && node bench/idle.mjs [SECONDS]
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../dist/app/quorate.js';
import { Program, showErrors, startNodeProcess } from '../test/support/launch/program.js';

const seconds = Number(process.argv[2] ?? 60);
const ADDRESSES = [9881, 9882, 9883].map((port) => `127.0.0.1:${port}`);
/** Time for the first backup, and for the threads that start on demand to end again. */
const SETTLE_MS = 90_000;
const DAY_SECONDS = 86_400;

// Unlike /tmp, this directory is on a disk, so that the kernel counts the writes.
const root = mkdtempSync('/var/tmp/quorate-idle-');

function createCertificate() {
  const key = '-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout key';
  const request = `req -x509 ${key} -days 365 -subj /CN=quorate -out cert`;
  execFileSync('openssl', request.split(' '), { cwd: root, stdio: 'pipe' });
  return { cert: readFileSync(join(root, 'cert')), key: readFileSync(join(root, 'key')) };
}

function startNode(address, i) {
  const options = [
    `--dir data${i} --address ${address} --peers ${ADDRESSES.join()}`,
    `--cert cert --key key --memory 64MiB --http 127.0.0.1:${9891 + i}`,
    '--backup-every 24h --backup-to backups --log-level warn',
  ].flatMap((line) => line.split(' '));
  return startNodeProcess(options, { cwd: root, onOutput: showErrors });
}

function counter(path, name) {
  return Number(new RegExp(`^${name}:\\s*(\\d+)`, 'm').exec(readFileSync(path, 'utf8'))[1]);
}

/** A thread that goes to sleep makes a voluntary context switch, so those count its wake-ups. */
function usageOf({ pid }) {
  const wakeUps = readdirSync(`/proc/${pid}/task`).map((thread) => [
    thread,
    counter(`/proc/${pid}/task/${thread}/status`, 'voluntary_ctxt_switches'),
  ]);
  return { wakeUps: new Map(wakeUps), writtenBytes: counter(`/proc/${pid}/io`, 'write_bytes') };
}

function figuresSince(before, node) {
  const { wakeUps, writtenBytes } = usageOf(node);
  const rates = [...wakeUps].map(
    ([thread, count]) => (count - (before.wakeUps.get(thread) ?? 0)) / seconds,
  );
  const mebibytes = (name) => Math.round(counter(`/proc/${node.pid}/status`, name) / 1024);
  return {
    'resident MiB': mebibytes('VmRSS'),
    'peak MiB': mebibytes('VmHWM'),
    'written MB/day': Math.round(
      (((writtenBytes - before.writtenBytes) / seconds) * DAY_SECONDS) / 1e6,
    ),
    'wake-ups/s': Math.round(rates.reduce((sum, rate) => sum + rate)),
    'by thread': rates.map(Math.round).join(' '),
  };
}

const tls = createCertificate();
try {
  const nodes = await Promise.all(ADDRESSES.map(startNode));
  const database = connect({ servers: ADDRESSES, database: 'app', tls });
  await database.execute('create table reading as select 1 as value');
  await sleep(SETTLE_MS);
  const leader = await database.cluster.leader();
  await database.close();
  const before = nodes.map(usageOf);
  await sleep(seconds * 1000);
  console.table(
    nodes.map((node, i) => ({
      role: ADDRESSES[i] === leader.address ? 'leader' : 'follower',
      ...figuresSince(before[i], node),
    })),
  );
} finally {
  await Program.killAll();
  rmSync(root, { recursive: true });
}
