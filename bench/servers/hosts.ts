import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { freeAddresses } from '../../test/support/launch/free-port.js';
import type { Figures } from '../load/figures.ts';
import { buildDelayProxy, buildSlowSync } from '../load/programs.ts';
import type { ProcessOptions } from '../load/worker-process.ts';
import { type Conditions, NODES } from './cluster.ts';
import { ServerProcess } from './server-process.ts';

/** The conditions of the rows `hosts-…`: three hosts in one region, with network disks. */
export const THREE_HOSTS = { roundTripMs: 0.5, syncMs: 1 } as const satisfies Conditions;

/** Address on which a node listens, and the address that other hosts use for it. */
export interface Place {
  readonly bind: string;
  readonly address: string;
}

export function portOf(address: string): string {
  return address.slice(address.lastIndexOf(':') + 1);
}

/** How many messages or syncs were delayed, and for how long in total. */
interface Delays {
  readonly number: number;
  readonly ms: number;
}

export interface Counts {
  readonly messages: Delays;
  readonly syncs: Delays;
}

/** Size of `Counts` in peers/delay-counts.h. */
const COUNTS_BYTES = 32;

/** The simulated hosts of one cluster, on loopback. A proxy delays their messages, and a preloaded library their syncs. */
export class Hosts {
  readonly nodes: readonly Place[];
  /** How to start a process of the cluster. */
  readonly processOptions: ProcessOptions;
  readonly #countsFile: string;
  readonly #proxy: ServerProcess | undefined;

  private constructor(
    nodes: readonly Place[],
    processOptions: ProcessOptions = {},
    countsFile = '',
    proxy?: ServerProcess,
  ) {
    this.nodes = nodes;
    this.processOptions = processOptions;
    this.#countsFile = countsFile;
    this.#proxy = proxy;
  }

  /** Reserves the addresses. With a delay, it compiles its programs into `directory`, and throws without gcc. */
  static async start(directory: string, { roundTripMs, syncMs }: Conditions): Promise<Hosts> {
    const free = await freeAddresses(2 * NODES);
    const binds = free.slice(0, NODES);
    if (roundTripMs === undefined) return new Hosts(binds.map((bind) => ({ bind, address: bind })));
    const nodes = binds.map((bind, i) => ({ bind, address: free[NODES + i] ?? '' }));
    mkdirSync(directory, { recursive: true });
    const countsFile = resolve(directory, 'counts');
    writeFileSync(countsFile, new Uint8Array(COUNTS_BYTES));
    // PostgreSQL may run as another user.
    chmodSync(countsFile, 0o666);
    const options = syncMs === undefined ? {} : await slowDisk(directory, syncMs, countsFile);
    const proxy = new ServerProcess('the proxy', await buildDelayProxy(directory), [
      nanoseconds(roundTripMs / 2),
      countsFile,
      ...nodes.map(({ bind, address }) => `${portOf(address)}:${portOf(bind)}`),
    ]);
    await proxy.line();
    return new Hosts(nodes, options, countsFile, proxy);
  }

  /** Runs a load, and returns what was delayed for each of its operations. */
  async delaysOf(load: () => Promise<Figures>): Promise<Counts> {
    const before = readFileSync(this.#countsFile);
    const { operations } = await load();
    const after = readFileSync(this.#countsFile);
    const each = (at: number): number =>
      Number(after.readBigInt64LE(at) - before.readBigInt64LE(at)) / operations;
    const delays = (at: number): Delays => ({ number: each(at), ms: each(at + 8) / 1e6 });
    return { messages: delays(0), syncs: delays(16) };
  }

  async close(): Promise<void> {
    await this.#proxy?.kill();
  }
}

async function slowDisk(
  directory: string,
  syncMs: number,
  counts: string,
): Promise<ProcessOptions> {
  return {
    env: {
      LD_PRELOAD: resolve(await buildSlowSync(directory)),
      SLOW_SYNC_NS: nanoseconds(syncMs),
      SLOW_SYNC_COUNTS: counts,
    },
    // Linux shares the CPUs among sessions first, and each process of PostgreSQL has its own.
    detached: true,
  };
}

function nanoseconds(ms: number): string {
  return String(Math.round(ms * 1e6));
}

/**
 * Describes the delays of one INSERT, and throws if a system has escaped any. An INSERT needs the syncs of two hosts,
 * and two messages for each of its `roundTrips`.
 */
export function checkDelays({ messages, syncs }: Counts, roundTrips: number): string {
  const described = (what: string, { number, ms }: Delays): string =>
    `${number.toFixed(1)} ${what} of ${(number > 0 ? ms / number : 0).toFixed(2)} ms`;
  const text = `${described('syncs', syncs)} and ${described('messages', messages)} for each INSERT`;
  const reaches = ({ number, ms }: Delays, least: number, eachMs: number): boolean =>
    number >= least && ms >= number * eachMs;
  const { roundTripMs, syncMs } = THREE_HOSTS;
  if (reaches(syncs, 2, syncMs) && reaches(messages, 2 * roundTrips, roundTripMs / 2)) return text;
  throw new Error(`it has escaped the simulated delays, with ${text}`);
}
