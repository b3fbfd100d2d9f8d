/* A cluster with the secrets of the production recipe, whose data contains a marker that nobody without them may see. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { expect } from 'vitest';
import { connect } from '../../../dist/index.js';
import { ONE_BACKUP } from '../../support/backup-interval.ts';
import { filesContaining } from '../../support/files-containing.ts';
import { freeAddress } from '../../support/launch/free-port.js';
import { startNodeProcess } from '../../support/launch/program.js';
import { follow } from '../../support/processes/manual.ts';
import { answerOf, type Program } from '../../support/processes/program.ts';

export const MARKER = `confidential${randomBytes(8).toString('hex')}`;
export const PATIENCE = { timeout: 120_000, interval: 250 };

const SQL = 'select * from item';
/** The routes of the HTTP port, each with the body of its POST, or none for a GET. */
const REQUESTS: Readonly<Record<string, object | undefined>> = {
  '/': { statements: [SQL] },
  '/available': undefined,
  '/dashboard/': undefined,
  '/dashboard/api/sql': { database: 'app', sql: SQL },
  '/health': undefined,
  '/healthz': undefined,
  '/metrics': undefined,
  '/quorate/measurements': undefined,
  '/readyz': undefined,
  '/serving': undefined,
  '/v2/pipeline': { requests: [{ type: 'execute', stmt: { sql: SQL } }] },
};

export interface Host {
  /** The working directory of the host's commands, with the data directory `data`. */
  readonly home: string;
  address: string;
  readonly http: string;
  node?: Program | undefined;
}

export class MarkedCluster {
  readonly #root: string;
  /** The output of every node that has run. */
  readonly #logs: Program[] = [];
  readonly secrets: string;
  readonly backups: string;
  /** The hosts of the members. */
  hosts: Host[] = [];
  /** What stands for the manual's point in time. */
  time = '';

  constructor(root: string) {
    this.#root = root;
    this.secrets = join(root, 'secrets');
    this.backups = join(root, 'backups');
    fs.mkdirSync(this.secrets);
    for (const name of ['data.key', 'backup.key', 'admin.token'])
      fs.writeFileSync(this.secret(name), randomBytes(32).toString('hex'), { mode: 0o600 });
  }

  secret(name: string): string {
    return join(this.secrets, name);
  }

  get all(): string {
    return this.hosts.map(({ address }) => address).join();
  }

  get tls(): string[] {
    const [cert, key, ca] = ['cluster.crt', 'cluster.key', 'ca.crt'].map((name) =>
      this.secret(name),
    );
    return ['--cert', cert, '--key', key, '--ca', ca];
  }

  async newHost(name: string): Promise<Host> {
    const home = join(this.#root, name);
    fs.mkdirSync(home);
    return { home, address: await freeAddress(), http: await freeAddress() };
  }

  /** Starts a member with its usual options. */
  async start(host: Host, ...more: string[]): Promise<void> {
    const settings = {
      '--dir': 'data',
      '--address': host.address,
      '--peers': this.all,
      '--http': host.http,
      '--http-database': 'app',
      '--http-token-file': this.secret('admin.token'),
      '--key-file': this.secret('data.key'),
      '--backup-every': ONE_BACKUP.flag,
      '--backup-to': this.backups,
      '--backup-key-file': this.secret('backup.key'),
    };
    await this.run(host, [...Object.entries(settings).flat(), '--accept-tokens', ...more]);
  }

  /** Runs `quorate start` with these flags, and keeps its log. */
  async run(host: Host, flags: readonly string[]): Promise<void> {
    const common = ['--log-level', 'debug', '--log-format', 'json', '--election-timeout', '2s'];
    const options = { cwd: host.home, limitMs: PATIENCE.timeout };
    host.node = await startNodeProcess([...flags, ...this.tls, ...common], options);
    this.#logs.push(host.node);
  }

  async stop(host: Host, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    await host.node?.stop(signal);
    host.node = undefined;
  }

  /** Calls `use` with a client that has the certificate. */
  async asAdmin<T>(use: (db: ReturnType<typeof connect>) => Promise<T>): Promise<T> {
    const [cert, key, ca] = ['cluster.crt', 'cluster.key', 'ca.crt'].map((name) =>
      fs.readFileSync(this.secret(name), 'utf8'),
    );
    const db = connect({ servers: this.all.split(','), database: 'app', tls: { cert, key, ca } });
    return await use(db).finally(() => db.close());
  }

  /** Waits until `quorate status` reports OK. */
  async untilOk(): Promise<void> {
    const status = () => answerOf(['status', '-s', this.all, ...this.tls]);
    await expect.poll(status, PATIENCE).toMatchObject({ code: 0 });
  }

  /**
   * Runs commands of the manual on a host, with the keys that its text asks for. It leaves out `quorate start`, which
   * does not end. Returns what the operator sees.
   */
  async follow(block: string, host = this.hosts[0], local = {}): Promise<string> {
    const [dataKey, backupKey] = [this.secret('data.key'), this.secret('backup.key')];
    const script = block
      .replace(/^quorate start .*\n/gm, '')
      .replace(/^quorate (?:inspect|dump|recover) .*/gm, `$& --key-file ${dataKey}`)
      .replace(/^quorate recover .*/gm, `$& --backup-key-file ${backupKey}`);
    const variables = `ALL=${this.all}; TLS=(${this.tls.join(' ')})\n`;
    const finished = await follow(variables + script, host.home, {
      ...local,
      'n1:9001': host.address,
      '/mnt/backup/quorate': `${this.backups} --backup-key-file ${backupKey}`,
      '2026-12-20T14:35:00Z': this.time,
    });
    expect(finished, script + finished.stderr).toMatchObject({ code: 0 });
    return finished.stdout;
  }

  /** Returns the files, logs and answers to a caller without credentials in which the marker can be read. */
  async leaks(): Promise<string[]> {
    const logs = this.#logs.flatMap(({ output }) => output.split('\n'));
    const running = this.hosts.filter(({ node }) => node !== undefined);
    const asked = running.flatMap(({ http }) =>
      Object.entries(REQUESTS).map(
        async ([route, body]) => `${route}: ${await this.#ask(`https://${http}${route}`, body)}`,
      ),
    );
    const answers = await Promise.all(asked);
    return [
      ...filesContaining(this.#root, MARKER),
      ...[...logs, ...answers].filter((each) => each.includes(MARKER)),
    ];
  }

  #ask(url: string, body: object | undefined): Promise<string> {
    const options = {
      method: body === undefined ? 'GET' : 'POST',
      headers: { 'content-type': 'application/json' },
      ca: fs.readFileSync(this.secret('ca.crt')),
      agent: false,
    };
    return new Promise((resolve, reject) => {
      request(url, options, (response) => resolve(textOf(response)))
        .on('error', reject)
        .end(JSON.stringify(body));
    });
  }
}
