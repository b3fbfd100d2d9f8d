import { join } from 'node:path';
import { connect } from '../../dist/index.js';
import { clientOptions, nodeFlags, type Settings } from '../support/launch/settings.js';
import { handOver } from '../support/processes/members.ts';
import { eventually, freePort, NodeProcess } from '../support/processes/processes.ts';

/** Three nodes, each in its own process, whose leader can be taken away. Each fault ends when all three serve again. */
export class FailingCluster {
  readonly servers: readonly string[];
  readonly #nodes: readonly NodeProcess[];
  readonly #admin: ReturnType<typeof connect>;

  private constructor(nodes: readonly NodeProcess[], settings: Settings | undefined) {
    this.#nodes = nodes;
    this.servers = nodes.map(({ address }) => address);
    const credentials = settings && clientOptions(settings);
    this.#admin = connect({ servers: this.servers, database: 'admin', ...credentials });
  }

  /** The data goes below `root`. Without `settings`, the nodes have the defaults. */
  static async start(root: string, settings?: Settings): Promise<FailingCluster> {
    const flags = settings === undefined ? [] : nodeFlags(settings);
    const nodes: NodeProcess[] = [];
    for (let i = 0; i < 3; i++) {
      const joins = i === 0 ? [] : ['--join', nodes[0].address];
      const directory = join(root, `node-${i}`);
      nodes.push(NodeProcess.inPlace(await freePort(), directory, [...flags, ...joins]));
    }
    const cluster = new FailingCluster(nodes, settings);
    try {
      for (const node of nodes) await node.start();
      await cluster.#healed();
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  async #healed(): Promise<void> {
    await eventually('three voters that answer', async () => {
      const members = await this.#admin.cluster.members();
      for (const readFrom of this.servers) await this.#admin.query('select 1', [], { readFrom });
      return members.every(({ role }) => role === 'voter') || undefined;
    });
  }

  async #restart(node: NodeProcess, signal: NodeJS.Signals): Promise<void> {
    await node.stop(signal);
    node.output = '';
    await node.start();
    await this.#healed();
  }

  #leader(): Promise<NodeProcess> {
    return eventually('a leader', async () => {
      const { address } = (await this.#admin.cluster.leader()) ?? {};
      return this.#nodes.find((node) => node.address === address);
    });
  }

  async killLeader(): Promise<void> {
    await this.#restart(await this.#leader(), 'SIGKILL');
  }

  /** Freezes the leader, and restarts it when `meanwhile` has finished. */
  async withFrozenLeader(meanwhile: () => Promise<void>): Promise<void> {
    const leader = await this.#leader();
    leader.freeze();
    await meanwhile();
    await this.#restart(leader, 'SIGKILL');
  }

  /** Kills both followers, and starts them again when `meanwhile` has finished. */
  async withoutMajority(meanwhile: () => Promise<void>): Promise<void> {
    const leader = await this.#leader();
    const followers = this.#nodes.filter((node) => node !== leader);
    await Promise.all(followers.map((node) => node.stop('SIGKILL')));
    await meanwhile();
    for (const node of followers) node.output = '';
    await Promise.all(followers.map((node) => node.start()));
    await this.#healed();
  }

  async handOver(): Promise<void> {
    await handOver(this.#admin);
  }

  async restartOneByOne(): Promise<void> {
    for (const node of this.#nodes) await this.#restart(node, 'SIGTERM');
  }

  async stop(): Promise<void> {
    await this.#admin.close();
    await Promise.all(this.#nodes.map((node) => node.stop('SIGKILL')));
  }
}
