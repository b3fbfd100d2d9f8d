// Nodes that `quorate start` runs, for the measurements that are programs of their own.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { arch, cpus, loadavg, release } from 'node:os';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

export const PROGRAM = fileURLToPath(new URL('../../bin/quorate.js', import.meta.url));

const running = new Set();
process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

/** Starts a node with these options of `quorate start`, and waits until it serves. If it ends, so does this program. */
export async function startNode(...options) {
  const child = spawn(process.execPath, [PROGRAM, 'start', ...options]);
  running.add(child);
  let log = '';
  const closed = once(child, 'close').then(() => {
    running.delete(child);
    if (!child.killed) throw new Error(`a node has ended:\n${log}`);
  });
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk) => {
      log += chunk;
    });
  }
  const node = {
    pid: child.pid,
    log: () => log,
    /** Waits until the node has printed this text. */
    async says(wanted) {
      while (!log.includes(wanted)) await sleep(20);
    },
    /** `kind` is VmRSS for the memory now, VmHWM for its peak. */
    megabytes(kind) {
      const status = readFileSync(`/proc/${child.pid}/status`, 'utf8');
      return Math.round(Number(new RegExp(`${kind}:\\s+(\\d+)`).exec(status)[1]) / 1_000);
    },
    /** Lets the peak of memory begin anew. */
    resetPeak: () => writeFileSync(`/proc/${child.pid}/clear_refs`, '5'),
    /** Processor time of the node since its start. */
    cpuMs() {
      const fields = readFileSync(`/proc/${child.pid}/stat`, 'utf8').split(') ')[1].split(' ');
      return 10 * (Number(fields[11]) + Number(fields[12]));
    },
    async kill() {
      child.kill('SIGKILL');
      await closed;
    },
  };
  await node.says('serves');
  return node;
}

export async function freeAddress() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  await once(server.close(), 'close');
  return `127.0.0.1:${port}`;
}

/** Describes the host that a measurement runs on, and how busy it is. */
export function describeHost() {
  const model = cpus()[0]?.model.trim() ?? arch();
  return `${cpus().length} x ${model}, Linux ${release()}, Node ${process.version}, load ${loadavg()[0].toFixed(1)}`;
}
