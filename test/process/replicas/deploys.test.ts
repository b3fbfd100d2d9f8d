import * as fs from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, onTestFailed, onTestFinished, test } from 'vitest';
import { connect } from '../../../dist/index.js';
import { IS_FULL_RUN } from '../../support/full-run.ts';
import { eventually, freeAddress, freePort } from '../../support/processes/processes.ts';
import { answerOf, Program, startProgram } from '../../support/processes/program.ts';
import { CERT, KEY, SOON, TLS, TLS_FLAGS } from '../../support/processes/replicas.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* The service of examples/production runs as two disposable instances, each with a replica, and reads with `lease`. */

const CHECKOUT = fileURLToPath(new URL('../../..', import.meta.url));
const [RENAME, KILLED_LEADER, BREAKING] = [3, 5, 8];
/** The example lists only its first hundred notes. */
const ROUTE = `import { eq } from 'drizzle-orm';
app.get('/notes/:id', async (c) => c.json(await db.select().from(note).where(eq(note.id, c.req.param('id')))));`;

interface Instance {
  readonly program: Program;
  readonly url: string;
  /** The address of its replica. */
  readonly address: string;
}

const root = directoryForFile('replica-deploys');
const [application, scratch] = [join(root, 'application'), join(root, 'scratch')];
const peers = [await freeAddress(), await freeAddress(), await freeAddress()];
const started: Program[] = [];

afterAll(() => Program.killAll());

function edit(file: string, change: (text: string) => string): void {
  const path = join(application, file);
  fs.writeFileSync(path, change(fs.readFileSync(path, 'utf8')));
}

function install(): void {
  fs.cpSync(join(CHECKOUT, 'examples/production'), application, { recursive: true });
  fs.symlinkSync(join(CHECKOUT, 'node_modules'), join(root, 'node_modules'));
  fs.mkdirSync(join(application, 'node_modules'));
  fs.symlinkSync(CHECKOUT, join(application, 'node_modules/quorate'));
  edit('service.mjs', (text) => text + ROUTE);
}

function addMigration(tag: string, sql: string): void {
  fs.writeFileSync(join(application, `drizzle/${tag}.sql`), sql);
  edit('drizzle/meta/_journal.json', (text) => {
    const journal = JSON.parse(text);
    const last = journal.entries.at(-1);
    journal.entries.push({ ...last, idx: last.idx + 1, when: last.when + 1, tag });
    return JSON.stringify(journal);
  });
}

async function startMember(at: number): Promise<Program> {
  const flags = [
    ...TLS_FLAGS,
    '--peers',
    peers.join(),
    '--election-timeout=5s',
    '--snapshot-threshold=512',
    '--snapshot-trailing=512',
  ];
  const { program } = await startProgram(join(root, `${at}`), flags, peers[at]);
  started.push(program);
  return program;
}

async function untilOk(url: string): Promise<void> {
  await expect.poll(async () => (await fetch(url)).status, SOON).toBe(200);
}

async function startInstance(release: number): Promise<Instance> {
  const [port, address] = [await freePort(), await freeAddress()];
  const env = {
    QUORATE_REPLICA: '1',
    QUORATE_SERVERS: peers.join(),
    QUORATE_CERT: CERT,
    QUORATE_KEY: KEY,
    QUORATE_ADDRESS: address,
    QUORATE_ELECTION_TIMEOUT: '5s',
    QUORATE_DIR: scratch,
    RELEASE: `${release}`,
    HOST: '127.0.0.1',
    PORT: `${port}`,
  };
  const program = new Program([process.execPath, 'service.mjs'], { cwd: application, env });
  started.push(program);
  const url = `http://127.0.0.1:${port}`;
  await untilOk(`${url}/readyz`);
  return { program, url, address };
}

