import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { connect, makeTemporary, onStopSignal } from '../../app/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import type { ClusterDatabase } from '../../migrations/index.ts';
import { loadOrders, ORDERS, QUERIES, SCHEMA, writeEvents } from './data.ts';
import { Ledger } from './ledger.ts';
import { DemoNode, delay, freePorts } from './nodes.ts';
import { heading, say, sayTable, style } from './print.ts';
import { prove } from './proof.ts';

const DATABASE = 'demo';
const CLIENTS = 8;
const WAIT_LIMIT_MS = 60_000;

/** Runs a cluster of three processes, kills the leader, wipes a disk, and shows that no data is lost. */
class Demo {
  readonly #root: string;
  readonly #handles: ClusterDatabase[] = [];
  #nodes: DemoNode[] = [];

  constructor(root: string) {
    this.#root = root;
  }

  async run(keep: boolean): Promise<number> {
    await this.#startCluster();
    const clients = Array.from({ length: CLIENTS }, () => this.#connect());
    const leader = this.#connect();
    const [orders, events] = [new Ledger(), new Ledger()];
    heading('Create a schema: foreign key, index, trigger, full-text search');
    await leader.executeMultiple(SCHEMA);
    heading(`Load ${ORDERS} orders through ${CLIENTS} clients`);
    const startedAt = performance.now();
    await loadOrders(clients, orders);
    const seconds = (performance.now() - startedAt) / 1000;
    say(`${Math.round(ORDERS / seconds)} rows/s into three nodes`);
    await this.#runQueries(leader);
    await this.#killLeader(clients, leader, events);
    await this.#replaceMember(leader);
    heading('Prove that nothing was lost');
    return this.#finish(await prove(this.#nodes, leader, { orders, events }), keep);
  }

  async #startCluster(): Promise<void> {
    heading('Start three nodes');
    say(`data and logs are in ${this.#root}`);
    const ports = await freePorts(3);
    this.#nodes = ports.map((port, i) => new DemoNode(this.#root, `node-${i + 1}`, port));
    const [first, ...others] = this.#nodes;
    await first.start([]);
    for (const node of others) await node.start([first.address]);
    await this.#waitForVoters(this.#connect());
    for (const node of this.#nodes) say(`${node.name} on ${node.address}, process ${node.pid}`);
  }

  async #runQueries(leader: ClusterDatabase): Promise<void> {
    heading('Run linearizable queries on each node in turn');
    const readers = this.#nodes.map(({ address }) => this.#connect({ readFrom: address }));
    const leaderId = (await leader.cluster.leader())?.id;
    for (const [i, [title, sql]] of Object.entries(QUERIES).entries()) {
      const startedAt = performance.now();
      const reader = readers[i % readers.length];
      const { columns, rows, executedBy } = await reader.execute(sql, [], { integers: 'bigint' });
      const ms = (performance.now() - startedAt).toFixed(1);
      const role = executedBy.id === leaderId ? 'leader' : 'follower';
      say(`${title}  [${role}, node ${executedBy.id}, ${ms} ms]`);
      sayTable(columns, rows);
    }
  }

