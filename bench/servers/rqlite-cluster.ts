import { mkdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { freeAddresses } from '../../test/support/launch/free-port.js';
import type { Figures } from '../load/figures.ts';
import type { LoadProgram } from '../load/programs.ts';
import { FILL, type PeerWork, ROWS, TABLES } from '../load/works.ts';
import { type Execute, NODES, type ServerCluster } from './cluster.ts';
import { ServerProcess } from './server-process.ts';

const RETRY_MS = 5;
const ANSWER_MS = 2_000;

/** Three nodes of rqlite with their defaults. */
export class RqliteCluster implements ServerCluster {
  readonly name = 'rqlite';
  readonly directories: string[] = [];
  readonly #program: string;
  /** Addresses for HTTP, followed by those for Raft. */
  readonly #addresses: readonly string[];
  readonly #client: LoadProgram;
  readonly #nodes: ServerProcess[] = [];

  private constructor(program: string, client: LoadProgram, addresses: readonly string[]) {
    this.#program = program;
    this.#client = client;
    this.#addresses = addresses;
  }

  /** `client` is the light client. */
  static async start(
    program: string,
    client: LoadProgram,
    directory: string,
  ): Promise<RqliteCluster> {
    const cluster = new RqliteCluster(program, client, await freeAddresses(2 * NODES));
    for (let i = 0; i < NODES; i++) {
      cluster.directories.push(`${directory}-${i + 1}`);
      mkdirSync(`${directory}-${i + 1}`, { recursive: true });
      await cluster.restart(i);
      // The others join the first node, which must already lead.
      await cluster.#ready(i);
    }
    await cluster.withWriter(async (execute) => {
      for (const sql of [...TABLES, FILL]) await execute(sql, ANSWER_MS);
    });
    return cluster;
  }

  get pids(): number[] {
    return this.#nodes.filter(({ alive }) => alive).map(({ pid }) => pid);
  }

  async #ready(index: number): Promise<void> {
    while (!(await this.#get(index, 'readyz')).startsWith('[+]')) await sleep(RETRY_MS);
  }

  /** Returns the answer of a node; empty if it does not answer. */
  async #get(index: number, path: string): Promise<string> {
    try {
      const signal = AbortSignal.timeout(ANSWER_MS);
      const answer = await fetch(`http://${this.#addresses[index]}/${path}`, { signal });
      return answer.ok ? await answer.text() : '';
    } catch {
      return '';
    }
  }

  async leaderIndex(): Promise<number> {
    for (;;) {
      for (const [i, { alive }] of this.#nodes.entries()) {
        if (alive && (await this.#get(i, 'status')).includes('"state":"Leader"')) return i;
      }
      await sleep(RETRY_MS);
    }
  }

  async version(): Promise<string> {
    const status = await this.#get(await this.leaderIndex(), 'status');
    return /"version":"(v[^"]+)"/.exec(status)?.[1] ?? 'not known';
  }

  async load(work: PeerWork, clients: number, seconds: number): Promise<Figures> {
    const address = `http:${this.#addresses[await this.leaderIndex()]}`;
    return await this.#client.load({ address, work, connections: clients, seconds }, ROWS);
  }

  /** Any living node passes the statement to the leader. */
  async withWriter<T>(run: (execute: Execute) => Promise<T>): Promise<T> {
    return await run(async (sql, timeoutMs) => {
      const index = this.#nodes.findIndex(({ alive }) => alive);
      const answer = await fetch(`http://${this.#addresses[index]}/db/execute`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify([sql]),
        signal: AbortSignal.timeout(timeoutMs),
      });
      const text = await answer.text();
      if (!answer.ok || text.includes('"error"')) throw new Error(text);
    });
  }

  async kill(index: number): Promise<void> {
    await this.#nodes[index]?.kill();
  }

  async restart(index: number): Promise<void> {
    const http = this.#addresses[index] ?? '';
    const raft = this.#addresses[NODES + index] ?? '';
    const join = index === 0 ? [] : ['-join', this.#addresses[NODES] ?? ''];
    const options = ['-node-id', `${index + 1}`, '-http-addr', http, '-raft-addr', raft, ...join];
    const args = [...options, this.directories[index] ?? ''];
    this.#nodes[index] = new ServerProcess(this.name, this.#program, args);
    while ((await this.#get(index, 'readyz?noleader')) === '') await sleep(RETRY_MS);
  }

  async settled(): Promise<void> {
    for (const index of this.#nodes.keys()) await this.#ready(index);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#nodes.map((node) => node.kill()));
  }
}
