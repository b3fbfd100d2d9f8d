import type { Clock, NodeId } from '../base/index.ts';
import type { LeadershipResponse } from '../wire/index.ts';
import type { LinkPlatform } from './voter-link.ts';
import { VoterLinks } from './voter-links.ts';

/** Minimum time between two attempts to connect, in ms. A firewall may keep this process from the followers for good. */
const REDIAL_MS = 5_000;
/** The pause between two trials doubles within these bounds, in ms, until a read has been confirmed. */
const PAUSE_MS = { least: 25, most: 10_000 } as const;
/** The followers pass a trial if one of them needs at most this much longer than a round of the leader, in ms. */
const TRIAL_SLACK_MS = 2;

/**
 * Asks a follower, in the name of its leader, for a client or a replica (M38). A question that fails makes its read
 * slower than a round of the leader would have been. So reads rely on the followers only after a trial, which is a
 * question that no read waits for, and only until one fails. Trials concern speed alone: every read needs its own answer.
 */
export class ConfirmingFollowers {
  readonly #clock: Clock;
  readonly #links: VoterLinks;
  /** Whether reads should ask the followers. Only this class changes it. */
  areReliable = false;
  #pauseMs: number = PAUSE_MS.least;
  #nextTrialAt = Number.NEGATIVE_INFINITY;

  constructor(platform: LinkPlatform) {
    this.#clock = platform.clock;
    this.#links = new VoterLinks(platform, REDIAL_MS);
  }

  /**
   * Returns the followers that were asked. If there are any, `answered` is called once: with the first that follows
   * `leader` in this term, or with undefined if none does.
   */
  ask(
    leader: NodeId,
    { term, cluster, followers }: LeadershipResponse,
    answered: (follower: NodeId | undefined) => void,
  ): readonly NodeId[] {
    let isConfirmed = false;
    let refusals = 0;
    this.#links.use(followers);
    const question = { asker: leader, cluster, wantsLease: false };
    const asked = this.#links.ask(question, term, (answer, follower) => {
      if (isConfirmed) return;
      isConfirmed = answer !== undefined;
      if (isConfirmed) answered(follower);
      else if (++refusals === asked.length) answered(undefined);
    });
    if (asked.length === 0) this.areReliable = false;
    return asked;
  }

  /** Returns whether a trial is due. The caller then has to make it. */
  beginTrial(): boolean {
    const now = this.#clock.now();
    if (now < this.#nextTrialAt) return false;
    this.#nextTrialAt = now + this.#pauseMs;
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MS.most);
    return true;
  }

  /** `excessMs` is how much longer a follower has needed to confirm than a round of the leader would have. */
  endTrial(excessMs: number): void {
    if (excessMs <= TRIAL_SLACK_MS) this.areReliable = true;
  }

  /** Call this when a read knows whether the followers have confirmed it in time. */
  endRead(isConfirmed: boolean): void {
    if (isConfirmed) this.#resetPause();
    else this.areReliable = false;
  }

  /** After the next failure, a trial is due at once. */
  #resetPause(): void {
    this.#pauseMs = PAUSE_MS.least;
    this.#nextTrialAt = Number.NEGATIVE_INFINITY;
  }

  /** Closes the connections and starts anew, as for another leader. */
  forget(): void {
    this.#links.use();
    this.areReliable = false;
    this.#resetPause();
  }

  close(): void {
    this.#links.close();
  }
}
