/**
 * For how long reads may hold a thread that has other duties. `docs/reference/limits.md` states these limits. They only
 * choose where and when a statement runs, and never change a result (M22).
 */
export interface ReadLimits {
  /** A read moves to a reader thread after this time. Compiling, and the way to the next check, come on top. */
  readonly readMs: number;
  /** It also moves after this many of SQLite's operations, so that little of a long scan is done twice. */
  readonly readOperations: number;
  /**
   * A longer time between two looks at the clock counts only this much against a read. The thread has usually lost its
   * CPU or collected garbage, and moving the read would add load to a host that is busy already.
   */
  readonly pauseMs: number;
  /** A read that takes less than this is quick: the way to a reader thread and back would cost about as much. */
  readonly quickReadMs: number;
  /** Once the reads of one turn have taken this much longer than quick ones would, the costly ones go to reader threads. */
  readonly costlyReadsMs: number;
  /** No read begins once those of one turn have taken this long. */
  readonly turnMs: number;
  /** A read-only transaction moves to a reader thread after this time, so that the node can list, limit and cancel it. */
  readonly readTransactionMs: number;
}

/** The limits on the event loop of an application that embeds a node: about 10 ms for a read, and 30 ms for a turn. */
export const APPLICATION_LIMITS = {
  readMs: 6,
  readOperations: 100_000,
  pauseMs: 3,
  quickReadMs: 0.25,
  costlyReadsMs: 10,
  turnMs: 20,
  readTransactionMs: 100,
  /** A statement of a write transaction moves to the node after this time. */
  statementMs: 3,
} as const;

/** The limits on the consensus thread, whose heartbeats and commits wait for the reads of clients on sockets (M8). */
export const CONSENSUS_LIMITS: ReadLimits = {
  readMs: 1.5,
  readOperations: 40_000,
  pauseMs: 1,
  quickReadMs: 0.25,
  costlyReadsMs: 2,
  turnMs: 5,
  readTransactionMs: 100,
};
