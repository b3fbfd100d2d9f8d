import type {
  InProcessNode,
  LocalDraft,
  LocalQuery,
  LocalResult,
  LocalSnapshot,
  LocalTransaction,
} from '../../../src/client/index.ts';
import {
  type LogIndex,
  logIndex,
  type Network,
  type NodeId,
  type Random,
  Threshold,
} from '../../../src/common/base/index.ts';
import { Latency } from '../../../src/common/metrics/index.ts';
import type { Grant } from '../../../src/common/wire/index.ts';
import type { Statement } from '../../../src/core/engine/index.ts';
import {
  type Fork,
  Forks,
  type ReadEnvironment,
  type ShortRead,
  ShortReader,
} from '../../../src/core/machine/index.ts';
import { ApplicationReads } from '../../../src/core/node/index.ts';
import { Violation } from '../invariants/violation.ts';
import { around } from '../profile/fault-plan.ts';
import { ProcessClock, type Scheduler } from '../twins/scheduler.ts';
import type { LogFormats } from './log-formats.ts';
import type { SimulatedProcess } from './process.ts';

/** Delay between the threads of program and consensus, in ms. */
const HOP_MS = 0.2;
/** Mean times between two pauses of a program, and of each pause: some are longer than a transaction may be idle. */
const FREEZE_EVERY_MS = 10_000;
const FREEZE_MS = 2_000;

/** What a program needs of the world. */
export interface Surroundings {
  readonly scheduler: Scheduler;
  readonly network: Network;
  readonly random: Random;
  readonly invariants: { readonly highestCommitted: LogIndex };
  failed(error: unknown): void;
}

/** Where a program finds its node. */
export type ProgramHost = Pick<
  SimulatedProcess,
  'id' | 'address' | 'node' | 'published' | 'formats'
>;

/** The program's view of one life of its node. */
interface Life {
  readonly published: ReadEnvironment;
  readonly confirmations: ApplicationReads;
  readonly reader: ShortReader;
  readonly forks: Forks;
  readonly formats: LogFormats;
  /** Whether a transaction has ended that may have kept its turn. Turns of an earlier life are gone. */
  mayResume: boolean;
}

/**
 * The node in the process of a program, like `HostedNode` (module `app`), with pauses in which the program is frozen.
 * After the node has died, the program continues with the next one, and whatever it does with pages of the dead one
 * must have no effect.
 */
export class HostingProgram implements InProcessNode {
  readonly reads = new Latency();
  readonly clock: ProcessClock;
  readonly #member: ProgramHost;
  readonly #world: Surroundings;
  readonly #random: Random;
  readonly #pages: number;
  #life: Life | undefined;

  constructor(member: ProgramHost, world: Surroundings) {
    const { scheduler, random } = world;
    this.#member = member;
    this.#world = world;
    this.#random = random;
    this.clock = new ProcessClock(scheduler);
    this.#pages = [4, 64, 1e6][random.uint32() % 3];
  }

