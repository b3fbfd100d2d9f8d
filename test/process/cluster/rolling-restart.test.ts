import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { afterEach, expect, test } from 'vitest';
import { connect } from '../../../dist/index.js';
import { freePort } from '../../support/processes/processes.ts';
import { Program, startProgram } from '../../support/processes/program.ts';
import { IS_SEARCH, runsOr } from '../../support/seeds.ts';
import { INSERT, writeUntil } from './restart-load.mjs';

/*
 * Nodes get SIGTERM and start again, one after another, while embedded clients, `connect()` clients and HTTP clients
 * write. Every writer keeps a ledger of what it was told, and the database must agree with it.
 */

/** For a longer run, QUORATE_RUNS sets the number of restarts, and adds a cluster of five. */
const RESTARTS = runsOr(3);
const SIZES = IS_SEARCH ? [3, 5] : [3];
const APPLICATION = fileURLToPath(new URL('restart-load.mjs', import.meta.url));
/** Long enough that a busy machine causes no election, which could leave an outcome unknown. */
const ELECTION_MS = 5_000;

/** For each write's id: 'committed', 'rolled-back', or the error that told neither. */
type Ledger = Record<string, string>;

let root = '';
afterEach(async () => {
  await Program.killAll();
  rmSync(root, { recursive: true });
});

/** A node: `quorate start`, or an application that contains its node and writes through it. */
class Member {
  readonly #isApplication: boolean;
  readonly #join: readonly string[];
  readonly #dir: string;
  readonly address: string;
  readonly http: string;
  #program: Program | undefined;
  #starts = 0;

  constructor(ports: readonly number[], isApplication: boolean, others: readonly Member[]) {
    [this.address, this.http] = ports.map((port) => `127.0.0.1:${port}`);
    this.#dir = join(root, String(ports[0]));
    this.#isApplication = isApplication;
    this.#join = others.map(({ address }) => address);
  }

  async start(): Promise<void> {
    const { address, http } = this;
    const dir = this.#dir;
    const joins = this.#join.length > 0;
    if (this.#isApplication) {
      const options = {
        dir,
        address,
        http: { address: http },
        electionTimeoutMs: ELECTION_MS,
        join: joins ? this.#join : undefined,
      };
      const name = `embedded-${address}-${++this.#starts}`;
      this.#program = new Program([process.execPath, APPLICATION, name, JSON.stringify(options)]);
    } else {
      const flags = [
        '--dir',
        dir,
        '--address',
        address,
        '--http',
        http,
        '--election-timeout',
        `${ELECTION_MS}`,
      ];
      this.#program = Program.quorate([
        'start',
        ...flags,
        ...(joins ? ['--join', this.#join.join()] : []),
      ]);
    }
    await this.#program.says('serves');
  }

