import { loadSqlite } from '../../../proof/sim/platform.ts';
import {
  type Clock,
  type Limits,
  type LogIndex,
  logIndex,
  must,
  type Port,
  SeededRandom,
  type TemporaryFile,
  type Timer,
  type Value,
} from '../../../src/common/base/index.ts';
import type { ReadStoredPage } from '../../../src/common/cluster/index.ts';
import {
  ABILITIES,
  ExtensionRowsReader,
  encodeSnapshotDatabase,
  encodeSnapshotHeader,
  RowSetReader,
  type TransactionChanges,
} from '../../../src/common/wire/index.ts';
import type { Faults } from '../../../src/core/engine/index.ts';
import { Machine } from '../../../src/core/machine/machine.ts';
import type {
  FromMachine,
  FromReader,
  MemberSoftware,
  RowFormat,
  SqlAnswer,
  StatementResult,
  Submit,
  ToMachine,
  ToReader,
  Work,
} from '../../../src/core/machine/messages.ts';
import { Reader } from '../../../src/core/machine/reader/reader.ts';
import type {
  DirectoryMessage,
  ReaderDirectory,
} from '../../../src/core/machine/store-directory.ts';
import { SlotArena } from '../../../src/core/pages/index.ts';
import { readable } from '../batches.ts';

/** Rewrites a query so that the SQL thread runs it instead of a reader: only that thread knows `changes()`. */
export function onSqlThread(query: string): string {
  return `with unused as (select changes()) ${query}`;
}

/** A clock that only a test advances. */
export class ManualClock implements Clock {
  #now = 1000;
  #timers: { readonly at: number; readonly run: () => void; cancelled: boolean }[] = [];
  /** Added at each reading, so that time passes while SQL runs. */
  tickMs = 0;
  #pause = { readings: 0, ms: 0 };

  /** Lets `ms` pass at once after some more readings, as if the process had been stopped. */
  pauseAfter(readings: number, ms: number): void {
    this.#pause = { readings, ms };
  }

