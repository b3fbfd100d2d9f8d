import type { Database, Transaction } from '../../../src/client/index.ts';
import type { Random } from '../../../src/common/base/index.ts';
import type { Outcome } from '../checkers/index.ts';
import type { PlainClient } from './plain-client.ts';
import type { ParticipantHost } from './schema-copy.ts';

/** A client of the cluster, which runs one operation after another. */
export interface Actor {
  readonly number: number;
  readonly database: Database;
  /** The same database with the option `pipelined`. Missing: the client has no such handle. */
  readonly pipelined?: Database | undefined;
  /** Whether it also runs concurrent transactions. */
  readonly isConcurrent?: boolean | undefined;
  readonly random: Random;
  /** Returns the time in milliseconds by a clock that all actors share. */
  now(): number;
  /** Waits for `ms`, by default for a random time. */
  pause(ms?: number): Promise<void>;
  /** Announces that the client is about to stall on purpose, which is a fault. */
  readonly willStall?: ((durationMs: number) => void) | undefined;
  /** Opens a plain dqlite session with some node; undefined if it is unreachable. Missing: no foreign clients. */
  readonly plainSession?: (() => Promise<PlainClient | undefined>) | undefined;
  /** Surroundings in which copies of an application start. Missing: there are none. */
  readonly participants?: ParticipantHost | undefined;
}

/** One use of a database, and the check of its history. It needs only the public client, a clock and random numbers. */
export interface Workload {
  readonly name: string;
  /** SQL for the tables and their first rows. It may run twice. */
  readonly tables: string;
  /** Number of writes that clients were told are committed. */
  readonly acknowledged: number;
  /** Number of histories that the checker could not decide. Missing: it always decides. */
  readonly undecided?: number;
  /** Runs one operation. Throws Violation for an answer that is wrong by itself, and errors without a fault. */
  step(actor: Actor): Promise<void>;
  /** Called after all operations: removes obstacles that would keep others from reading and writing. */
  heal?(database: Database): Promise<void>;
  /** Called after all operations, when the cluster is healthy: reads the final content and checks the whole history. */
  check(database: Database, now: () => number): Promise<void>;
}

/** A transaction, or a connection on which one was begun in SQL. */
export type Statements = Pick<Transaction, 'execute' | 'first'>;

/** A workload whose work can also be a part of somebody else's write transaction. */
export interface TransactionalWorkload extends Workload {
  /** Draws the work of one transaction, before that begins. */
  part(actor: Actor): {
    run(transaction: Statements): Promise<void>;
    /** `isConfirmed`: the client was told that it can rely on what the transaction has read. */
    end(outcome: Outcome, isConfirmed: boolean): void;
  };
}

/** Returns the properties of an operation that ends now, for histories. */
export function span(actor: Actor, invokedAt: number, outcome: Outcome) {
  return { client: actor.number, invokedAt, completedAt: actor.now(), outcome };
}

/** Time limit for one call with all its retries, in ms. */
export const CALL_MS = 4_000;
