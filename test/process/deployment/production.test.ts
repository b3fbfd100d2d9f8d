import { execFile, execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { get } from 'node:https';
import { join } from 'node:path';
import process from 'node:process';
import { text as textOf } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePort } from '../../support/processes/processes.ts';
import { Program, quorate } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/*
 * Follows docs/operate/production.md with three processes. Only host names, ports and paths are replaced, and the
 * nodes get the memory of a small host, so that the notes outgrow it.
 */

const pathOf = (path: string) => fileURLToPath(new URL(`../../../${path}`, import.meta.url));
const EXAMPLE = pathOf('examples/production');
const [PAGE] = fs
  .readFileSync(pathOf('docs/operate/production.md'), 'utf8')
  .split('## Separate nodes');
const COMMANDS = PAGE.replaceAll('\\\n', '').split('\n');
const CLUSTER = /^CLUSTER=\((.*)\)$/m.exec(PAGE)?.[1] ?? '';
const CLUSTER_IN_COMMANDS = /"\$\{CLUSTER\[@]}"/;
const UNIT = fs.readFileSync(join(EXAMPLE, 'notes.service'), 'utf8');
const PATIENT = { timeout: 120_000, interval: 500 };
const MEMORY_BYTES = 32 * 2 ** 20;

const root = directoryForFile('production');
const [secrets, release, backups] = ['secrets', 'release', 'backups'].map((name) =>
  join(root, name),
);
const hosts: Host[] = [];

interface Note {
  readonly id: string;
  readonly text: string;
}

class Host {
  readonly state = fs.mkdtempSync(join(root, 'state-'));
  readonly name: string;
  /** The local port for each port on the page. */
  readonly ports: Readonly<Record<string, number>>;
  program!: Program;

  constructor(name: string, ports: Host['ports']) {
    this.name = name;
    this.ports = ports;
  }

  /** Returns a line of the page as it applies to this host. */
  local(line: string): string {
    return line
      .replace('%H', this.name)
      .replace(/n(\d):9001/g, (_, number) => `127.0.0.1:${hosts[number - 1].ports[9001]}`)
      .replace(/(?<=0\.0\.0\.0:|PORT=)\d+/g, (port) => `${this.ports[port]}`)
      .replaceAll('0.0.0.0', '127.0.0.1')
      .replaceAll('/etc/notes', secrets)
      .replaceAll('/var/lib/notes', this.state);
  }

  start(): void {
    const lines = [...UNIT.matchAll(/^Environment=(.*)$/gm)].map(([, line]) => this.local(line));
    const pairs = lines.flatMap((line) => line.split(' ')).map((pair) => pair.split('='));
    const env = {
      ...Object.fromEntries(pairs),
      QUORATE_BACKUP_TO: backups,
      QUORATE_MEMORY: String(MEMORY_BYTES),
    };
    const command = [process.execPath, join(EXAMPLE, 'service.mjs')];
    this.program = new Program(command, { cwd: release, env });
  }

  /** Returns the status of a route of the service; undefined = it does not listen. */
  async check(path: string): Promise<number | undefined> {
    return (await fetch(`http://127.0.0.1:${this.ports[3000]}${path}`).catch(() => undefined))
      ?.status;
  }

  /** Like `check`, for a route of the node's HTTPS port. */
  async checkNode(path: string): Promise<number | undefined> {
    return (await this.#getFromNode(path).catch(() => undefined))?.resume().statusCode;
  }

  /** Returns the number of pages that the node has read from its disk. */
  async pagesRead(): Promise<number> {
    const token = fs.readFileSync(join(secrets, 'admin.token'), 'utf8').trim();
    const response = await this.#getFromNode('/metrics', { authorization: `Bearer ${token}` });
    return Number(/^quorate_pages_read_total (\d+)$/m.exec(await textOf(response))?.[1]);
  }

  #getFromNode(path: string, headers: OutgoingHttpHeaders = {}): Promise<IncomingMessage> {
    const ca = fs.readFileSync(join(secrets, 'cluster.crt'));
    const options = { ca, servername: this.name, headers };
    return new Promise((resolve, reject) => {
      get(`https://127.0.0.1:${this.ports[8080]}${path}`, options, resolve).on('error', reject);
    });
  }

