import { type LinkPlatform, type VoterCallback, VoterLinks } from '../../../common/voters/index.ts';
import type { ReadQuorum } from '../shared-reads/read-quorum.ts';
import type { SharedReadState } from '../shared-reads/shared-read-state.ts';

/** Asks one other voter, so that it and this node are a majority with the leader in it (M25). */
export class OtherVoter {
  readonly #shared: SharedReadState;
  readonly #partners: VoterLinks;

  constructor(platform: LinkPlatform, shared: SharedReadState) {
    this.#shared = shared;
    this.#partners = new VoterLinks(platform);
  }

  /**
   * Returns false if no voter can be asked now. Otherwise `answered` gets the answer of each voter that was asked, if
   * that voter is in this node's term, and this node's term, leader and configuration have not changed meanwhile.
   */
  ask(quorum: ReadQuorum | undefined, wantsLease: boolean, answered: VoterCallback): boolean {
    this.#partners.use(quorum?.partners);
    if (quorum === undefined) return false;
    const question = { asker: quorum.id, cluster: quorum.cluster, wantsLease };
    const asked = this.#partners.ask(question, quorum.term, (answer) =>
      answered(this.#shared.read().quorum === quorum ? answer : undefined),
    );
    return asked.length > 0;
  }

  close(): void {
    this.#partners.close();
  }
}
