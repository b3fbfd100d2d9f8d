import { logIndex, must, QuorateError } from '../../../common/base/index.ts';
import {
  type Begun,
  type Fork,
  type Forks,
  guess,
  type LentVersion,
  type Observed,
  type RequestEnd,
  type SessionState,
} from '../../machine/index.ts';
import type { NodeRequest } from '../contract.ts';
import type { ShortReads } from './short-reads.ts';

const READING: SessionState = { transaction: 'read', aborted: false, ownConnection: false };
const WRITING: SessionState = { ...READING, transaction: 'write' };

/** A statement's answer, or the next step: move to the SQL thread, borrow the write lock, or end the transaction. */
type OwnAnswer =
  | { readonly rows: readonly Uint8Array[]; readonly end: RequestEnd }
  | 'move'
  | 'borrow'
  | 'commit'
  | 'rollback'
  | 'lost';

/**
 * A session's open transaction that runs on the consensus thread, since a hop to the SQL thread costs more than most
 * statements. The transaction's first statement fixes the database version that it sees.
 */
export class OwnTransaction {
  readonly #forks: Pick<Forks, 'read' | 'write'>;
  readonly #shortReads: ShortReads;
  readonly #epoch: number;
  fork: Fork | undefined;
  /** The database version that the transaction's answers have seen. */
  observed: Observed | undefined;

  /** `epoch` is the number of the period of leadership in which the transaction begins. */
  constructor(forks: Pick<Forks, 'read' | 'write'>, shortReads: ShortReads, epoch: number) {
    this.#forks = forks;
    this.#shortReads = shortReads;
    this.#epoch = epoch;
  }

  get state(): SessionState {
    return this.fork?.hasTurn ? WRITING : READING;
  }

  /** Called when the SQL thread has lent this transaction the write lock, with the database version `observed`. */
  borrowed(database: string, lent: LentVersion, observed: Observed): void {
    this.fork?.grant(lent);
    this.fork ??= must(this.#forks.write(database, lent), 'a lent version of an unknown database');
    this.observed = observed;
  }

  run(request: NodeRequest): OwnAnswer {
    const { work } = request;
    const control = work.action === 'statement' ? guess(work.sql).control : undefined;
    if (control === 'commit' || control === 'rollback') return control;
    try {
      return this.#run(request);
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      return 'lost';
    }
  }

  #run(request: NodeRequest): OwnAnswer {
    const { work, database, declaration, format } = request;
    if (!this.#shortReads.mayAnswer(request)) return 'move';
    if (work.action !== 'statement' && work.action !== 'describe') return 'move';
    if (this.fork === undefined) {
      if (work.action === 'describe') {
        // Describing only compiles the statement, so the transaction need not pin a database version yet.
        const answer = this.#shortReads.answer(request);
        return answer === undefined ? 'move' : { rows: [], end: answer.end };
      }
      const { isDml, placement } = guess(work.sql);
      if (isDml && placement !== 'reader') return 'borrow';
      this.fork = this.#forks.read(database, this.#epoch, declaration);
      if (this.fork === undefined) return 'move';
      this.observed = { kind: 'published', index: logIndex(this.fork.index) };
    }
    const answer = this.fork.answer(work, format);
    if (answer === 'move') this.#shortReads.declined(work);
    return answer;
  }

  /** State from which the SQL thread can continue the transaction; undefined = the transaction has ended. */
  get begun(): Begun | undefined {
    return this.fork === undefined ? 0 : this.fork.begun;
  }

  end(isAccepted = false): void {
    this.fork?.end(isAccepted);
    this.fork = undefined;
  }
}
