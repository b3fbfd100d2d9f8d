import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Host } from './host.ts';
import { Namespace } from './namespace.ts';

export type IpVersion = 4 | 6;

/**
 * Hosts on one bridge, which has a namespace of its own. No route leads to the machine or beyond it, so every network
 * can use the same names, addresses and ports.
 */
export class Network {
  readonly directory: string;
  readonly #bridge: Namespace;
  readonly #version: IpVersion;
  readonly #hosts: Host[] = [];
  #addressesInUse = 0;

  private constructor(directory: string, bridge: Namespace, version: IpVersion) {
    this.directory = directory;
    this.#bridge = bridge;
    this.#version = version;
    bridge.ip('link add bridge0 type bridge', 'link set bridge0 up');
    writeFileSync(join(directory, 'nsswitch.conf'), 'hosts: files\n');
    this.#publishNames();
  }

  /** The hosts work in `directory`. */
  static async create(directory: string, version: IpVersion = 4): Promise<Network> {
    return new Network(directory, await Namespace.create(), version);
  }

  /** Adds a host that knows the names of all others, or only those in `ownNames`, which has the form of `/etc/hosts`. */
  async addHost(name: string, ownNames?: string): Promise<Host> {
    const namespace = await Namespace.create();
    const names = join(this.directory, ownNames === undefined ? 'hosts' : `${name}.hosts`);
    if (ownNames !== undefined) writeFileSync(names, `${ownNames}\n`);
    namespace.run(['mount', '--bind', names, '/etc/hosts']);
    namespace.run(['mount', '--bind', join(this.directory, 'nsswitch.conf'), '/etc/nsswitch.conf']);

    const port = `port${this.#hosts.length}`;
    this.#bridge.ip(
      `link add ${port} type veth peer name eth0 netns ${namespace.pid}`,
      `link set ${port} master bridge0 up`,
    );
    const host = new Host(name, namespace, this.directory);
    this.#hosts.push(host);
    this.assignNewAddress(host);
    return host;
  }

  /** Gives a host an IP address that none has had before, and points the host's name at it. */
  assignNewAddress(host: Host): void {
    const number = ++this.#addressesInUse;
    host.assign(this.#version === 4 ? `10.77.0.${number}` : `fd77::${number}`);
    this.#publishNames();
  }

  /** Drops the packets between a host and each of the others, in both directions. */
  separate(host: Host, ...others: readonly Host[]): void {
    host.dropPacketsFrom(...others);
    for (const other of others) other.dropPacketsFrom(host);
  }

  /** Ends all partitions. */
  heal(): void {
    for (const host of this.#hosts) host.openFirewall();
  }

  #publishNames(): void {
    const lines = this.#hosts.map(({ ip, name }) => `${ip} ${name}\n`);
    writeFileSync(join(this.directory, 'hosts'), `127.0.0.1 localhost\n${lines.join('')}`);
  }
}
