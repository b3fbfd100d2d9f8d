import { mkdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { freeAddresses } from '../../test/support/launch/free-port.js';
import { type Figures, parseFigures } from '../load/figures.ts';
import { FILL, type PeerWork, TABLES } from '../load/works.ts';
import { type Execute, NODES, type ServerCluster } from './cluster.ts';
import { ServerProcess } from './server-process.ts';

/** Three nodes of hiqlite, each with the client in its process. The program is in bench/peers/hiqlite. */
export class HiqliteCluster implements ServerCluster {
  readonly name = 'hiqlite';
  readonly directories: string[] = [];
  readonly #program: string;
  readonly #addresses: readonly string[];
  readonly #nodes: ServerProcess[] = [];
  /** Orders of each node, which answers one after another. */
  readonly #orders: Promise<unknown>[] = [];

  private constructor(program: string, addresses: readonly string[]) {
    this.#program = program;
    this.#addresses = addresses;
  }

  static async start(program: string, directory: string): Promise<HiqliteCluster> {
    const cluster = new HiqliteCluster(program, await freeAddresses(2 * NODES));
    for (let i = 0; i < NODES; i++) {
      cluster.directories.push(`${directory}-${i + 1}`);
      mkdirSync(`${directory}-${i + 1}`, { recursive: true });
    }
    await Promise.all(cluster.directories.map((_, index) => cluster.restart(index)));
    await cluster.settled();
    for (const sql of [...TABLES, FILL]) await cluster.#ask(0, `sql ${sql}`);
    return cluster;
  }

  get pids(): number[] {
    return this.#nodes.filter(({ alive }) => alive).map(({ pid }) => pid);
  }

  async #ask(index: number, order: string): Promise<string> {
    const node = this.#nodes[index];
    if (node === undefined) throw new Error(`no node ${index}`);
    const answer = Promise.resolve(this.#orders[index]).then(async () => {
      node.say(order.replaceAll('\n', ' '));
      return await node.line();
    });
    this.#orders[index] = answer.catch(() => undefined);
    const text = await answer;
    if (text.startsWith('failed: ')) throw new Error(text.slice('failed: '.length));
    return text;
  }

  async leaderIndex(): Promise<number> {
    for (;;) {
      for (const [i, { alive }] of this.#nodes.entries()) {
        if (alive && (await this.#ask(i, 'leads')) === 'yes') return i;
      }
      await sleep(20);
    }
  }

  /** Any living node passes the statement to the leader, and waits for one as long as necessary. */
  async withWriter<T>(run: (execute: Execute) => Promise<T>): Promise<T> {
    return await run(async (sql) => {
      await this.#ask(
        this.#nodes.findIndex(({ alive }) => alive),
        `sql ${sql}`,
      );
    });
  }

  async version(): Promise<string> {
    return await this.#ask(await this.leaderIndex(), 'version');
  }

  async load(work: PeerWork, clients: number, seconds: number): Promise<Figures> {
    const leader = await this.leaderIndex();
    return parseFigures(await this.#ask(leader, `load ${work} ${clients} ${seconds}`));
  }

  async kill(index: number): Promise<void> {
    await this.#nodes[index]?.kill();
  }

  async restart(index: number): Promise<void> {
    const raft = this.#addresses.slice(0, NODES).join(',');
    const api = this.#addresses.slice(NODES).join(',');
    const directory = this.directories[index] ?? '';
    const args = [`${index + 1}`, directory, raft, api];
    const node = new ServerProcess(this.name, this.#program, args);
    this.#nodes[index] = node;
    this.#orders[index] = Promise.resolve();
    await node.line();
  }

  async settled(): Promise<void> {
    for (const index of this.#nodes.keys()) {
      while ((await this.#ask(index, 'settled')) !== 'yes') await sleep(100);
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.#nodes.map((node) => node.kill()));
  }
}
