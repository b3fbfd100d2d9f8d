import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { POSTGRES_SCHEMA } from '../load/postgres-works.ts';
import { WorkerProcess } from '../load/worker-process.ts';
import { type Conditions, NODES } from './cluster.ts';
import { Hosts, portOf } from './hosts.ts';
import { DRIZZLE, install } from './peer-packages.ts';
import type { Certificate } from './secrets.ts';
import { ServerProcess } from './server-process.ts';

export const POSTGRES = 'PostgreSQL';

const run = promisify(execFile);
const DEBIAN = '/usr/lib/postgresql';
const CLIENT_VERSION = '8.23.1';
const START_MS = 60_000;
/** PostgreSQL refuses to run as root. */
const IS_ROOT = process.getuid?.() === 0;
const USER = IS_ROOT ? ['--reuid=nobody', '--regid=nogroup', '--clear-groups'] : [];

/** A pg_hba.conf that refuses connections without TLS. */
const ONLY_TLS = 'hostssl all,replication all 127.0.0.1/32 scram-sha-256\n';

export interface PostgresOptions {
  /** Settings that differ from the defaults, as `NAME=VALUE`. */
  readonly settings?: readonly string[];
  /** Number of the application's processes; 1 by default. */
  readonly instances?: number;
  /** With it, the servers accept only TLS, from clients and from each other. */
  readonly tls?: Certificate;
}

/**
 * A primary and two standbys on loopback. A commit waits until one standby has synced it, so it
 * is on two of three disks, as in a cluster of Quorate.
 */
export class PostgresCluster {
  readonly hosts: Hosts;
  /** The processes of the application. */
  readonly instances: WorkerProcess[] = [];
  readonly #directory: string;
  readonly #servers: ServerProcess[] = [];
  /** Tells PostgreSQL's programs how to reach the primary. */
  #env: Readonly<Record<string, string>> = {};

  private constructor(directory: string, hosts: Hosts) {
    this.#directory = resolve(directory);
    this.hosts = hosts;
  }

  /** Returns a cluster that has not been started yet. */
  static async on(directory: string, conditions: Conditions): Promise<PostgresCluster> {
    return new PostgresCluster(directory, await Hosts.start(`${directory}-hosts`, conditions));
  }