/** Writes each note through one instance, and at once reads it through all. */
class Load {
  /** The instances that get requests. */
  readonly urls = new Set<string>();
  readonly acknowledged: string[] = [];
  /** Stale reads, and errors other than those that the client may retry. */
  readonly faults: string[] = [];
  reads = 0;
  #sent = 0;
  #isStopped = false;
  readonly #clients = [this.#run(), this.#run()];

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      await delay(200);
      if (this.urls.size === 0) continue;
      const id = `${++this.#sent}`;
      const url = [...this.urls][this.#sent % this.urls.size];
      if ((await this.#ask(`${url}/notes/${id}`, { method: 'PUT', body: id })) === undefined)
        continue;
      this.acknowledged.push(id);
      await Promise.all([...this.urls].map((each) => this.#read(each, id)));
    }
  }

  async #read(url: string, id: string): Promise<void> {
    const body = await this.#ask(`${url}/notes/${id}`);
    if (body === JSON.stringify([{ id, text: id }])) this.reads++;
    else if (body !== undefined) this.faults.push(`${url} read ${body} for ${id}`);
  }

  async #ask(url: string, init?: RequestInit): Promise<string | undefined> {
    const response = await fetch(url, init).catch(() => undefined);
    if (response?.ok) return await response.text().catch(() => undefined);
    if (response !== undefined && response.status !== 503)
      this.faults.push(`${url} answered ${response.status}`);
    return undefined;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#clients);
  }
}

test.runIf(IS_FULL_RUN)(
  'ten deploys under load give no stale read, lose no write, and leave three members',
  { timeout: 900_000 },
  async () => {
    onTestFailed(() => console.error(started.map(({ stderr }) => stderr).join('\n')));
    install();
    const members = await Promise.all([0, 1, 2].map(startMember));
    await using operator = connect({ servers: peers, database: 'notes', tls: TLS });
    const { cluster } = operator;
    const leader = async () => (await eventually('a leader', () => cluster.leader())).address;
    const statusOf = ({ address }: Instance) => cluster.status(address);
    const load = new Load();
    onTestFinished(() => load.stop());
    const advance = () => expect.poll(() => load.reads, SOON).toBeGreaterThan(load.reads + 30);
    const route = async ({ url }: Instance): Promise<void> => {
      await untilOk(`${url}/serving`);
      load.urls.add(url);
    };
    let instances = await Promise.all([0, 0].map(startInstance));
    await Promise.all(instances.map(route));

    for (let release = 1; release <= 10; release++) {
      if (release === RENAME) {
        addMigration('0001_body', 'ALTER TABLE `note` RENAME COLUMN `text` TO `body`;');
        edit('tables.mjs', (text) => text.replace('text: text()', "text: text('body')"));
      }
      if (release === BREAKING)
        addMigration(
          '0002_unique',
          '-- quorate: kind=breaking\nCREATE UNIQUE INDEX `once` ON `note` (`body`);',
        );
      const old = instances;
      instances = await Promise.all([release, release].map(startInstance));
      if (release === BREAKING)
        expect((await fetch(`${instances[0].url}/serving`)).status).toBe(503);
      else await Promise.all(instances.map(route));
      if (release === KILLED_LEADER) {
        const at = peers.indexOf(await leader());
        await members[at].stop('SIGKILL');
        await advance();
        members[at] = await startMember(at);
      }
      await advance();
      for (const { program, url } of old) {
        if (release % 2 === 0) await program.stop('SIGKILL');
        else expect(await program.stop()).toMatchObject({ code: 0 });
        load.urls.delete(url);
      }
      await Promise.all(instances.map(route));
      for (const each of instances)
        await expect
          .poll(() => statusOf(each), SOON)
          .toMatchObject({
            replica: { state: 'current' },
            counters: { leasedReads: expect.toSatisfy((n) => n > 0) },
          });
      await advance();
      expect(load.faults).toEqual([]);
    }

    await load.stop();
    expect(load.faults).toEqual([]);
    const stored = new Set(
      (await operator.query('SELECT body FROM note INDEXED BY once')).map(({ body }) => body),
    );
    expect(load.acknowledged.filter((id) => !stored.has(id))).toEqual([]);
    await expect
      .poll(() => answerOf(['status', '-s', peers.join(), ...TLS_FLAGS]), SOON)
      .toEqual({ code: 0, said: expect.stringMatching(/^OK/m) });
    expect((await cluster.members()).map(({ role }) => role)).toEqual(['voter', 'voter', 'voter']);
  },
);
