import { isIPv6 } from 'node:net';
import { expect } from 'vitest';
import { formatAddress } from '../../../src/common/base/index.ts';
import { eventually } from '../processes/processes.ts';
import { type Finished, PROGRAM, type Program } from '../processes/program.ts';
import { SOON } from '../processes/replicas.ts';
import { Application } from './application.ts';
import { flagsOf, SHARED_CERTIFICATE, type TlsFiles } from './certificates.ts';
import { type Host, NODE_PORT } from './host.ts';
import type { Network } from './network.ts';

/** Long enough that a busy machine causes no election, and short enough to wait for one. */
const ELECTION_TIMEOUT = '3s';

/** How `quorate status` begins if all is well. */
export const HEALTHY = /^OK: .*3 of 3 voters/;

export interface ClusterOptions {
  /** Returns the TLS files of a member or of the operator. Default: the shared certificate. */
  readonly tlsOf?: (host: string) => TlsFiles;
  /** Further flags of `quorate start`. */
  readonly flags?: readonly string[];
}

/** A member has its host's name in its address, except with IPv6, whose literal addresses have a syntax of their own. */
export function addressOf({ name, ip }: Host): string {
  return formatAddress(isIPv6(ip) ? ip : name, NODE_PORT);
}

/** Three members on the hosts n1, n2 and n3, and an operator whose host reaches them all. */
export class HostedCluster {
  readonly hosts: readonly Host[];
  /** The addresses of all members, as for `--servers`. */
  readonly servers: string;
  readonly #operator: Host;
  readonly #operatorFlags: readonly string[];
  readonly #tls: ReadonlyMap<Host, TlsFiles>;
  readonly #flags: readonly string[];
  readonly #programs = new Map<Host, Program>();

  private constructor(hosts: readonly Host[], operator: Host, options: ClusterOptions) {
    const { tlsOf = () => SHARED_CERTIFICATE, flags = [] } = options;
    this.hosts = hosts;
    this.servers = hosts.map(addressOf).join();
    this.#operator = operator;
    this.#operatorFlags = ['--servers', this.servers, ...flagsOf(tlsOf(operator.name))];
    this.#tls = new Map(hosts.map((host) => [host, tlsOf(host.name)]));
    this.#flags = flags;
  }

  /** Adds the hosts, but starts no member. */
  static async plan(network: Network, options: ClusterOptions = {}): Promise<HostedCluster> {
    const hosts: Host[] = [];
    for (const name of ['n1', 'n2', 'n3']) hosts.push(await network.addHost(name));
    return new HostedCluster(hosts, await network.addHost('operator'), options);
  }

  /** Resolves to a healthy cluster that n1 leads. */
  static async start(network: Network, options: ClusterOptions = {}): Promise<HostedCluster> {
    const cluster = await HostedCluster.plan(network, options);
    await Promise.all(cluster.hosts.map((host) => cluster.startMember(host)));
    await cluster.settle();
    return cluster;
  }

  /** Runs `quorate start` on a member's host. */
  async startMember(host: Host): Promise<void> {
    const place = ['--dir', host.name, '--address', addressOf(host)];
    const cluster = ['--peers', this.servers, '--election-timeout', ELECTION_TIMEOUT];
    const tls = flagsOf(this.#tls.get(host) ?? {});
    const program = host.start([PROGRAM, 'start', ...place, ...cluster, ...tls, ...this.#flags]);
    this.#programs.set(host, program);
    await program.says('serves');
  }

  /** Starts an application that embeds the member of this host, in place of `startMember`. */
  embedMember(host: Host, env: NodeJS.ProcessEnv = {}): Promise<Application> {
    return Application.open(host, {
      QUORATE_DIR: host.name,
      QUORATE_ADDRESS: addressOf(host),
      QUORATE_PEERS: this.servers,
      QUORATE_ELECTION_TIMEOUT: ELECTION_TIMEOUT,
      ...this.#tls.get(host),
      ...env,
    });
  }

  /** Returns the `quorate start` that was last run on a host. */
  programOn(host: Host): Program {
    const program = this.#programs.get(host);
    if (program === undefined) throw new Error(`no member was started on ${host.name}`);
    return program;
  }

  /** Runs a command as the operator. */
  quorate(...args: readonly string[]): Promise<Finished> {
    return this.#operator.quorate([...args, ...this.#operatorFlags]);
  }

  /** Runs a command as the operator, and returns its output. The command must succeed. */
  async output(...args: readonly string[]): Promise<string> {
    return outputOf(await this.quorate(...args));
  }

  async untilHealthy(): Promise<void> {
    const isHealthy = async () => {
      expect(await this.output('status')).toMatch(HEALTHY);
      return true;
    };
    await eventually('a healthy cluster', isHealthy, SOON.timeout);
  }

  /** Makes a member the leader. A transfer gives up after an election timeout, which a busy machine can exceed. */
  async lead(host: Host): Promise<void> {
    const transfer = () => this.output('cluster', 'transfer', addressOf(host));
    await eventually(`${host.name} to lead`, transfer, SOON.timeout);
  }

  /** Waits until the cluster is healthy and n1 leads it. */
  async settle(): Promise<void> {
    await this.untilHealthy();
    await this.lead(this.hosts[0]);
  }

  /** Returns the term of each member. */
  async terms(): Promise<number[]> {
    const described = await this.output('cluster', 'describe', '--json');
    const nodes: { state: { term: number } }[] = JSON.parse(described);
    return nodes.map(({ state }) => state.term);
  }
}

/** Returns what a command has printed. Fails the test with all of its output unless it has succeeded. */
export function outputOf({ code, stdout, stderr }: Finished): string {
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}
