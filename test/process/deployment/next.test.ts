import * as fs from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, onTestFailed, test } from 'vitest';
import { connect } from '../../../dist/index.js';
import { IS_FULL_RUN } from '../../support/full-run.ts';
import { copyPackage } from '../../support/launch/copy-package.js';
import { npmInstall } from '../../support/processes/packages.ts';
import { eventually, freePort } from '../../support/processes/processes.ts';
import { Program, quorate } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* The example for Next.js, built from the tarball, on three instances with TLS and backups. Its clients never retry. */

const pathOf = (path: string) => fileURLToPath(new URL(`../../../${path}`, import.meta.url));
const PACKAGES = [
  'next@16.5.3',
  'react@19.3.1',
  'react-dom@19.3.1',
  'kysely@0.29.10',
  'typescript@7.1.2',
  '@types/node@26.6.13',
  '@types/react@19.3.5',
];
const [CERT, KEY] = ['crt', 'key'].map((ending) => pathOf(`testdata/tls/shared.${ending}`));
const PATIENT = { timeout: 180_000, interval: 250 };
const BUILD_MS = 900_000;

const root = directoryForFile('next');
const [project, backups] = ['notes', 'backups'].map((name) => join(root, name));
const instances: Instance[] = [];
const acknowledged: string[] = [];
const errors: string[] = [];

afterAll(() => Program.killAll());

class Instance {
  readonly address: string;
  readonly #port: number;
  program!: Program;
  answers = 0;
  #requests = 0;
  #isLoaded = false;
  #isKilled = false;
  #clients: Promise<void>[] = [];

  constructor(address: string, port: number) {
    this.address = address;
    this.#port = port;
  }

  /** Runs a command of Next.js with this instance's variables. */
  next(...args: readonly string[]): Program {
    const env = {
      NODE_ENV: undefined,
      NEXT_TELEMETRY_DISABLED: '1',
      QUORATE_DIR: join(root, `data-${this.#port}`),
      QUORATE_ADDRESS: this.address,
      QUORATE_PEERS: instances.map(({ address }) => address).join(),
      QUORATE_CERT: CERT,
      QUORATE_KEY: KEY,
      QUORATE_BACKUP_TO: backups,
      QUORATE_BACKUP_EVERY: '1h',
    };
    return new Program([process.execPath, 'node_modules/.bin/next', ...args], {
      cwd: project,
      env,
    });
  }

  fetch(path: string, init: RequestInit = {}): Promise<Response> {
    return fetch(`http://127.0.0.1:${this.#port}${path}`, {
      ...init,
      headers: { connection: 'close' },
    });
  }

  async start(): Promise<void> {
    this.program = this.next('start', '-H', '127.0.0.1', '-p', `${this.#port}`);
    for (const path of ['/readyz', '/serving'])
      await expect.poll(async () => (await this.fetch(path)).status, PATIENT).toBe(200);
    this.#isLoaded = true;
    this.#isKilled = false;
    this.#clients = [1, 2].map(async () => {
      while (this.#isLoaded) {
        await this.#send(`${this.#port}-${this.#requests++}`, false);
        await delay(20);
      }
    });
  }

  /** Keeps the transaction of one request open during `work`. */
  async holdRequest(work: () => Promise<unknown>): Promise<void> {
    const text = `${this.#port}-${this.#requests++}`;
    const answered = this.#send(text, true);
    await this.program.says(`holds ${text}`);
    await work();
    this.program.signal('SIGUSR2');
    await answered;
  }

  async unload(): Promise<void> {
    this.#isLoaded = false;
    await Promise.all(this.#clients);
  }

  /** Stops the instance as a deploy does: it gets no new requests, but one is still running. */
  async stop(): Promise<void> {
    await this.unload();
    await this.holdRequest(async () => {
      this.program.signal('SIGTERM');
      await expect.poll(() => this.fetch('/serving').catch(() => 'closed'), PATIENT).toBe('closed');
    });
    // Next.js exits with 128 plus the number of the signal.
    expect(await this.program.finish()).toMatchObject({ code: 143 });
  }

  async kill(): Promise<void> {
    this.#isKilled = true;
    await Promise.all([this.program.stop('SIGKILL'), this.unload()]);
  }

  async #send(text: string, holds: boolean): Promise<void> {
    try {
      const { status } = await this.fetch('/drill', {
        method: 'POST',
        body: JSON.stringify({ text, holds }),
      });
      if (status !== 200) errors.push(`${text}: ${status}\n${this.program.stderr}`);
      acknowledged.push(text, `${text} transaction`);
      if (holds) acknowledged.push(`${text} after`);
      this.answers++;
    } catch (error) {
      if (!this.#isKilled) errors.push(`${text}: ${error}`);
    }
  }
}

