import { isBytes, logIndex, SeededRandom, type Value } from '../../../src/common/base/index.ts';
import {
  Contention,
  DraftScript,
  decodeDraftAnswer,
  decodeSteps,
  encodeSteps,
  IdUses,
  parseTicket,
  type Step,
  type TicketRequest,
} from '../../../src/common/drafts/index.ts';
import {
  type DraftWork,
  ExtensionRowsReader,
  type ReplayWork,
} from '../../../src/common/wire/index.ts';
import type { NodeRequest, NodeSession, RequestResult } from '../../../src/core/node/index.ts';
import { Cluster, request } from '../../support/node/cluster.ts';
import type { MemoryBound, Target } from '../target.ts';
import { decoded, demand, randomOf } from './check.ts';

const TABLE = 'CREATE TABLE t (a INTEGER PRIMARY KEY AUTOINCREMENT, b UNIQUE)';
const RESET = [
  'DELETE FROM sqlite_sequence',
  'DELETE FROM t',
  "INSERT INTO t VALUES (1, 'one'), (2, x'02'), (3, 3.5)",
];
const LIMITS_OF_SESSION = { transactionIdleMs: 0, transactionTotalMs: 0 };

function step(
  sql: string,
  values: readonly Value[] = [],
  format: Step['format'] = 'extension',
): Step {
  return { sql, parameters: { kind: 'positional', values }, rows: 'send', format };
}

const TRANSACTIONS: readonly (readonly Step[])[] = [
  [step('SELECT * FROM t'), step('UPDATE t SET b = ? WHERE a = ?', ['new', 1n])],
  [step('SELECT * FROM t', [], 'dqlite'), step('DELETE FROM t WHERE a = 2', [], 'dqlite')],
  [step('INSERT INTO t (b) VALUES (randomblob(8)), (random()) RETURNING a, b')],
  [
    step('SAVEPOINT s'),
    step('INSERT INTO t (b) VALUES (?)', [Uint8Array.of(1)]),
    step('ROLLBACK TO s'),
  ],
  [step('SELECT last_insert_rowid(), changes()'), step("INSERT INTO t VALUES (4, 'one')")],
  [{ ...step('INSERT INTO t (b) VALUES (5) RETURNING a'), sequences: [{ table: 't', seq: 9 }] }],
  [step('PRAGMA table_info(t)'), step('SELECT json_array(?, ?)', [1.5, null]), step('SELEC')],
];
/** No draft runs these, but a client can send them all the same. */
const FORBIDDEN = [
  'COMMIT',
  'ROLLBACK',
  'RELEASE s',
  'DROP TABLE t',
  'PRAGMA delete_database',
  'VACUUM',
  '',
];

/** A node with SQLite. It serves one input after another, unless one has failed. */
let idle: Cluster | undefined;

async function take(): Promise<Cluster> {
  const known = idle;
  idle = undefined;
  if (known !== undefined) return known;
  const cluster = new Cluster();
  cluster.sql = true;
  cluster.readsHere = true;
  const node = await cluster.start(1n, 'bootstrap');
  await cluster.when(() => node.isLeader());
  await execute(cluster, [TABLE, ...RESET]);
  return cluster;
}

async function execute(cluster: Cluster, statements: readonly string[]): Promise<void> {
  for (const sql of statements) {
    const { result } = await cluster.execute(1n, sql);
    demand(result.kind === 'done', `${sql} fails`);
  }
}

interface Answer {
  readonly result: RequestResult;
  readonly rows: readonly Uint8Array[];
}

function ask(cluster: Cluster, session: NodeSession, work: NodeRequest['work']): Promise<Answer> {
  const rows: Uint8Array[] = [];
  return cluster.until(
    new Promise<Answer>((resolve) => {
      session.submit(request('', { work }), {
        rows: (batch) => rows.push(batch),
        end: (result) => resolve({ result, rows }),
      });
    }),
  );
}

/** Returns the steps of a transaction with what they have shown in a draft. */
async function recorded(cluster: Cluster, steps: readonly Step[]): Promise<Uint8Array> {
  const session = cluster.node(1n).openSession({ ...LIMITS_OF_SESSION, readOnly: true });
  const context = {
    clock: cluster.scheduler,
    random: new SeededRandom(1),
    idUses: new IdUses(),
    contention: new Contention(),
  };
  const script = new DraftScript(context, 'main');
  const { rows } = await ask(cluster, session, script.draftWork(steps, true));
  session.close();
  const [[blob]] = new ExtensionRowsReader().batch(rows[0]);
  const answer = isBytes(blob) ? decodeDraftAnswer(blob) : undefined;
  if (answer?.kind !== 'ran') throw new Error(`a draft does not run ${steps[0].sql}`);
  const [first] = script.record(steps, answer, logIndex(0));
  first.rowsRead = () => (first.format === 'extension' ? 1 : undefined);
  return script.replayWork().steps.slice();
}

