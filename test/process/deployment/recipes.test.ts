import { setTimeout as delay } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { connect } from '../../../dist/index.js';
import { IS_FULL_RUN } from '../../support/full-run.ts';
import { caughtUp, votersAmong } from '../../support/processes/members.ts';
import type { Program } from '../../support/processes/program.ts';
import { freeVariables, Project, type Variables } from './recipes/project.ts';

/* Three instances of a service on the set-up of each page in docs/integrations, whose clients never retry. */

const ORMS = IS_FULL_RUN
  ? ['drizzle', 'knex', 'kysely', 'prisma', 'sequelize', 'typeorm']
  : ['drizzle'];
const RUNS = ORMS.flatMap((orm) => ['default', 'concurrent'].map((mode) => [orm, mode]));
const PATIENT = { timeout: 60_000 };
const MIGRATION = `ALTER TABLE note ADD author text DEFAULT 'nobody' NOT NULL;
  CREATE INDEX note_text ON note (text);`;

type Route = 'single' | 'transaction' | 'held';

/** The rows of each request, by what its client has learned. */
interface Ledger {
  readonly acknowledged: string[][];
  /** Their instance was stopped before it answered. */
  readonly unanswered: string[][];
  readonly errors: string[];
}

class Instance {
  readonly variables: Variables;
  readonly #ledger: Ledger;
  program!: Program;
  answers = 0;
  #requests = 0;
  #isStopping = false;
  #clients: Promise<void>[] = [];

  constructor(variables: Variables, ledger: Ledger) {
    this.variables = variables;
    this.#ledger = ledger;
  }

  /** Sends requests to a new process from when it listens until it is gone. */
  async load(program: Program): Promise<void> {
    this.program = program;
    await program.says('takes requests');
    this.#isStopping = false;
    this.#clients = (['single', 'single', 'transaction'] as const).map(async (route) => {
      while (await this.send(route)) await delay(20);
    });
  }

  /** Returns whether the instance has answered. */
  async send(route: Route): Promise<boolean> {
    const { PORT } = this.variables;
    const text = `${PORT}-${this.#requests++}`;
    const rows = route === 'single' ? [text] : [text, `${text} copy`];
    try {
      const response = await fetch(`http://127.0.0.1:${PORT}/${route}/${text}`, { method: 'POST' });
      const body = await response.text();
      if (response.ok) this.#ledger.acknowledged.push(rows);
      else this.#ledger.errors.push(`${route}: ${body}`);
      this.answers++;
      return true;
    } catch (error) {
      if (this.#isStopping) this.#ledger.unanswered.push(rows);
      else this.#ledger.errors.push(`${error}\n${this.program.stderr}`);
      return false;
    }
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    this.#isStopping = true;
    const ending = signal === 'SIGTERM' ? { code: 0 } : { signal };
    expect(await this.program.stop(signal)).toMatchObject(ending);
    await Promise.all(this.#clients);
  }
}

/** Adds a migration to the project, as the ORM's page has it done. */
function addMigration(project: Project, orm: string): void {
  if (orm === 'drizzle') {
    const journal = JSON.parse(project.read('drizzle/meta/_journal.json'));
    journal.entries.push({ idx: 1, version: '6', when: 2, tag: '0001_author' });
    project.write('drizzle/meta/_journal.json', JSON.stringify(journal));
    project.write('drizzle/0001_author.sql', MIGRATION);
  } else if (orm === 'prisma') {
    project.write('prisma/migrations/20261221090000_author/migration.sql', MIGRATION);
  } else project.write('migrations/0002_author.sql', MIGRATION);
}

/** Changes the set-up as the page about concurrent transactions says. */
function makeConcurrent(project: Project, orm: string): void {
  const [before, after] = {
    drizzle: ['db.transaction(run, config)', "db.transaction(run, { mode: 'concurrent' })"],
    knex: ['db.transaction(run)', "db.transaction(run, { mode: 'concurrent' })"],
    sequelize: ['db.transaction(run)', "db.transaction({ type: 'CONCURRENT' }, run)"],
  }[orm] ?? ['{ database })', "{ database, transaction: { mode: 'concurrent' } })"];
  const setUp = project.read('db.ts');
  expect(setUp).toContain(before);
  project.write('db.ts', setUp.replace(before, after));
}

async function untilServing(instances: readonly Instance[]): Promise<void> {
  const before = instances.map(({ answers }) => answers);
  const isStuck = ({ answers }: Instance, at: number) => answers < before[at] + 10;
  await expect.poll(() => instances.some(isStuck), PATIENT).toBe(false);
}

test.for(RUNS)('%s, %s: a deploy and two killed leaders fail no request', async ([orm, mode]) => {
  const project = await Project.with(orm);
  if (mode === 'concurrent') makeConcurrent(project, orm);
  await project.buildService();
  const ledger: Ledger = { acknowledged: [], unanswered: [], errors: [] };
  const instances: Instance[] = [];
  for (let i = 0; i < 3; i++) instances.push(new Instance(await freeVariables(), ledger));
  const servers = instances.map(({ variables }) => variables.QUORATE_ADDRESS);
  const peers = servers.join();

  const start = async (instance: Instance): Promise<void> => {
    await instance.load(project.serve(orm, instance.variables, peers));
    await votersAmong(peers, 3);
    await caughtUp(instance.variables.QUORATE_ADDRESS);
  };
  const killLeader = async (holdsTransaction: boolean): Promise<void> => {
    const members = await votersAmong(peers, 3);
    const leader = instances[servers.indexOf(members.find((each) => each.leader)?.address ?? '')];
    const survivors = instances.filter((each) => each !== leader);
    const held = holdsTransaction ? survivors[0].send('held') : undefined;
    if (held) await survivors[0].program.says('holds');
    await leader.stop('SIGKILL');
    if (held) survivors[0].program.signal('SIGUSR2');
    await held;
    await untilServing(survivors);
    await start(leader);
    await untilServing(instances);
  };

  await Promise.all(instances.map(start));
  await untilServing(instances);
  addMigration(project, orm);
  for (const instance of instances) {
    await instance.stop('SIGTERM');
    await start(instance);
    await untilServing(instances);
  }
  // The first failover is sure to end a transaction. The second meets writes that are being committed.
  await killLeader(true);
  await killLeader(false);

  expect(ledger.errors).toEqual([]);
  const acknowledged = ledger.acknowledged.flat();
  await using database = connect({ servers, database: 'app' });
  const rows = await database.query<{ text: string }>('select text, author from note');
  const stored = rows.map(({ text }) => text);
  expect(new Set(stored).size).toBe(stored.length);
  expect(acknowledged.filter((text) => !stored.includes(text))).toEqual([]);
  const isPartial = (texts: readonly string[]) =>
    new Set(texts.map((text) => stored.includes(text))).size > 1;
  expect(ledger.unanswered.filter(isPartial)).toEqual([]);
});