  async #killLeader(
    clients: readonly ClusterDatabase[],
    leader: ClusterDatabase,
    events: Ledger,
  ): Promise<void> {
    heading(`Kill the leader with SIGKILL while ${CLIENTS} clients write`);
    const address = (await leader.cluster.leader())?.address;
    const victim = this.#node((node) => node.address === address);
    const stop = new AbortController();
    const load = writeEvents(clients, stop.signal, events);
    await delay(1500);
    await victim.end('SIGKILL');
    say(`${victim.name} (the leader) is dead`);
    const before = events.lastAcknowledgedAt;
    await waitUntil('writes to resume', async () => events.lastAcknowledgedAt > before + 50);
    await delay(1500);
    stop.abort();
    await load;
    say(`writes were unavailable for ${Math.round(events.longestGapMs)} ms`);
    say(`the leader is now ${(await leader.cluster.leader())?.address}`);
    const ms = await this.#restart(victim, leader);
    say(
      `${victim.name} restarted with its old data directory, and was a voter again after ${ms} ms`,
    );
  }

  async #replaceMember(leader: ClusterDatabase): Promise<void> {
    heading('Remove a member, wipe its disk, and let it join again');
    const address = (await leader.cluster.leader())?.address;
    const wiped = this.#node((node) => node.address !== address);
    const idOf = async () =>
      (await leader.cluster.members()).find((member) => member.address === wiped.address)?.id;
    const id = (await idOf()) ?? 0n;
    await leader.cluster.remove(id);
    say(`removed ${wiped.name}, id ${id}`);
    await wiped.end('SIGTERM');
    wiped.wipe();
    const ms = await this.#restart(wiped, leader);
    const newId = await idOf();
    say(`${wiped.name} is a voter again, with the new id ${newId}, after ${ms} ms`);
    const { counters } = await leader.cluster.status(wiped.address);
    say(`snapshots installed on ${wiped.name}: ${counters.snapshotsInstalled}`);
    if (counters.snapshotsInstalled === 0 || newId === id) {
      throw new QuorateError(
        'DEMO_NODE',
        'the wiped node did not rejoin with a new id and a snapshot',
      );
    }
  }

  #node(is: (node: DemoNode) => boolean): DemoNode {
    const found = this.#nodes.find(is);
    if (found === undefined) throw new QuorateError('DEMO_NODE', 'no leader is known');
    return found;
  }

  /** Starts a node again. Resolves to the time until it is a voter, in ms. */
  async #restart(node: DemoNode, leader: ClusterDatabase): Promise<number> {
    const startedAt = performance.now();
    const others = this.#nodes.filter((other) => other !== node);
    await node.start(others.map(({ address }) => address));
    await this.#waitForVoters(leader);
    return Math.round(performance.now() - startedAt);
  }

  async #finish(findings: readonly string[], keep: boolean): Promise<number> {
    if (findings.length > 0) {
      for (const finding of findings) say(style('red', finding));
      say(`the data directories were kept in ${this.#root}`);
      return 1;
    }
    say(
      style(
        'green',
        'nothing was lost, no unexpected rows were stored, and all nodes have the same data',
      ),
    );
    if (keep) {
      const servers = this.#nodes.map((node) => node.address).join(',');
      heading('The cluster keeps running until Ctrl-C. Open a shell on it with');
      say(`npx quorate shell -s ${servers} ${DATABASE}`);
      await new Promise(() => undefined);
    }
    return 0;
  }

  #connect(options: { readFrom?: string } = {}): ClusterDatabase {
    const servers = this.#nodes.map((node) => node.address);
    const handle = connect({ servers, database: DATABASE, ...options });
    this.#handles.push(handle);
    return handle;
  }

  async #waitForVoters(handle: ClusterDatabase): Promise<void> {
    await waitUntil('three voters', async () => {
      const members = await handle.cluster.members();
      const voters = members.filter(({ role }) => role === 'voter');
      return this.#nodes.every((node) => voters.some(({ address }) => address === node.address));
    });
  }

  /** Stops the clients and node processes. `removeData` is false after a failure, to keep the data for study. */
  async cleanUp(removeData: boolean): Promise<void> {
    for (const node of this.#nodes) node.retired = true;
    await Promise.allSettled(this.#handles.map((handle) => handle.close()));
    const signal = removeData ? 'SIGTERM' : 'SIGKILL';
    await Promise.allSettled(this.#nodes.map((node) => node.end(signal)));
    if (removeData) rmSync(this.#root, { recursive: true, force: true });
  }
}

async function waitUntil(what: string, holds: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + WAIT_LIMIT_MS;
  while (!(await holds().catch(() => false))) {
    if (performance.now() > deadline) {
      throw new QuorateError('DEMO_TIMEOUT', `waited ${WAIT_LIMIT_MS / 1000} s for ${what}`);
    }
    await delay(50);
  }
}

/** Runs the demo and resolves to its exit code. With `keep`, the cluster stays up afterwards, until Ctrl-C. */
export async function runDemo(keep: boolean): Promise<number> {
  const demo = new Demo(await makeTemporary(tmpdir(), 'quorate-demo-'));
  const interrupted = new Promise<number>((resolve) => {
    onStopSignal((signal) => resolve(signal === 'SIGINT' ? 130 : 143));
  });
  let code = 1;
  try {
    code = await Promise.race([demo.run(keep), interrupted]);
  } catch (error) {
    console.error(error);
  }
  if (code === 130 || code === 143) console.log('\n   stopping');
  await demo.cleanUp(code !== 1);
  return code;
}