  /** Starts the servers and the client, and fills the tables. Call `stop` also if this throws. */
  async start({ settings = [], instances = 1, tls }: PostgresOptions = {}): Promise<void> {
    const programs = programDirectory();
    const installed = await install('pg', CLIENT_VERSION, [DRIZZLE]);
    const { nodes, processOptions } = this.hosts;
    const ports = nodes.map(({ bind }) => portOf(bind));
    const password = randomUUID();
    const env = {
      PGHOST: '127.0.0.1',
      // The client and the standbys reach the primary as other hosts do.
      PGPORT: portOf(nodes[0]?.address ?? ''),
      PGUSER: 'bench',
      PGPASSWORD: password,
      PGDATABASE: 'postgres',
    };
    this.#env = env;
    await this.#createDirectory({ password, ...(tls && { ...tls, access: ONLY_TLS }) });
    const secure = tls === undefined ? [] : tlsSettings(this.#directory);
    const passwordFile = `--pwfile=${this.#directory}/password`;
    for (const [i, port] of ports.entries()) {
      const data = join(this.#directory, String(i));
      if (i === 0)
        await this.#tool(
          'initdb',
          '-D',
          data,
          '-U',
          'bench',
          '-A',
          'scram-sha-256',
          '-E',
          'UTF8',
          passwordFile,
        );
      else
        await this.#tool('pg_basebackup', '-D', data, '--write-recovery-conf', '--checkpoint=fast');
      const all = [...settingsOf(i, port), ...secure, ...settings];
      const args = ['-D', data, ...all.flatMap((setting) => ['-c', setting])];
      // After SIGQUIT the server ends its own processes and frees its shared memory.
      this.#servers.push(
        new ServerProcess(POSTGRES, join(programs, 'postgres'), args, {
          ...processOptions,
          // A standby gives up TLS if it cannot look for a certificate in its home directory.
          env: { ...processOptions.env, HOME: this.#directory },
          signal: 'SIGQUIT',
          user: USER,
        }),
      );
      await this.#until(async () => (await this.#tool('pg_isready', '-p', port)) !== '');
    }
    const standbys =
      "select count(*) from pg_stat_replication where sync_state = 'quorum' and state = 'streaming'";
    await this.#until(async () => (await this.query(0, standbys)) === String(NODES - 1));
    const program = '../servers/postgres-client.js';
    // PostgreSQL's own programs use TLS whenever the server offers it, but `pg` must be told to.
    const options = { ...processOptions, env: { ...env, ...(tls && { PGSSLMODE: 'no-verify' }) } };
    while (this.instances.length < instances)
      this.instances.push(await WorkerProcess.startWith(options, program, installed));
    await this.client.ask({ order: 'run', sql: POSTGRES_SCHEMA });
  }

  /** Runs a statement on a server, of which 0 is the primary. Resolves to its result as text. */
  query(server: number, sql: string): Promise<string> {
    return this.#tool('psql', '-p', portOf(this.hosts.nodes[server].bind), '-XAtc', sql);
  }

  async #tool(name: string, ...args: string[]): Promise<string> {
    const options = { cwd: '/', env: { PATH: process.env.PATH, ...this.#env } };
    const program = join(programDirectory(), name);
    return (await run('setpriv', [...USER, program, ...args], options)).stdout.trim();
  }

  async #createDirectory(files: Readonly<Record<string, string>>): Promise<void> {
    mkdirSync(this.#directory, { mode: 0o700 });
    for (const [name, text] of Object.entries(files))
      writeFileSync(join(this.#directory, name), text, { mode: 0o600 });
    if (!IS_ROOT) return;
    await run('chown', ['-R', 'nobody:nogroup', this.#directory]);
    await run('setpriv', [...USER, 'test', '-w', this.#directory]).catch(() => {
      throw new Error(
        `it runs as the user nobody, who cannot reach ${this.#directory}; choose another --dir`,
      );
    });
  }

  async #until(isReady: () => Promise<boolean>): Promise<void> {
    const end = performance.now() + START_MS;
    while (!(await isReady().catch(() => false))) {
      if (this.#servers.some(({ alive }) => !alive))
        throw new Error('a server ended while it started');
      if (performance.now() > end) throw new Error(`not ready after ${START_MS / 1_000} s`);
      await sleep(100);
    }
  }

  get client(): WorkerProcess {
    if (this.instances.length === 0) throw new Error('PostgreSQL has not been started');
    return this.instances[0];
  }

  /** Returns the processes of all servers, and of the application, whose work Quorate does in the process of a node. */
  pids(): number[] {
    return [
      ...this.instances.map(({ pid }) => pid),
      ...this.#servers.flatMap(({ pid }) => [pid, ...lastingChildren(pid)]),
    ];
  }

  async stop(): Promise<void> {
    await Promise.all(this.instances.map((instance) => instance.kill()));
    await Promise.all(this.#servers.map((server) => server.kill()));
    await this.hosts.close();
  }
}

function settingsOf(index: number, port: string): string[] {
  return [
    `port=${port}`,
    'listen_addresses=127.0.0.1',
    'unix_socket_directories=',
    `cluster_name=node${index}`,
    'synchronous_standby_names=ANY 1 (node1, node2)',
    'log_min_messages=panic',
  ];
}

function tlsSettings(directory: string): string[] {
  return [
    'ssl=on',
    `ssl_cert_file=${directory}/cert`,
    `ssl_key_file=${directory}/key`,
    `hba_file=${directory}/access`,
  ];
}

/** Returns the programs of the newest PostgreSQL that Debian has installed. */
function programDirectory(): string {
  const versions = existsSync(DEBIAN) ? readdirSync(DEBIAN) : [];
  const directory = versions
    .toSorted((a, b) => Number(b) - Number(a))
    .map((version) => join(DEBIAN, version, 'bin'))
    .find((bin) => existsSync(join(bin, 'postgres')));
  if (directory === undefined)
    throw new Error("not installed: it needs Debian's package postgresql");
  return directory;
}

/** Leaves out the workers of autovacuum, which may end before their resources have been read. */
function lastingChildren(pid: number): number[] {
  const read = (path: string): string => {
    try {
      return readFileSync(path, 'utf8');
    } catch {
      return '';
    }
  };
  return readdirSync('/proc')
    .map(Number)
    .filter((child) => child > 0 && read(`/proc/${child}/status`).includes(`\nPPid:\t${pid}\n`))
    .filter((child) => !read(`/proc/${child}/cmdline`).includes('autovacuum worker'));
}
