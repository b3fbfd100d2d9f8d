import type { NodeId, Term } from '../base/index.ts';
import type { ConfirmRequest, ConfirmResponse, Voter } from '../wire/index.ts';
import { type LinkPlatform, VoterLink } from './voter-link.ts';

/** All voters are asked once in this time, in ms, and in between the one that answered first. */
const COMPARE_MS = 150;
/** Default of the minimum time between two attempts to connect to a voter, in ms. */
const REDIAL_MS = 250;
const NONE: readonly Voter[] = [];

/** Connections to one or two voters, of which any one will do. Asks the quickest whether it is still in a term. */
export class VoterLinks {
  readonly #platform: LinkPlatform;
  readonly #redialMs: number;
  #voters = NONE;
  /** Connections to `#voters`, the quickest first. */
  #links: VoterLink[] = [];
  #comparedAt = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  constructor(platform: LinkPlatform, redialMs: number = REDIAL_MS) {
    this.#platform = platform;
    this.#redialMs = redialMs;
  }

  /** Sets the voters to ask. Keeps the connections to those that were known before, and closes the others. */
  use(voters: readonly Voter[] = NONE): void {
    if (voters === this.#voters || this.#isClosed) return;
    const before = this.#links;
    this.#voters = voters;
    this.#links = voters.map(
      (voter) =>
        before.find(({ id, address }) => id === voter.id && address === voter.address) ??
        new VoterLink(this.#platform, voter, this.#redialMs),
    );
    for (const link of before) if (!this.#links.includes(link)) link.close();
  }

  /**
   * Returns the voters that were asked; none if no prompt answer is likely. `answered` is called once for each of them,
   * with undefined unless that voter has answered in `term` (M25).
   */
  ask(
    question: Omit<ConfirmRequest, 'voter'>,
    term: Term,
    answered: (answer: ConfirmResponse | undefined, voter: NodeId) => void,
  ): readonly NodeId[] {
    const now = this.#platform.clock.now();
    const compares = now - this.#comparedAt >= COMPARE_MS;
    if (compares) this.#comparedAt = now;
    const asked: NodeId[] = [];
    let isFirst = true;
    for (const link of this.#links) {
      const isSent = link.ask(question, now, (answer) => {
        const isProof = answer?.term === term;
        if (isProof && isFirst && link !== this.#links[0]) this.#links = this.#links.toReversed();
        isFirst &&= !isProof;
        answered(isProof ? answer : undefined, link.id);
      });
      if (isSent) asked.push(link.id);
      if (isSent && !compares) break;
    }
    return asked;
  }

  close(): void {
    this.use(NONE);
    this.#isClosed = true;
  }
}
