/** The limits of replicas, which docs/reference/limits.md states. */
export const REPLICA_LIMITS = {
  /** How many replicas a leader sends its log to. */
  replicas: 32,
  /** How many of them may copy the data at once. */
  copies: 2,
  /** A leader forgets a replica after this much silence. A mistake costs little, since a live one asks again. */
  silentMs: 10_000,
  /** A replica begins to answer reads when its data is at most this old. */
  caughtUpMs: 1_000,
  /** It forwards them again when it hears a leader, and its data is this old. */
  behindMs: 5_000,
  /** Data of this age answers no read at all, which bounds how long purged rows can be read. */
  expiredMs: 60_000,
  /** After this many copies that compaction has overtaken, or that did not fit, a replica pauses before each further one. */
  futileCopies: 3,
  futilePauseMs: 60_000,
} as const;

/** The one refusal that is no problem. */
export const WAITS_FOR_TURN = 'it waits until other replicas have copied the data';