async function install(): Promise<void> {
  fs.cpSync(pathOf('examples/next-kysely'), project, { recursive: true });
  fs.cpSync(pathOf('test/process/deployment/next-route.js'), join(project, 'app/drill/route.js'));
  fs.writeFileSync(join(project, 'package.json'), '{ "type": "module" }');
  // Packing the checkout itself would build it again, while other tests use that build.
  const staged = join(root, 'package');
  const { scripts: _scripts, ...manifest } = JSON.parse(
    fs.readFileSync(pathOf('package.json'), 'utf8'),
  );
  copyPackage(staged, { folders: ['bin', 'dist'] });
  fs.writeFileSync(join(staged, 'package.json'), JSON.stringify(manifest));
  const packed = await new Program(['npm', 'pack', '--silent'], { cwd: staged }).finish(BUILD_MS);
  expect(packed).toMatchObject({ code: 0 });
  const tarball = join(staged, packed.stdout.trim());
  expect(await npmInstall(project, ['--ignore-scripts', tarball, ...PACKAGES])).toMatchObject({
    code: 0,
  });
}

async function untilAnswering(some: readonly Instance[]): Promise<void> {
  const before = some.map(({ answers }) => answers);
  await expect
    .poll(() => some.every(({ answers }, at) => answers >= before[at] + 10), PATIENT)
    .toBe(true);
}

test.runIf(IS_FULL_RUN)(
  'a deploy and a killed leader fail and double nothing',
  { timeout: 2 * BUILD_MS },
  async () => {
    onTestFailed(() => console.error(instances.map(({ program }) => program?.stderr).join('\n')));
    for (let i = 0; i < 3; i++)
      instances.push(new Instance(`127.0.0.1:${await freePort()}`, await freePort()));
    await install();
    const built = await instances[0].next('build').finish(BUILD_MS);
    expect(built.code, built.stdout + built.stderr).toBe(0);
    expect(fs.readdirSync(root).sort()).toEqual(['notes', 'package']);

    const servers = instances.map(({ address }) => address);
    const tls = { cert: fs.readFileSync(CERT), key: fs.readFileSync(KEY) };
    const cluster = ['-s', servers.join(), '--cert', CERT, '--key', KEY];
    const status = async () => (await quorate(['status', ...cluster])).stdout;
    const untilHealthy = async (): Promise<void> => {
      await expect.poll(status, PATIENT).toContain('3 of 3 voters are healthy');
      await untilAnswering(instances);
    };
    await Promise.all(instances.map((each) => each.start()));
    await untilHealthy();

    fs.writeFileSync(
      join(project, 'migrations/0002_author.sql'),
      'ALTER TABLE note ADD author TEXT;',
    );
    for (const instance of instances) {
      await instance.stop();
      await instance.start();
      await untilHealthy();
    }

    await using database = connect({ servers, tls, database: 'notes' });
    const { address } = await eventually('a leader', () => database.cluster.leader());
    const leader = instances[servers.indexOf(address)];
    const survivors = instances.filter((each) => each !== leader);
    await survivors[0].holdRequest(() => leader.kill());
    await untilAnswering(survivors);
    await leader.start();
    await untilHealthy();
    await Promise.all(instances.map((each) => each.unload()));

    expect(errors).toEqual([]);
    const notes = 'select text, author from note order by id';
    const rows = await database.query<{ text: string }>(notes);
    const stored = new Set(rows.map(({ text }) => text));
    expect(stored.size).toBe(rows.length);
    expect(acknowledged.filter((text) => !stored.has(text))).toEqual([]);
    expect(await (await leader.fetch('/')).text()).toContain(rows.at(-1)?.text);

    const writtenAt = Date.now();
    const archivedTo = async () =>
      Date.parse(/archived up to (\S+Z)/.exec(await status())?.[1] ?? '');
    await expect.poll(archivedTo, PATIENT).toBeGreaterThan(writtenAt);
    expect(
      await quorate(['restore', ...cluster, '--only', 'notes', '--as', 'restored', backups]),
    ).toMatchObject({ code: 0 });
    await using restored = connect({ servers, tls, database: 'restored' });
    expect(await restored.query(notes)).toEqual(rows);
  },
);
