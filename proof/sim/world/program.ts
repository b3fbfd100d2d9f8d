import { HostedNode } from '../../../src/app/index.ts';
import type {
  InProcessNode,
  LocalDraft,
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
import { Forks, type ReadEnvironment } from '../../../src/core/machine/index.ts';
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
  readonly hosted: HostedNode;
  readonly formats: LogFormats;
  /** Whether a transaction has ended that may have kept its turn. Turns of an earlier life are gone. */
  mayResume: boolean;
}

/**
 * The node in the process of a program, with a `HostedNode` for each of its lives, and with pauses in which the program is frozen.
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
    life.hosted.confirm(question, (index) => {
      if (question === 'linearizable' && index !== undefined && index < committed) {
        const text = `a read on ${this.id} is confirmed at ${index}, but ${committed} was committed`;
        this.#world.failed(new Violation('READ', text));
      }
      // The read would run on the pages of the next life, which may not have applied the index yet.
      done(life === this.#current ? index : undefined);
    });
  }

  #ask(question: Question, done: Confirmed): void {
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
      this.#life?.hosted.close();
      this.#life = {
        published,
        hosted: this.#host(published),
        formats: this.#member.formats,
        mayResume: false,
      };
    }
    return this.#life;
  }

  /** Time stands still during a statement here, so the limits count operations and pages instead. */
  #host(published: NonNullable<ProgramHost['published']>): HostedNode {
    const read = () => ({
      applied: this.applied,
      state: this.#member.node?.freshness().state ?? 'attached',
    });
    const options = {
      ...published,
      network: this.#world.network,
      clock: this.clock,
      freshness: { reads: published.reads, read },
      ask: (question: Question, done: Confirmed) => this.#ask(question, done),
    };
    const budget = { progress: 8, pages: new Threshold(this.#pages) };
    return new HostedNode(this.id, this.address, options, {
      transactions: Forks.forTransactions(published, { budget }),
      reads: this.#pages === 4 ? Forks.short(published) : Forks.forReads(published),
      defer: (run) => run(),
    });
  }

  /** Undefined = the node is down. */
  get #running(): HostedNode | undefined {
    return this.#member.node && this.#current?.hosted;
  }

  read(...query: Parameters<InProcessNode['read']>): ReturnType<InProcessNode['read']> {
    return this.#running?.read(...query);
  }

  readLeased(
    ...query: Parameters<InProcessNode['readLeased']>
  ): ReturnType<InProcessNode['readLeased']> {
    return this.#running?.readLeased(...query);
  }

  snapshot(database: string, declaration: string): LocalSnapshot | undefined {
    return this.#running?.snapshot(database, declaration);
  }

  draft(database: string, declaration: string): LocalDraft | undefined {
    return this.#running?.draft(database, declaration);
  }

  begin(database: string, grant: Grant): LocalTransaction | undefined {
    const life = this.#current;
    return life && watched(life.hosted.begin(database, grant), life);
  }

  resume(database: string, grant: Grant): LocalTransaction | undefined {
    const life = this.#current;
    return life?.mayResume ? watched(life.hosted.resume(database, grant), life) : undefined;
  }

  catchUp(...[{ term, voters }, index, done]: Parameters<InProcessNode['catchUp']>): void {
    this.#ask({ term, voters, index }, done);
  }

  follow(database: string, grant: Grant, index: LogIndex): LocalTransaction | undefined {
    const life = this.#current;
    return life && watched(life.hosted.follow(database, grant, index), life);
  }
}

type Confirmed = (index: LogIndex | undefined) => void;
type Question = Parameters<NonNullable<SimulatedProcess['node']>['confirm']>[0];

/** Notes the end of a transaction in its life, and plants the wrong deltas that the run has drawn. */
function watched(
  transaction: LocalTransaction | undefined,
  life: Life,
): LocalTransaction | undefined {
  return (
    transaction && {
      ...transaction,
      leave: (drops) => {
        const collected = transaction.leave(drops);
        if (collected?.changes.command === undefined) return collected;
        const command = life.formats.sometimesWrong(collected.changes.command);
        return { ...collected, changes: { ...collected.changes, command } };
      },
      end: (isAccepted) => {
        life.mayResume = true;
        transaction.end(isAccepted);
      },
    }
  );
}