  now(): number {
    if (this.#pause.readings-- === 0) this.#now += this.#pause.ms;
    this.#now += this.tickMs;
    return this.#now;
  }
  wallMs(): number {
    return 1_700_000_000_000 + this.#now;
  }
  after(delayMs: number, run: () => void): Timer {
    const timer = { at: this.#now + delayMs, run, cancelled: false };
    this.#timers.push(timer);
    return {
      cancel: () => {
        timer.cancelled = true;
      },
    };
  }
  advance(ms: number): void {
    const end = this.#now + ms;
    for (;;) {
      const due = this.#timers
        .filter((timer) => !timer.cancelled && timer.at <= end)
        .sort((a, b) => a.at - b.at)[0];
      if (due === undefined) break;
      this.#timers.splice(this.#timers.indexOf(due), 1);
      this.#now = Math.max(this.#now, due.at);
      due.run();
    }
    this.#now = end;
    this.#timers = this.#timers.filter((timer) => !timer.cancelled);
  }
  get pending(): number {
    return this.#timers.filter((timer) => !timer.cancelled).length;
  }
}

/** One end of a port. The test delivers messages one by one, or leaves them for a drain. */
export class TestPort<Out, In> implements Port<Out, In> {
  readonly sent: Out[] = [];
  readonly #inbox: In[] = [];
  #handler: ((message: In) => void) | undefined;
  /** Called at each drain, which happens every thousand operations of running SQL. */
  onDrain: (() => void) | undefined;

  post(message: Out): void {
    this.sent.push(message);
  }
  onMessage(handler: (message: In) => void): void {
    this.#handler = handler;
  }
  drain(): void {
    this.onDrain?.();
    for (let message = this.#inbox.shift(); message !== undefined; message = this.#inbox.shift()) {
      this.#handler?.(message);
    }
  }
  close(): void {}
  /** Adds a message for the next delivery or drain. */
  put(message: In): void {
    this.#inbox.push(message);
  }
  deliver(): void {
    const message = this.#inbox.shift();
    if (message === undefined) return;
    this.#handler?.(message);
    this.deliver();
  }
}

type Seal = Extract<FromMachine, { readonly kind: 'seal' }>;

export interface WorldOptions {
  readonly limits?: Partial<Limits>;
  readonly statementMs?: number;
  readonly cacheBytes?: number;
  readonly readPlace?: ReadStoredPage;
  /** Gets what a reader on another thread is told. */
  readonly feed?: TestPort<never, DirectoryMessage> | undefined;
  /** See `SlotArenaOptions`. */
  readonly memoryBytes?: number | undefined;
  readonly temporaryFile?: (() => TemporaryFile) | undefined;
  readonly faults?: Faults;
}

const NEVER_SUBMITTED = {
  token: '',
  timeoutMs: 0,
  transactionIdleMs: 0,
  transactionTotalMs: 0,
  declaration: '',
};

/** Returns the values of all rows of answers in our own format, by statement. */
export function rowsOf(answers: readonly SqlAnswer[]): Value[][][] {
  const statements: Value[][][] = [];
  let reader: ExtensionRowsReader | undefined;
  for (const batch of answers.flatMap((answer) => answer.rows)) {
    if (reader === undefined) {
      reader = new ExtensionRowsReader();
      statements.push([]);
    }
    statements.at(-1)?.push(...reader.batch(batch));
    if (reader.ended) reader = undefined;
  }
  return statements;
}

export function dqliteColumns(batch: Uint8Array): readonly string[] {
  return new RowSetReader(batch).columns;
}

/** A machine. The test does the node's part. */
export class World {
  readonly clock = new ManualClock();
  readonly port = new TestPort<FromMachine, ToMachine>();
  readonly arena: SlotArena;
  readonly machine: Machine;
  /** Seals that are not committed yet, oldest first. */
  readonly seals: Seal[] = [];
  /** Committed commands, as followers get them. */
  readonly log: { readonly index: LogIndex; readonly command: Uint8Array }[] = [];
  /** Indexes at which a leadership began. */
  readonly barriers: LogIndex[] = [];
  /** Published seals, as epoch/sequence. */
  readonly committedSeals = new Set<string>();
  index = 0;
  epoch = 0;
  #request = 0;
  #seen = 0;
  readonly answers = new Map<number, SqlAnswer[]>();
  readonly aborted: number[] = [];
  readonly others: FromMachine[] = [];

  constructor(options: WorldOptions = {}) {
    const { memoryBytes, feed } = options;
    this.arena = new SlotArena({
      poison: true,
      ...(memoryBytes === undefined ? {} : { memoryBytes }),
    });
    this.machine = new Machine({
      port: this.port,
      readers: feed ? [{ post: (message) => feed.put(message), drain: () => undefined }] : [],
      module: loadSqlite(),
      clock: this.clock,
      random: new SeededRandom(1),
      arena: this.arena,
      cacheBytes: options.cacheBytes,
      statementMs: options.statementMs ?? 0,
      readPlace: options.readPlace,
      temporaryFile: options.temporaryFile,
      faults: options.faults,
      ...(options.limits === undefined ? {} : { limits: options.limits }),
    });
  }

  send(message: ToMachine): void {
    this.port.put(message);
    this.port.deliver();
    this.collect();
  }

  collect(): void {
    while (this.#seen < this.port.sent.length) {
      const message = this.port.sent[this.#seen++];
      if (message.kind === 'seal') this.seals.push(message);
      else if (message.kind === 'answer') {
        const list = this.answers.get(message.request) ?? [];
        list.push(message);
        this.answers.set(message.request, list);
      } else if (message.kind === 'session-aborted') this.aborted.push(message.session);
      else if (message.kind === 'fatal') throw new Error(message.message);
      else this.others.push(message);
    }
  }

  lead(): void {
    this.epoch++;
    this.index++;
    this.barriers.push(logIndex(this.index));
    this.send({ kind: 'advance', index: logIndex(this.index), barrier: true });
    this.send({ kind: 'lead', epoch: this.epoch });
  }

  unlead(): void {
    this.seals.length = 0;
    this.send({ kind: 'unlead', epoch: this.epoch });
  }

  /** Commits the oldest seals, by default all. */
  commit(count = Number.POSITIVE_INFINITY): void {
    for (let i = 0; i < count; i++) {
      const seal = this.seals.shift();
      if (seal === undefined) return;
      this.index++;
      const index = logIndex(this.index);
      this.log.push({ index, command: seal.command });
      const { epoch, database, sequence, isLast } = seal;
      if (isLast) this.committedSeals.add(`${epoch}/${sequence}`);
      this.send({ kind: 'publish', epoch, database, sequence, index, isLast });
    }
  }

  /** Lets time pass, and commits everything. */
  settle(): void {
    this.clock.advance(10);
    this.collect();
    this.commit();
  }

  submit(work: Work, options: Partial<Submit> = {}): number {
    const request = ++this.#request;
    this.send({
      kind: 'submit',
      session: 0,
      request,
      database: 'main.db',
      work,
      format: 'extension',
      ...NEVER_SUBMITTED,
      ...options,
    });
    return request;
  }

  statement(
    sql: string,
    values: readonly Value[] = [],
    options: Partial<Submit> & { rows?: 'send' | 'refuse' } = {},
  ): number {
    const { rows = 'send', ...rest } = options;
    return this.submit(
      {
        action: 'statement',
        sql,
        parameters: { kind: 'positional', values },
        rows,
      },
      rest,
    );
  }

  /** Proposes the entry of a transaction from another thread, whose write lock was claimed, and tells the machine. */
  install(
    changes: TransactionChanges,
    { session, keeps }: { readonly session: number; readonly keeps: boolean },
  ): SqlAnswer {
    const { epoch, sequence } = changes;
    const command = must(changes.command, 'a commit without changes');
    const of = { database: 'main.db', epoch, sequence };
    this.seals.push({ kind: 'seal', ...of, transactions: 1, command, isLast: true });
    const request = ++this.#request;
    const { database } = of;
    const end = keeps ? 'commit and keep' : 'commit';
    this.send({
      kind: 'install',
      isProposed: true,
      session,
      request,
      database,
      changes,
      format: 'extension',
      end,
    });
    return must(this.last(request), 'an installation without an answer');
  }

  /** Sends statements that arrive in one cycle. Returns their request numbers. */
  together(statements: readonly (readonly [sql: string, options?: Partial<Submit>])[]): number[] {
    const requests = statements.map(([sql, options]) => {
      const request = ++this.#request;
      this.port.put({ ...submission(request, statementWork(sql)), ...options });
      return request;
    });
    this.port.deliver();
    this.collect();
    return requests;
  }

  /** Runs a statement that does not have to wait, and returns its result. */
  run(sql: string, values: readonly Value[] = [], options: Partial<Submit> = {}): StatementResult {
    const end = this.end(this.statement(sql, values, options));
    if (end.kind !== 'done') throw new Error(`${sql}: ${JSON.stringify(end)}`);
    return must(end.results.at(-1));
  }

  rows(sql: string, values: readonly Value[] = [], options: Partial<Submit> = {}): Value[][] {
    const request = this.statement(sql, values, options);
    const end = this.end(request);
    if (end.kind !== 'done') throw new Error(`${sql}: ${JSON.stringify(end)}`);
    return rowsOf(must(this.answers.get(request)))[0] ?? [];
  }

  isDone(request: number): boolean {
    return this.last(request)?.end !== undefined;
  }

  last(request: number): SqlAnswer | undefined {
    return this.answers.get(request)?.at(-1);
  }

  end(request: number): ReturnType<typeof readable> {
    const end = this.last(request)?.end;
    if (end === undefined) throw new Error(`request ${request} is not answered`);
    return readable(end);
  }

  code(request: number): string {
    const end = this.end(request);
    return end.kind === 'failed' ? end.failure.code : end.kind;
  }
}

/** A machine that only applies commands from another one. */
export class Follower {
  readonly world = new World();

  take(leader: World, from = 0): void {
    for (const { index, command } of leader.log.slice(from)) {
      this.#advance(leader, index);
      this.world.send({ kind: 'apply', index, command });
      this.world.index = index;
    }
    this.#advance(leader, Number.POSITIVE_INFINITY);
  }

  #advance(leader: World, before: number): void {
    for (const index of leader.barriers) {
      if (index <= this.world.index || index >= before) continue;
      this.world.send({ kind: 'advance', index, barrier: true });
      this.world.index = index;
    }
  }
}

/** Reads a cut of all databases to its end, as the content of a snapshot. */
export function readCut(world: World, id: number): Uint8Array {
  const cut = world.port.sent.findLast((other) => other.kind === 'cut' && other.id === id);
  if (cut?.kind !== 'cut') throw new Error('no cut');
  const parts: Uint8Array[] = [encodeSnapshotHeader(cut.databases.length)];
  for (;;) {
    world.others.length = 0;
    world.send({ kind: 'read-cut', id });
    const message = world.others.find((other) => other.kind === 'cut-changes');
    if (message?.kind !== 'cut-changes') throw new Error('no pages');
    if (message.changes.length === 0) return new Uint8Array(Buffer.concat(parts));
    for (const { database: name, pages, numbers, images } of message.changes) {
      if (numbers[0] === 1) parts.push(encodeSnapshotDatabase({ name, pages }));
      parts.push(images);
    }
  }
}

/** Returns the published databases as the content of a snapshot. */
export function content(world: World): Uint8Array {
  const id = 900_000 + Math.floor(world.clock.now());
  world.send({ kind: 'cut', id });
  const bytes = readCut(world, id);
  world.send({ kind: 'release-cut', id });
  return bytes;
}

/** Members with these ids, all with this release. */
export function members(...ids: readonly string[]): readonly MemberSoftware[] {
  return ids.map((id) => ({
    id,
    address: `10.0.0.${id}:9000`,
    make: 'quorate',
    abilities: ABILITIES,
  }));
}

export function submission(request: number, work: Work): Submit {
  return {
    kind: 'submit',
    session: 0,
    request,
    database: 'main.db',
    work,
    format: 'extension',
    ...NEVER_SUBMITTED,
  };
}

export function statementWork(sql: string): Work {
  return {
    action: 'statement',
    sql,
    parameters: { kind: 'positional', values: [] },
    rows: 'send',
  };
}

/** A reader beside a machine. The test does the node's part. */
export class ReaderWorld {
  readonly port = new TestPort<FromReader, ToReader>();
  readonly reader: Reader;
  readonly answers = new Map<number, SqlAnswer[]>();
  #request = 0;
  #seen = 0;

  constructor(
    directory: ReaderDirectory,
    clock: Clock,
    statementMs = 0,
    limits: Partial<Limits> = {},
    temporaryFile?: () => TemporaryFile,
    faults?: Faults,
  ) {
    this.reader = new Reader({
      port: this.port,
      module: loadSqlite(),
      clock,
      random: new SeededRandom(2),
      directory,
      statementMs,
      limits,
      temporaryFile,
      faults,
    });
  }

  send(message: ToReader): void {
    this.port.put(message);
    this.port.deliver();
    this.collect();
  }

  collect(): void {
    for (; this.#seen < this.port.sent.length; this.#seen++) {
      const message = this.port.sent[this.#seen];
      if (message.kind === 'fatal') throw new Error(message.message);
      if (message.kind !== 'answer') continue;
      const list = this.answers.get(message.request) ?? [];
      list.push(message);
      this.answers.set(message.request, list);
    }
  }

  submit(work: Work, options: Partial<Submit> = {}): number {
    const request = ++this.#request;
    this.send({ ...submission(request, work), ...options });
    return request;
  }

  statement(sql: string, options: Partial<Submit> = {}, format: RowFormat = 'extension'): number {
    return this.submit(statementWork(sql), { format, ...options });
  }

  end(request: number): NonNullable<SqlAnswer['end']> {
    const end = this.answers.get(request)?.at(-1)?.end;
    if (end === undefined) throw new Error(`request ${request} is not answered`);
    return end;
  }

  code(request: number): string {
    const end = this.end(request);
    return end.kind === 'failed' ? end.failure.code : end.kind;
  }

  rows(sql: string, options: Partial<Submit> = {}): Value[][] {
    const request = this.statement(sql, options);
    const end = this.end(request);
    if (end.kind !== 'done') throw new Error(`${sql}: ${JSON.stringify(end)}`);
    return rowsOf(must(this.answers.get(request)))[0] ?? [];
  }
}
