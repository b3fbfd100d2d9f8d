import { must } from '../../common/base/index.ts';
import type { CommitGroup } from './commit-group.ts';

/** What a stream still owes the leader, apart from the request that its open transaction is running. */
type State =
  /** Nothing. */
  | 'none'
  /** A commit group has formed in the private pages. However the open transaction ends, the group will be committed. */
  | 'gathering'
  /** The requests of the open transaction wait, while the group is committed or its own parts are sent. */
  | 'holding'
  /** The group is being committed, and the open transaction has ended or is part of that commit. */
  | 'committing'
  /** The pages that were sent ahead are lost, so every request of the open transaction fails. */
  | 'failed';

type Event = 'gather' | 'hold' | 'commit' | 'accepted' | 'lost';

const TRANSITIONS: Readonly<Record<State, Partial<Record<Event, State>>>> = {
  none: { gather: 'gathering', hold: 'holding' },
  gathering: { gather: 'gathering', hold: 'holding', commit: 'committing' },
  holding: { accepted: 'none', lost: 'failed' },
  committing: { accepted: 'none', lost: 'none' },
  failed: {},
};

/** The pages of a `BorrowingStream` that wait to be sent, or are on their way. An impossible event fails an assertion. */
export class OutgoingPages {
  #state: State = 'none';
  #group: CommitGroup | undefined;
  #sent: Promise<unknown> | undefined;

  /** The transactions that wait for their common commit to be sent. */
  get group(): CommitGroup | undefined {
    return this.#group;
  }

  /** What a request of the open transaction must wait for. It rejects if that transaction is lost. */
  get barrier(): Promise<unknown> | undefined {
    return this.#state === 'holding' || this.#state === 'failed' ? this.#sent : undefined;
  }

  /** What the stream must stay open for. */
  get underWay(): Promise<unknown> | undefined {
    return this.#state === 'holding' || this.#state === 'committing' ? this.#sent : undefined;
  }

  gather(group: CommitGroup): void {
    this.#step('gather');
    this.#group = group;
  }

  /** Records that pages are on their way. Returns `outcome`, whose later handlers find the state updated. */
  send<T>(event: 'hold' | 'commit', outcome: Promise<T>): Promise<T> {
    this.#step(event);
    this.#group = undefined;
    this.#sent = outcome;
    outcome.then(
      () => this.#step('accepted'),
      () => this.#step('lost'),
    );
    return outcome;
  }

  #step(event: Event): void {
    this.#state = must(
      TRANSITIONS[this.#state][event],
      'this event is impossible in the current state of the outgoing pages',
    );
  }
}
