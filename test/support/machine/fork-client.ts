import { loadSqlite } from '../../../proof/sim/platform.ts';
import {
  must,
  QuorateError,
  SeededRandom,
  Threshold,
  type Value,
} from '../../../src/common/base/index.ts';
import type { LentVersion, TransactionChanges } from '../../../src/common/wire/index.ts';
import { DirectRun, type RunLimit } from '../../../src/core/machine/fork/direct-run.ts';
import type { Fork } from '../../../src/core/machine/fork/fork.ts';
import { Forks } from '../../../src/core/machine/fork/forks.ts';
import { movedChanges } from '../../../src/core/machine/fork/staged-changes.ts';
import type { MovedTransaction, SqlAnswer, Submit } from '../../../src/core/machine/messages.ts';
import { rowsOf, statementWork, type World } from './world.ts';

const UNLIMITED: RunLimit = { budget: { progress: 1e9, pages: new Threshold(1e9) } };
const DATABASE = 'main.db';

/** Result of a statement as its client sees it: an error code, or rows. */
export type Told = { readonly rows: readonly Value[][]; readonly affected: number } | string;

/** Returns forks over the databases of a machine, as on another thread. */
export function forksOf(
  { machine, clock }: World,
  limit: RunLimit = UNLIMITED,
  mustNotWaitForDisk = false,
): Forks {
  return new Forks({
    module: loadSqlite,
    clock,
    random: new SeededRandom(3),
    directory: () => machine.directory,
    engineBytes: 64 * 1024 * 1024,
    run: new DirectRun(limit),
    mustNotWaitForDisk,
  });
}

/** A client that runs its transactions in forks where possible. It also does the node's part of its requests. */
export class ForkClient {
  readonly #world: World;
  readonly #forks: Forks;
  readonly #of: Partial<Submit>;
  /** The write lock that it has, or keeps. */
  lent: LentVersion | undefined;
  fork: Fork | undefined;
  /** Number of statements that ran in forks. */
  here = 0;
  #waiting: number | undefined;

  constructor(world: World, session: number, forks: Forks) {
    this.#world = world;
    this.#forks = forks;
    this.#of = { session, transactionIdleMs: 100, transactionTotalMs: 1_000 };
  }

  /** Asks for the write lock. False = it must wait until `granted`. */
  begin(): boolean {
    this.fork = this.lent && this.#forks.resume(DATABASE, this.lent);
    if (this.fork !== undefined) return true;
    this.lent = undefined;
    const work = { ...statementWork('begin immediate'), borrows: true };
    this.#waiting = this.#world.submit(work, this.#of);
    return this.granted();
  }

  /** Whether the write lock was lent. Throws the code of an error. */
  granted(): boolean {
    if (this.#waiting === undefined || !this.#world.isDone(this.#waiting)) return false;
    const answer = must(this.#world.last(this.#waiting));
    this.#waiting = undefined;
    if (answer.end?.kind === 'failed') throw new Error(answer.end.failure.code);
    // A session with state on the SQL thread gets no write lock and runs there.
    this.lent = answer.lent;
    this.fork = answer.lent && must(this.#forks.write(DATABASE, answer.lent));
    return true;
  }

  /** Runs a statement in the fork, or on the SQL thread if the fork cannot run it. */
  run(sql: string): Told {
    const { fork } = this;
    if (fork === undefined) return this.onSqlThread(sql);
    const work = statementWork(sql);
    try {
      const answer = work.action === 'statement' ? fork.answer(work, 'extension') : 'declined';
      if (typeof answer === 'string') return this.move(sql);
      this.here++;
      return told({ rows: answer.rows, end: answer.end });
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      this.leave();
      return error.code;
    }
  }

  /** Moves the transaction to the SQL thread, and runs the statement there. */
  move(sql: string): Told {
    const begun = this.fork?.begun;
    this.leave();
    return this.onSqlThread(sql, begun);
  }

  onSqlThread(sql: string, begun?: MovedTransaction): Told {
    const request = this.#world.statement(sql, [], { ...this.#of, begun });
    const { rows, end } = must(this.#world.last(request), `${sql} waits`);
    return told({ rows, end });
  }

  /** Forgets the fork. */
  leave(isAccepted = false): void {
    this.fork?.end(isAccepted);
    this.fork = undefined;
  }

  commit(keeps = false): Told {
    const { fork } = this;
    this.lent = undefined;
    if (fork === undefined) return this.onSqlThread('commit');
    const left = fork.leave();
    const changes = left?.changes;
    if (changes?.command === undefined || !left?.isSmall) {
      this.leave();
      return this.onSqlThread('commit', changes && movedChanges(changes));
    }
    const answer = this.install(changes, keeps);
    this.leave(answer !== undefined);
    if (answer === undefined) return this.onSqlThread('commit');
    this.lent = answer.lent;
    return told(answer);
  }

  /** Does what the consensus thread does with changes; undefined = the write lock was lost. */
  install(changes: TransactionChanges, keeps = false): SqlAnswer | undefined {
    const { machine } = this.#world;
    if (machine.directory.find(DATABASE)?.writeLock.claim(changes.loanNumber) !== true)
      return undefined;
    return this.#world.install(changes, { session: this.#of.session ?? 0, keeps });
  }

  rollBack(): Told {
    const changes = this.fork?.leave(true)?.changes;
    this.lent = undefined;
    this.leave();
    return this.onSqlThread('rollback', changes && movedChanges(changes));
  }
}

function told({ rows, end }: Pick<SqlAnswer, 'rows' | 'end'>): Told {
  if (end?.kind === 'failed') return end.failure.code;
  if (end?.kind !== 'done' || end.results instanceof Uint8Array) throw new Error('no result');
  const read = rowsOf([{ rows } as SqlAnswer])[0] ?? [];
  return { rows: read, affected: end.results[0].rowsAffected };
}
