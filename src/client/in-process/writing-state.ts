import type { LogIndex, Timer } from '../../common/base/index.ts';
import { covers, type Proof } from '../../common/paths/index.ts';
import type { Grant } from '../../common/wire/index.ts';
import type { LocalTransaction } from './node.ts';
import type { OpenTransaction } from './progress-reports.ts';

/** A granted write lock, and what the transaction that has it knows about the version that was lent with it. */
export interface Loan {
  readonly grant: Grant;
  /** The log index and the application's schema version at which it was granted. */
  readonly index: LogIndex;
  readonly declaration: string;
  /** A proof that the leader still led after BEGIN, so that reads are not stale (M6). */
  proof: Proof | undefined;
  /** True once a statement has run here. From then on, even a ROLLBACK needs the proof. */
  hasRun: boolean;
}

/** An open transaction that has borrowed the write lock, as a driver sees it that runs statements on another thread. */
export type BorrowedTransaction = Pick<Writing, 'loan' | 'transaction' | 'progress' | 'isCovered'>;

/** The state 'writing' of a `BorrowingStream`: a transaction has the write lock, and its pages are on this thread. */
export class Writing {
  /** A commit group renews it. */
  loan: Loan;
  /** The private pages. Until a statement has run, they may be replaced by others of the same `origin`. */
  transaction: LocalTransaction;
  /** False if this thread could not provide private pages, so that the first statement moves the transaction. */
  hasPrivatePages = true;
  readonly progress: OpenTransaction;
  /** Time of the last message to a remote leader about the transaction, and the timer for the next. */
  reportedAt: number;
  keepAlive: Timer | undefined;

  constructor(
    loan: Loan,
    transaction: LocalTransaction,
    progress: OpenTransaction,
    grantedAt: number,
  ) {
    this.loan = loan;
    this.transaction = transaction;
    this.progress = progress;
    this.reportedAt = grantedAt;
  }

  /** Whether the proof shows that the lent version is not out of date, so that answers may leave (M29). */
  isCovered(): boolean {
    const { grant, index, proof } = this.loan;
    return covers(proof, { term: grant.term, index });
  }

  markProven(): void {
    const { loan } = this;
    loan.proof = { term: loan.grant.term, index: loan.index };
  }
}
