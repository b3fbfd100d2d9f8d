// Nodes that `quorate start` runs, for the measurements that are programs of their own.
import { readFileSync, writeFileSync } from 'node:fs';
import { arch, cpus, loadavg, release } from 'node:os';
import process from 'node:process';
import { Program, startNodeProcess } from '../../test/support/launch/program.js';

/** The work of a measurement takes as long as it takes. */
const NO_LIMIT = Number.POSITIVE_INFINITY;

process.on('exit', () => void Program.killAll());

/** Starts a node with these options of `quorate start`, and waits until it serves. If it ends, so does this program. */
export async function startNode(...options) {
  const child = await startNodeProcess(options, { limitMs: NO_LIMIT });
  let isKilled = false;
  child.finished.then(() => {
    if (!isKilled) throw new Error(`a node has ended:\n${child.output}`);
  });
  return {
    pid: child.pid,
    log: () => child.output,
    /** Waits until the node has printed this text. */
    says: (wanted) => child.says(wanted, NO_LIMIT),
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
    async kill(signal = 'SIGKILL') {
      isKilled = true;
      await child.stop(signal);
    },
  };
}

/** Describes the host that a measurement runs on, and how busy it is. */
export function describeHost() {
  const model = cpus()[0]?.model.trim() ?? arch();
  return `${cpus().length} x ${model}, Linux ${release()}, Node ${process.version}, load ${loadavg()[0].toFixed(1)}`;
}
