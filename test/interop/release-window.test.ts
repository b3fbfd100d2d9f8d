// Nodes that are more than one release apart do not form a cluster. Both remedies that the refusal names are followed here.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeAll, expect, test } from 'vitest';
import { caughtUp, lead } from '../support/processes/members.ts';
import { eventually, freePort, NodeProcess, quorate } from '../support/processes/processes.ts';
import { directoryForFile, directoryForTest } from '../support/temporary-directory.ts';
import {
  type BuiltRelease,
  buildRelease,
  PREVIOUS_RELEASE,
  UNSUPPORTED_RELEASE,
} from './earlier-releases.ts';

const root = directoryForFile('release-window');
const PREVIOUS = join(root, 'previous/bin/quorate.js');
const TOO_OLD = join(root, 'too-old/bin/quorate.js');
const CURRENT = undefined;
const REFUSAL =
  /runs Quorate 0\.8\.0 or older.* Go through 0\.9\.0.* restart all members together/s;
const SLOW = { timeout: 120_000, interval: 250 };
const running = new Set<NodeProcess>();
let previous: BuiltRelease;
let tooOld: BuiltRelease;

beforeAll(async () => {
  previous = await buildRelease(PREVIOUS_RELEASE, join(root, 'previous'));
  tooOld = await buildRelease(UNSUPPORTED_RELEASE, join(root, 'too-old'));
}, 600_000);

afterEach(async () => {
  await Promise.all([...running].map((node) => node.stop('SIGKILL')));
  running.clear();
});

/** The places of up to four nodes. The first bootstraps the cluster, and the others join it. */
class Hosts {
  readonly servers: readonly string[];
  readonly nodes: NodeProcess[] = [];
  readonly #ports: readonly number[];
  readonly #root = directoryForTest('hosts');

  private constructor(ports: readonly number[]) {
    this.#ports = ports;
    this.servers = ports.map((port) => `127.0.0.1:${port}`);
  }

  /** Starts three voters, and stores a row. */
  static async running(program: string | undefined): Promise<Hosts> {
    const hosts = new Hosts(await Promise.all([0, 1, 2, 3].map(() => freePort())));
    for (const at of [0, 1, 2]) await hosts.restart(at, program);
    await using db = hosts.connect();
    const roles = async () => (await db.cluster.members()).map(({ role }) => role);
    await expect.poll(roles, SLOW).toEqual(['voter', 'voter', 'voter']);
    await db.executeMultiple('create table note (n); insert into note values (1)');
    return hosts;
  }

  /** Only a client of the previous release works with all three releases. */
  connect() {
    return previous.library.connect({
      servers: this.servers.slice(0, 3),
      database: 'app',
      timeoutMs: 120_000,
    });
  }