  notes(id = '', init: RequestInit = {}): Promise<Response> {
    return fetch(`http://127.0.0.1:${this.ports[3000]}/notes${id && `/${id}`}`, init);
  }
}

/** Runs the command of the page that begins with this text, on n1. */
function run(beginning: string) {
  const [line] = COMMANDS.filter((each) => each.startsWith(beginning));
  const plain = line
    .replace(/ +#.*/, '')
    .replace(CLUSTER_IN_COMMANDS, CLUSTER)
    .replace('$QUORATE_BACKUP_TO', backups);
  const words =
    hosts[0]
      .local(plain)
      .replace('-m drizzle', `-m ${release}/drizzle`)
      .match(/'.*'|\S+/g) ?? [];
  return quorate(words.slice(1).map((word) => word.replaceAll("'", '')));
}

const status = async () => (await run('quorate status')).stdout;

async function untilHealthy(): Promise<void> {
  for (const host of hosts) await expect.poll(() => host.check('/readyz'), PATIENT).toBe(200);
  await expect.poll(status, PATIENT).toMatch(/^OK: .*3 of 3 voters/);
}

/** Runs the page's deployment loop in a shell. */
async function deploymentLoop(host: Host): Promise<void> {
  const [line] = COMMANDS.filter((each) => each.startsWith('until '));
  const loop = host.local(
    line.replace(CLUSTER_IN_COMMANDS, CLUSTER).replace(':3000', `:${host.ports[3000]}`),
  );
  const alias = `quorate() { '${process.execPath}' '${pathOf('bin/quorate.js')}' "$@"; }`;
  const env = { ...process.env, no_proxy: '127.0.0.1' };
  await promisify(execFile)('sh', ['-c', `${alias}; ${loop}`], { env, timeout: PATIENT.timeout });
}

/** The notes that were acknowledged. The service lists at most 100. */
const written: Note[] = [];

/** Writes a note as a client should: after a 503 or a lost connection, it tries the next instance. */
async function write(length = 10_001): Promise<void> {
  const id = `note-${written.length}`;
  const text = createHash('shake256', { outputLength: length })
    .update(id)
    .digest('base64')
    .slice(0, length);
  for (let i = written.length; ; i++) {
    const response = await hosts[i % 3]
      .notes(id, { method: 'PUT', body: text })
      .catch(() => undefined);
    if (response?.status === 204) break;
    expect([503, undefined]).toContain(response?.status);
  }
  written.push({ id, text });
}

async function writeThree(): Promise<void> {
  for (let i = 0; i < 3; i++) await write();
}

/** Checks that an instance lists exactly the notes that were written. */
async function expectAllNotesOn(host: Host): Promise<void> {
  const response = await host.notes();
  expect(response.status, host.program.output).toBe(200);
  const listed = (await response.json()) as Note[];
  expect(listed.map(({ id }) => id)).toEqual(written.map(({ id }) => id));
  // Only ids are shown, because a text has up to a megabyte.
  const wrong = listed.filter(({ text }, i) => text !== written[i].text);
  expect(wrong.map(({ id }) => id)).toEqual([]);
}

/** Adds a migration to the release, as drizzle-kit would. */
function addMigration(tag: string, sql: string): void {
  fs.writeFileSync(join(release, `drizzle/${tag}.sql`), sql);
  const path = join(release, 'drizzle/meta/_journal.json');
  const journal = JSON.parse(fs.readFileSync(path, 'utf8'));
  const last = journal.entries.at(-1);
  journal.entries.push({ ...last, idx: last.idx + 1, when: last.when + 1, tag });
  fs.writeFileSync(path, JSON.stringify(journal));
}

beforeAll(async () => {
  fs.mkdirSync(secrets);
  const script = COMMANDS.filter((line) => /^(openssl|cp) /.test(line)).join('\n');
  execFileSync('sh', ['-ec', script], { cwd: secrets, stdio: 'ignore' });
  fs.cpSync(join(EXAMPLE, 'drizzle'), join(release, 'drizzle'), { recursive: true });
  for (const name of ['n1', 'n2', 'n3']) {
    const ports = { 3000: await freePort(), 8080: await freePort(), 9001: await freePort() };
    hosts.push(new Host(name, ports));
  }
});

afterAll(async () => {
  await Program.killAll();
});

test('the page shows the files of the example', () => {
  expect(PAGE).toContain(fs.readFileSync(join(EXAMPLE, 'service.mjs'), 'utf8'));
  expect(PAGE).toContain(UNIT);
});

test('an instance waits for the others and can be stopped meanwhile; three form an encrypted cluster', async () => {
  const [first] = hosts;
  first.start();
  await first.program.says('waiting for a cluster');
  expect([await first.checkNode('/healthz'), await first.checkNode('/serving')]).toEqual([
    200, 503,
  ]);
  expect(await first.check('/serving')).toBeUndefined();
  expect(await first.program.stop()).toMatchObject({ signal: 'SIGTERM' });
  for (const host of hosts) host.start();
  await untilHealthy();
  expect(await status()).toMatch(/( key \w{16}.*){3}/s);
  await writeThree();
  await expectAllNotesOn(hosts[2]);
});

test('a release with a migration is rolled out while clients write, with more data than memory', async () => {
  // The lengths leave every remainder, so SQLite reads the pages of these values into buffers of every alignment.
  for (let length = 4_099; length < 1_100_000; length += 15_013) await write(length);
  const bytes = written.reduce((sum, { text }) => sum + text.length, 0);
  expect(bytes).toBeGreaterThan(MEMORY_BYTES);
  addMigration('0001_author', 'ALTER TABLE `note` ADD `author` text;');
  expect(await run('quorate migrate check')).toMatchObject({ code: 0 });
  for (const host of hosts) {
    const [stopped] = await Promise.all([host.program.stop(), writeThree()]);
    expect(stopped.code).toBe(0);
    host.start();
    await deploymentLoop(host);
    await expectAllNotesOn(host);
    await expect.poll(() => host.pagesRead(), PATIENT).toBeGreaterThan(0);
  }
  await untilHealthy();
  expect(await run('quorate migrate check')).toMatchObject({
    code: 0,
    stdout: expect.not.stringContaining('0001_author'),
  });
});

test('a migration that breaks the old release is applied when the last host is restarted', async () => {
  addMigration('0002_no_author', 'ALTER TABLE `note` DROP COLUMN `author`;');
  expect(await run('quorate migrate check')).toMatchObject({ code: 3 });
  const deploy = async (host: Host): Promise<void> => {
    expect(await host.program.stop()).toMatchObject({ code: 0 });
    host.start();
    await deploymentLoop(host);
  };
  await deploy(hosts[0]);
  await deploy(hosts[1]);
  const serving = () => Promise.all(hosts.map((host) => host.check('/serving')));
  await expect.poll(serving, PATIENT).toEqual([503, 503, 200]);
  expect(await status()).toMatch(/^NOT OK/);
  await deploy(hosts[2]);
  await untilHealthy();
  await expectAllNotesOn(hosts[0]);
});

test('a restore is rehearsed, and the cluster is restored after all disks are lost', async () => {
  const writtenAt = Date.now();
  const archivedTo = async () =>
    Date.parse(/archived up to (\S+Z)/.exec(await status())?.[1] ?? '');
  await expect.poll(archivedTo, PATIENT).toBeGreaterThan(writtenAt);
  expect((await run('quorate shell --backup')).stdout).toMatch(
    new RegExp(`\\b${written.length}\\b`),
  );
  await Program.killAll();
  for (const { state } of hosts) fs.rmSync(join(state, 'data'), { recursive: true });
  expect(await run('quorate restore --dir')).toMatchObject({ code: 0 });
  for (const host of hosts) host.start();
  await untilHealthy();
  await write();
  await expectAllNotesOn(hosts[1]);
});