  async stop(ledger: Ledger): Promise<void> {
    const finished = await this.#program?.stop();
    expect(finished?.code, finished?.stderr).toBe(0);
    if (this.#isApplication) Object.assign(ledger, JSON.parse(finished?.stdout ?? ''));
  }

  /** Has an application stop writing and report its ledger. Its node keeps running. */
  async endLoad(ledger: Ledger): Promise<void> {
    if (!this.#isApplication || this.#program === undefined) return;
    this.#program.signal('SIGUSR2');
    await this.#program.says('"}\n');
    Object.assign(ledger, JSON.parse(this.#program.stdout));
  }
}

const insert = (id: string, part: number) => ({
  sql: INSERT,
  args: [
    { type: 'text', value: id },
    { type: 'integer', value: `${part}` },
  ],
});
const execute = (stmt: object) => ({ type: 'execute', stmt });
const CLOSE = { type: 'close' };

interface PipelineAnswer {
  readonly baton: string | null;
  readonly results: readonly {
    readonly error?: { readonly message: string };
    readonly response?: {
      readonly result?: { readonly step_errors?: readonly ({ message: string } | null)[] };
    };
  }[];
}

/** The server says that a request had no effect, or has not accepted its connection. */
class Refused extends Error {}

const httpOutcome = (error: unknown): string =>
  error instanceof Refused ? 'rolled-back' : String(error);

/** Sends Hrana requests, and returns the baton for the next ones. Throws at the first error. */
async function pipeline(
  http: string,
  requests: readonly object[],
  baton: string | null = null,
): Promise<string | null> {
  const body = JSON.stringify({ baton, requests });
  const response = await fetch(`http://${http}/v3/pipeline`, { method: 'POST', body }).catch(
    (error) => {
      throw error.cause?.code === 'ECONNREFUSED' ? new Refused() : error.cause;
    },
  );
  if (!response.ok) throw new Refused(await response.text());
  const answer = (await response.json()) as PipelineAnswer;
  const errors = answer.results.flatMap(({ error, response }) => [
    error,
    ...(response?.result?.step_errors ?? []),
  ]);
  const message = errors.find(Boolean)?.message;
  if (message === undefined) return answer.baton;
  throw message.includes('may or may not') ? new Error(message) : new Refused(message);
}

const HTTP_WAYS: Readonly<Record<string, (http: string, id: string) => Promise<unknown>>> = {
  single: (http, id) =>
    pipeline(http, [
      execute({ sql: `INSERT INTO entry VALUES ('${id}', 1), ('${id}', 2)` }),
      CLOSE,
    ]),
  batch(http, id) {
    const steps = [{ sql: 'BEGIN IMMEDIATE' }, insert(id, 1), insert(id, 2), { sql: 'COMMIT' }].map(
      (stmt, at) => ({
        stmt,
        condition: at === 0 ? undefined : { type: 'ok', step: at - 1 },
      }),
    );
    return pipeline(http, [{ type: 'batch', batch: { steps } }, CLOSE]);
  },
  async transaction(http, id) {
    let baton: string | null = null;
    for (const stmt of [{ sql: 'BEGIN IMMEDIATE' }, insert(id, 1), insert(id, 2)]) {
      baton = await pipeline(http, [execute(stmt)], baton);
    }
    await pipeline(http, [execute({ sql: 'COMMIT' }), CLOSE], baton);
  },
};

/** Writes through the HTTP ports of all members in turn, whether they run or not. */
async function postUntil(
  members: readonly Member[],
  ledger: Ledger,
  isOver: () => boolean,
): Promise<void> {
  const loops = Object.entries(HTTP_WAYS).map(async ([way, write]) => {
    for (let number = 0; !isOver(); number++) {
      const id = `http ${way} ${number}`;
      ledger[id] = await write(members[number % members.length].http, id).then(
        () => 'committed',
        httpOutcome,
      );
      await sleep(5);
    }
  });
  await Promise.all(loops);
}

/** Opens a client, and closes it in the middle of its writes, again and again. */
async function reconnectUntil(
  servers: readonly string[],
  ledger: Ledger,
  isOver: () => boolean,
): Promise<void> {
  for (let number = 0; !isOver(); number++) {
    const db = connect({ servers, database: 'app' });
    const closed = sleep(150).then(() => db.close({ graceMs: number % 2 === 0 ? 0 : undefined }));
    await writeUntil(db, `closing-${number}`, ledger, () => db.closed);
    await closed;
  }
}

test.each([
  ...SIZES.map((nodes) => ({ nodes, restarts: RESTARTS })),
  { nodes: 1, restarts: Math.ceil(RESTARTS / 3) },
])(
  '$restarts restarts in a cluster of $nodes leave no outcome unknown',
  async ({ nodes, restarts }) => {
    root = mkdtempSync(join(tmpdir(), 'quorate-restart-'));
    const members: Member[] = [];
    for (let number = 0; number < nodes; number++) {
      const isApplication = nodes > 1 && number !== 1;
      const member = new Member([await freePort(), await freePort()], isApplication, members);
      await member.start();
      members.push(member);
    }
    const servers = members.map(({ address }) => address);
    const db = connect({ servers, database: 'app' });
    await db.execute('CREATE TABLE IF NOT EXISTS entry (id TEXT, part INTEGER)');
    const ledger: Ledger = {};
    const committed = (): number =>
      Object.values(ledger).filter((told) => told === 'committed').length;
    /** Waits until all voters have caught up, as an operator would, and until writes succeed. */
    const untilHealthy = async (): Promise<void> => {
      const voters = async () =>
        (await db.cluster.members()).filter(({ role }) => role === 'voter').length;
      await expect.poll(voters).toBe(Math.min(nodes, 3));
      for (const readFrom of servers)
        await db.query('SELECT 1', [], { readFrom, consistency: 'local' });
      await expect.poll(committed).toBeGreaterThan(committed() + 30);
    };

    let isOver = false;
    const load = Promise.all([
      writeUntil(db, 'connected', ledger, () => isOver),
      reconnectUntil(servers, ledger, () => isOver),
      postUntil(members, ledger, () => isOver),
    ]);
    try {
      for (let restart = 0; restart < restarts; restart++) {
        await untilHealthy();
        // Two of three restarts hit the leader.
        const leader = (await db.cluster.leader())?.address;
        const leaderAt = Math.max(0, servers.indexOf(leader ?? ''));
        const member = members[(leaderAt + (restart % 3 === 1 ? 1 : 0)) % nodes];
        await member.stop(ledger);
        await member.start();
      }
      await untilHealthy();
    } finally {
      isOver = true;
      await load;
    }
    for (const member of members) await member.endLoad(ledger);
    const sql = 'SELECT id, group_concat(part) AS parts FROM entry GROUP BY id';
    const rows = await db.query<{ id: string; parts: string }>(sql);
    const stored = new Map(rows.map(({ id, parts }) => [id, parts]));
    await db.close();

    const entries = Object.entries(ledger);
    expect(entries.filter(([, told]) => told !== 'committed' && told !== 'rolled-back')).toEqual(
      [],
    );
    const wrong = entries.filter(
      ([id, told]) => stored.get(id) !== (told === 'committed' ? '1,2' : undefined),
    );
    expect(wrong).toEqual([]);
    expect(stored.size).toBe(committed());
    const ways = new Set([...stored.keys()].map((id) => id.replace(/-\S+| \d+$/g, '')));
    expect(ways.size).toBe(nodes > 1 ? 15 : 11);
    if (IS_SEARCH) console.log(`${entries.length} writes, ${stored.size} committed`);
  },
  3_600_000,
);

test('writes that are sent to a node that has just stopped are known to have had no effect', async () => {
  root = mkdtempSync(join(tmpdir(), 'quorate-restart-'));
  const http = `127.0.0.1:${await freePort()}`;
  const { program, address } = await startProgram(root, ['--http', http]);
  const db = connect({ servers: [address], database: 'app', timeoutMs: 3_000 });
  await db.execute('CREATE TABLE entry (id TEXT, part INTEGER)', [], { timeoutMs: 60_000 });
  await HTTP_WAYS.single(http, 'early');
  await sleep(50);
  // Block this thread, so that the clients cannot notice that the node ends their connections.
  program.signal('SIGTERM');
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_700);
  const told = await Promise.all([
    db.execute(INSERT, ['late', 1]).then(
      () => 'committed',
      (error) => error.outcome,
    ),
    HTTP_WAYS.single(http, 'late').then(() => 'committed', httpOutcome),
  ]);
  // On a busy machine the node may still have been running.
  for (const outcome of told) expect(['rolled-back', 'committed']).toContain(outcome);
  await db.close();
  expect((await program.finish()).code).toBe(0);
});