  async restart(at: number, program: string | undefined, ...flags: string[]): Promise<void> {
    await this.nodes[at]?.stop();
    const all = [...this.#joins(at), ...flags];
    this.nodes[at] = NodeProcess.inPlace(this.#ports[at], this.#directory(at), all, program);
    running.add(this.nodes[at]);
    await this.nodes[at].start();
  }

  /** Starts this release, which must refuse, and leave the directory as it was. */
  async expectRefusal(at: number): Promise<void> {
    await this.nodes[at]?.stop();
    const before = this.#files(at);
    const place = ['--dir', this.#directory(at), '--address', this.servers[at]];
    const { code, output } = await quorate(['start', ...place, ...this.#joins(at)]);
    expect(output.replace(/\s+/g, ' ')).toMatch(REFUSAL);
    expect(code).toBe(1);
    expect(this.#files(at)).toEqual(before);
  }

  /** Adds a row, and expects `count` of them. */
  async expectWrite(count: number): Promise<void> {
    await using db = this.connect();
    await db.execute('insert into note values (?)', [count], { key: `note ${count}` });
    expect(await db.query('select * from note')).toHaveLength(count);
  }

  async expectHealthy(): Promise<void> {
    const status = async () => (await quorate(['status', '-s', this.servers[0]])).output;
    await expect.poll(status, SLOW).toContain('3 of 3 voters are healthy');
  }

  #joins(at: number): string[] {
    return at === 0 ? [] : ['--join', this.servers[0]];
  }

  #directory(at: number): string {
    return join(this.#root, `n${at}`);
  }

  /** The content of each file, apart from those that come with the directory's lock. */
  #files(at: number): Record<string, string> {
    const directory = this.#directory(at);
    const names = existsSync(directory) ? readdirSync(directory) : [];
    return Object.fromEntries(
      names
        .filter((name) => !/lock|gitignore/.test(name))
        .map((name) => [name, readFileSync(join(directory, name), 'base64')]),
    );
  }
}

test('a node does not start beside older members, and the upgrade succeeds through the previous release', async () => {
  const hosts = await Hosts.running(TOO_OLD);
  await hosts.expectRefusal(3);
  await hosts.expectRefusal(2);
  for (const at of [2, 0]) await hosts.restart(at, PREVIOUS);
  // One older follower is enough, also for a new node that names only an upgraded member.
  await using db = hosts.connect();
  await lead(db, hosts.servers[0]);
  await hosts.expectRefusal(3);
  await hosts.expectRefusal(2);
  for (const at of [2, 1]) await hosts.restart(at, PREVIOUS);
  for (const at of [0, 1, 2]) {
    await hosts.restart(at, CURRENT);
    await hosts.expectWrite(2 + at);
  }
  await hosts.expectHealthy();
}, 600_000);

test('all members can be restarted together, and a stray older one then only counts as down', async () => {
  const hosts = await Hosts.running(TOO_OLD);
  const stopAll = () => Promise.all(hosts.nodes.map((node) => node.stop('SIGKILL')));
  await stopAll();
  for (const at of [0, 1]) await hosts.restart(at, CURRENT);
  await hosts.expectWrite(2);

  await hosts.restart(2, TOO_OLD);
  const logs = () => hosts.nodes[0].output + hosts.nodes[1].output;
  await expect.poll(logs, SLOW).toContain('so this node treats it as down');
  await hosts.expectWrite(3);
  // The upgraded members also come back from a crash while the stray one runs.
  for (const at of [0, 1]) await hosts.nodes[at].stop('SIGKILL');
  for (const at of [0, 1]) await hosts.restart(at, CURRENT);
  await hosts.expectWrite(4);

  await hosts.restart(2, CURRENT);
  await caughtUp(hosts.servers[2]);
  await hosts.expectHealthy();

  // It never finishes starting, and is killed after the test.
  hosts.restart(3, TOO_OLD, '--replica').catch(() => undefined);
  await expect.poll(() => hosts.nodes[3]?.output, SLOW).toContain('this replica is cut off');
  await using oldClient = tooOld.library.connect({
    servers: hosts.servers.slice(0, 3),
    database: 'app',
    timeoutMs: 5_000,
  });
  await expect(oldClient.execute('delete from note')).rejects.toThrow(
    'the client runs Quorate 0.8.0 or older',
  );
  await hosts.expectWrite(5);
}, 600_000);

test('a node that has started alone stops when the other voters return with an older release', async () => {
  const hosts = await Hosts.running(TOO_OLD);
  await Promise.all(hosts.nodes.map((node) => node.stop('SIGKILL')));
  await hosts.restart(2, CURRENT);
  for (const at of [0, 1]) await hosts.restart(at, TOO_OLD);
  await expect.poll(() => hosts.nodes[2].output.replace(/\s+/g, ' '), SLOW).toMatch(REFUSAL);
  await hosts.expectWrite(2);
}, 600_000);

test('an older member that does not vote prevents the first start of this release until it is stopped', async () => {
  const hosts = await Hosts.running(PREVIOUS);
  await hosts.restart(3, TOO_OLD);
  await using db = hosts.connect();
  await eventually('the fourth member', async () => (await db.cluster.members()).at(3));
  await caughtUp(hosts.servers[2]);
  await hosts.expectRefusal(2);
  await hosts.nodes[3].stop();
  await hosts.restart(2, CURRENT);
  await hosts.expectWrite(2);
}, 600_000);
