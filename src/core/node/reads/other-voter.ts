import type { ReadQuorum } from '../shared-reads/read-quorum.ts';
import type { SharedReadState } from '../shared-reads/shared-read-state.ts';
import { type LinkPlatform, type VoterCallback, VoterLink } from './voter-link.ts';

/** A leader asks both followers once in this time, in ms, and in between the one that answered first. */
const COMPARE_MS = 150;

/** Asks one other voter, so that it and this node are a majority with the leader in it (M25). */
export class OtherVoter {
  readonly #platform: LinkPlatform;
  readonly #shared: SharedReadState;
  #quorum: ReadQuorum | undefined;
  /** Connections to the partners of `#quorum`, the quickest first. */
  #links: VoterLink[] = [];
  #comparedAt = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  constructor(platform: LinkPlatform, shared: SharedReadState) {
    this.#platform = platform;
    this.#shared = shared;
  }

  /**
   * Returns false if no voter can be asked now. Otherwise `answered` gets the answer of each voter that was asked, if
   * that voter is in this node's term, and this node's term, leader and configuration have not changed meanwhile.
   */
  ask(quorum: ReadQuorum | undefined, wantsLease: boolean, answered: VoterCallback): boolean {
    if (quorum?.isReplica && !wantsLease) return false;
    if (quorum !== this.#quorum) this.#adopt(quorum);
    if (quorum === undefined) return false;
    const now = this.#platform.clock.now();
    const compares = now - this.#comparedAt >= COMPARE_MS;
    if (compares) this.#comparedAt = now;
    const question = { asker: quorum.id, cluster: quorum.cluster, wantsLease };
    let isAsked = false;
    let isFirst = true;
    for (const link of this.#links) {
      const isSent = link.ask(question, now, (answer) => {
        const isProof = answer?.term === quorum.term && this.#shared.read().quorum === quorum;
        if (isProof && isFirst && link !== this.#links[0]) this.#links = this.#links.toReversed();
        isFirst &&= !isProof;
        answered(isProof ? answer : undefined);
      });
      isAsked ||= isSent;
      if (isAsked && !compares) break;
    }
    return isAsked;
  }

  close(): void {
    this.#isClosed = true;
    this.#adopt(undefined);
  }

  /** Keeps the connections to voters that are still partners, and closes the others. */
  #adopt(quorum: ReadQuorum | undefined): void {
    const before = this.#links;
    const partners = quorum === undefined || this.#isClosed ? [] : quorum.partners;
    this.#quorum = quorum;
    this.#links = partners.map(
      ({ id, address }) =>
        before.find((link) => link.id === id && link.address === address) ??
        new VoterLink(this.#platform, id, address),
    );
    for (const link of before) if (!this.#links.includes(link)) link.close();
  }
}
