import { isIPv6 } from 'node:net';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { formatAddress } from '../../../src/common/base/index.ts';
import { type Finished, PROGRAM, type Program } from '../processes/program.ts';
import type { Namespace } from './namespace.ts';

const PROXY = fileURLToPath(new URL('proxy.mjs', import.meta.url));

/** The port of every member. */
export const NODE_PORT = 9001;

/** A host of a `Network`, with one interface and a firewall. All hosts share one working directory. */
export class Host {
  readonly name: string;
  readonly directory: string;
  readonly #namespace: Namespace;
  #ip = '';

  constructor(name: string, namespace: Namespace, directory: string) {
    this.name = name;
    this.directory = directory;
    this.#namespace = namespace;
    namespace.ip('link set lo up', 'link set eth0 up');
    this.#nft(
      'add table inet firewall',
      'add chain inet firewall incoming { type filter hook input priority 0; }',
    );
  }

  get ip(): string {
    return this.#ip;
  }

  /** Replaces the IP address. Connections of the old one go silent, and no peer is told. */
  assign(ip: string): void {
    // Without `nodad`, an IPv6 address is unusable while the kernel looks for duplicates.
    const prefix = isIPv6(ip) ? `${ip}/64 nodad` : `${ip}/24`;
    this.#namespace.ip('address flush dev eth0 scope global', `address add ${prefix} dev eth0`);
    this.#ip = ip;
  }

  /** Starts Node with these arguments. */
  start(args: readonly string[], env: NodeJS.ProcessEnv = {}): Program {
    return this.#namespace.start([process.execPath, ...args], this.directory, env);
  }

  /** Runs Quorate's command line to its end. */
  quorate(args: readonly string[]): Promise<Finished> {
    return this.start([PROGRAM, ...args]).finish(120_000);
  }

  /** Returns the status code with which a node on this host answers a health check. */
  async healthCheck(url: string, flags: readonly string[]): Promise<number> {
    const printCode = ['--silent', '--output', '/dev/null', '--write-out', '%{http_code}'];
    const command = ['curl', '--noproxy', '*', ...printCode, ...flags, url];
    const { stdout } = await this.#namespace.start(command, this.directory).finish();
    return Number(stdout);
  }

  /** Passes each connection to `listen` on to the next of `targets`: a forwarded port, or a round-robin balancer. */
  async forward(listen: string, targets: readonly string[]): Promise<Program> {
    const proxy = this.start([PROXY, listen, ...targets]);
    await proxy.says('listens');
    return proxy;
  }

  /** Silently drops all packets from these hosts. Packets in the other direction still arrive. */
  dropPacketsFrom(...senders: readonly Host[]): void {
    for (const sender of senders) this.#drop(sentBy(sender));
  }

  /** Silences the connections that `sender` opens to this host's node, but not those that this host opens. */
  dropConnectionsFrom(sender: Host): void {
    this.#drop(`${sentBy(sender)} tcp dport ${NODE_PORT}`);
  }

  /** Lets this host open connections but accept none, as behind NAT. */
  acceptNoConnections(): void {
    this.#drop('iifname eth0 tcp flags & (syn | ack) == syn');
  }

  openFirewall(): void {
    this.#nft('flush chain inet firewall incoming');
  }

  /** Returns how many bytes the node on `receiver` has acknowledged on the connections that this host has open to it. */
  bytesSentTo(receiver: Host): number {
    const filter = ['state', 'established', 'dst', formatAddress(receiver.ip, NODE_PORT)];
    const sockets = this.#namespace.run(['ss', '--tcp', '--info', '--numeric', ...filter]);
    const counts = [...sockets.matchAll(/bytes_acked:(\d+)/g)];
    return counts.reduce((sum, [, bytes]) => sum + Number(bytes), 0);
  }

  #drop(match: string): void {
    this.#nft(`add rule inet firewall incoming ${match} drop`);
  }

  #nft(...commands: readonly string[]): void {
    this.#namespace.run(['nft', commands.join('; ')]);
  }
}

function sentBy({ ip }: Host): string {
  return `${isIPv6(ip) ? 'ip6' : 'ip'} saddr ${ip}`;
}