async function goodInputs(): Promise<readonly Uint8Array[]> {
  const cluster = await take();
  const scripts: Uint8Array[] = [];
  for (const steps of TRANSACTIONS) scripts.push(await recorded(cluster, steps));
  idle = cluster;
  const [schema, read, write] = decodeSteps(scripts[0]);
  const others = [
    ...TRANSACTIONS,
    ...TRANSACTIONS.map((steps) => [schema, read, ...steps]),
    ...FORBIDDEN.map((sql) => [schema, write, { ...write, ...step(sql) }]),
  ];
  return [...scripts, ...others.map((steps) => encodeSteps(steps).slice())];
}

const CORPUS = await goodInputs();

function memory(length: number): MemoryBound {
  return { atOnce: 64 * 1024 * 1024, total: 512 * 1024 * 1024 + 64 * length };
}

/**
 * The steps of a concurrent transaction, sent to a real node as a new draft, as more of a draft, and as a replay. The
 * node answers each without an internal error, keeps no draft, and can write afterwards.
 */
export const stepsTarget: Target = {
  name: 'steps',
  quickInputs: 150,
  corpus: () => CORPUS,
  memory,
  async run(steps) {
    decoded(() => decodeDraftAnswer(steps));
    const cluster = await take();
    const node = cluster.node(1n);
    const common = { steps, label: '', ageMs: 0 };
    const lockReason = randomOf(steps).float() < 0.5 ? 'schema' : undefined;
    const works: readonly (DraftWork | ReplayWork)[] = [
      { ...common, action: 'draft', begins: true },
      { ...common, action: 'draft', begins: false },
      { ...common, action: 'replay', baseIndex: 0, ticket: 0, lockReason },
    ];
    const reading = node.openSession({ ...LIMITS_OF_SESSION, readOnly: true });
    const writing = node.openSession({ ...LIMITS_OF_SESSION, readOnly: false });
    for (const work of works) {
      const { result } = await ask(cluster, work.action === 'draft' ? reading : writing, work);
      cluster.expectNoneStopped();
      if (result.kind === 'failed')
        demand(result.failure.code !== 'INTERNAL', `${work.action}: ${result.failure.message}`);
    }
    reading.close();
    writing.close();
    await execute(cluster, RESET);
    demand(node.drafts.open === 0, 'a draft stays open');
    idle = cluster;
  },
};

const TICKET_REQUESTS: readonly TicketRequest[] = [
  { wanted: [{ table: 't', ids: 1 }], others: 0, number: 0, returned: 0 },
  { wanted: [], others: 0, number: 0, returned: 1 },
  { wanted: [{ table: 't', ids: Number.MAX_SAFE_INTEGER }], others: 0, number: 0, returned: 2 },
  {
    wanted: ['t', 't', 'T', 'missing', ''].map((table, ids) => ({ table, ids })),
    others: 3,
    number: 2 ** 52,
    returned: 99,
  },
];

/**
 * A request for a ticket, sent to a real node. The node answers without an internal error. A transaction with a later
 * ticket then commits, although the first one is never used.
 */
export const ticketsTarget: Target = {
  name: 'tickets',
  quickInputs: 150,
  corpus: () => TICKET_REQUESTS.map((each) => new TextEncoder().encode(JSON.stringify(each))),
  memory,
  async run(bytes) {
    const cluster = await take();
    const session = cluster.node(1n).openSession({ ...LIMITS_OF_SESSION, readOnly: false });
    const ticketFor = async (json: string) => {
      const { result, rows } = await ask(cluster, session, { action: 'ticket', json });
      cluster.expectNoneStopped();
      if (result.kind !== 'failed')
        return parseTicket(String(new ExtensionRowsReader().batch(rows[0])[0][0]));
      demand(result.failure.code !== 'INTERNAL', result.failure.message);
      return undefined;
    };
    await ticketFor(new TextDecoder().decode(bytes));
    const later = await ticketFor(JSON.stringify(TICKET_REQUESTS[0]));
    demand(later !== undefined, 'a good request fails');
    const insert = step('INSERT INTO t (b) VALUES (5) RETURNING a');
    const { result } = await ask(cluster, session, {
      action: 'replay',
      steps: await recorded(cluster, [{ ...insert, sequences: later?.sequences }]),
      label: '',
      ageMs: 0,
      baseIndex: 0,
      ticket: later?.number ?? 0,
      lockReason: undefined,
    });
    demand(result.kind === 'done', 'a transaction with a later ticket fails');
    session.close();
    await execute(cluster, RESET);
    idle = cluster;
  },
};