  /** Pauses now and then until `isOver`. `pause` delays messages from others. */
  async freeze(pause: (durationMs: number) => void, isOver: () => boolean): Promise<void> {
    const wait = around(this.#random, FREEZE_EVERY_MS);
    await new Promise<void>((resolve) => this.clock.after(wait, resolve));
    if (isOver()) return;
    pause(around(this.#random, FREEZE_MS));
    await this.freeze(pause, isOver);
  }

  get id(): NodeId {
    return this.#member.id;
  }

  /** Another machine may have the address of a removed one. */
  get address(): string {
    return this.#member.node === undefined ? 'nowhere:1' : this.#member.address;
  }

  get applied(): LogIndex {
    return logIndex(this.#member.node?.freshness().applied ?? 0);
  }

  get isDetached(): boolean {
    return (this.#member.node?.freshness().state ?? 'attached') !== 'attached';
  }

  confirm(...[question, done]: Parameters<InProcessNode['confirm']>): void {
    const life = this.#member.node && this.#current;
    if (typeof question === 'number' || life === undefined) {
      this.#ask(question, done);
      return;
    }
    const committed = this.#world.invariants.highestCommitted;
    life.confirmations.confirm(question, (index) => {
      if (question === 'linearizable' && index !== undefined && index < committed) {
        const text = `a read on ${this.id} is confirmed at ${index}, but ${committed} was committed`;
        this.#world.failed(new Violation('READ', text));
      }
      // The read would run on the pages of the next life, which may not have applied the index yet.
      done(life === this.#current ? index : undefined);
    });
  }

  #ask(question: Question, done: (index: LogIndex | undefined) => void): void {
    this.clock.after(HOP_MS, () => {
      const { node } = this.#member;
      if (node === undefined) done(undefined);
      else node.confirm(question, (index) => this.clock.after(HOP_MS, () => done(index)));
    });
  }

  /** Undefined = there has been no node yet. */
  get #current(): Life | undefined {
    const { published } = this.#member;
    if (published === undefined) return undefined;
    if (this.#life?.published !== published) {
      const forks = Forks.forTransactions(published, {
        budget: { progress: 8, pages: new Threshold(this.#pages) },
      });
      // Time stands still during a read here, so some programs get the small budget of the consensus thread instead.
      const reader = new ShortReader(
        this.#pages === 4 ? Forks.short(published) : Forks.forReads(published),
      );
      this.#life?.confirmations.close();
      const confirmations = new ApplicationReads({
        shared: published.reads,
        network: this.#world.network,
        clock: this.clock,
        applied: () => this.applied,
        ask: (question, done) => this.#ask(question, done),
      });
      this.#life = {
        published,
        confirmations,
        reader,
        forks,
        formats: this.#member.formats,
        mayResume: false,
      };
    }
    return this.#life;
  }

  read(
    database: string,
    declaration: string,
    query: LocalQuery,
  ): ShortRead<LocalResult> | undefined {
    if (this.#member.node === undefined) return undefined;
    const take = (statement: Statement): LocalResult => takeValues(statement, query);
    return this.#current?.reader.read(database, declaration, query.sql, take);
  }

  readLeased(
    database: string,
    declaration: string,
    query: LocalQuery,
  ): ReturnType<InProcessNode['readLeased']> {
    const life = this.#member.node && this.#current;
    return life?.confirmations.leased(database, () => this.read(database, declaration, query));
  }

  snapshot(database: string, declaration: string): LocalSnapshot | undefined {
    return this.#member.node && this.#current?.reader.snapshot(database, declaration, takeValues);
  }

  draft(database: string, declaration: string): LocalDraft | undefined {
    const drafts = this.#member.node && this.#current?.forks.drafts;
    return drafts?.isFull === false ? drafts.open(database, declaration) : undefined;
  }

  begin(database: string, grant: Grant): LocalTransaction | undefined {
    const life = this.#current;
    const fork = life?.forks.write(database, grant);
    return life && fork && new HostedTransaction(fork, life);
  }

  resume(database: string, grant: Grant): LocalTransaction | undefined {
    const life = this.#current;
    if (life?.mayResume !== true) return undefined;
    const fork = life.forks.resume(database, grant);
    return fork && new HostedTransaction(fork, life);
  }

  catchUp(...[{ term, voters }, index, done]: Parameters<InProcessNode['catchUp']>): void {
    this.#ask({ term, voters, index }, done);
  }

  follow(database: string, grant: Grant, index: LogIndex): LocalTransaction | undefined {
    const life = this.#current;
    const fork = life?.forks.follow(database, grant, index);
    return life && fork && new HostedTransaction(fork, life);
  }
}

type Question = Parameters<NonNullable<SimulatedProcess['node']>['confirm']>[0];

class HostedTransaction implements LocalTransaction {
  readonly #fork: Fork;
  readonly #life: Life;

  constructor(fork: Fork, life: Life) {
    this.#fork = fork;
    this.#life = life;
  }

  leave(drops?: boolean): ReturnType<Fork['leave']> {
    const collected = this.#fork.leave(drops);
    if (collected?.changes.command === undefined) return collected;
    const command = this.#life.formats.sometimesWrong(collected.changes.command);
    return { ...collected, changes: { ...collected.changes, command } };
  }

  run(query: LocalQuery): ReturnType<LocalTransaction['run']> {
    const answer = this.#fork.run(query.sql, 'extension', (each) => takeValues(each, query));
    return typeof answer === 'string' ? undefined : answer;
  }

  beginNext(): void {
    this.#fork.beginNext();
  }

  renew(grant: Grant): void {
    this.#fork.renew(grant);
  }

  end(isAccepted: boolean): void {
    this.#life.mayResume = true;
    this.#fork.end(isAccepted);
  }

  keepWriteLock(): boolean {
    return this.#fork.keepWriteLock();
  }
}

function takeValues(statement: Statement, { parameters, rowsMax }: LocalQuery): LocalResult {
  if (parameters.kind === 'positional') {
    for (const [i, value] of parameters.values.entries()) statement.bind(i + 1, value);
  } else {
    for (const [name, value] of parameters.values) {
      statement.bind(statement.parameterNames.indexOf(name) + 1, value);
    }
  }
  const rows: LocalResult['rows'] = [];
  let more = rowsMax > 0 && statement.step();
  const { names, types } = statement.columns;
  for (; more; more = rows.length < rowsMax && statement.step()) {
    rows.push(names.map((_, column) => statement.value(column)));
  }
  return { columns: names, columnTypes: types, rows };
}
