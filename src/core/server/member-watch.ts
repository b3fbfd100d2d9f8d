import { type Clock, failure, type NodeId, pause } from '../../common/base/index.ts';
import type { ExtensionSession } from './extension/extension-session.ts';
import { QUIETLY, type SessionContext } from './session-context.ts';

/** A client that has sent nothing for this long makes the leader listen for its node. */
const QUIET_MS = 100;
/** Time limit for the answers to withdrawn requests, without which the client cannot be told their outcomes. */
const WITHDRAW_MS = 200;
const POLL_MS = 10;

const WENT_SILENT = failure(
  'CONNECTION_LOST',
  "this instance's node or relay had stopped answering the leader, which therefore rolled back the instance's transactions",
  { retryable: true, outcome: 'rolled-back' },
);

type WatchContext = SessionContext & { readonly clock: Clock };

/**
 * Ends the connection of a client whose host has gone silent, so that it loses the write lock and its places in the
 * write queue. Its member's node tells a dead host from a busy application, since the node has a thread of its own. A
 * relayed client is as good as dead when its relay is silent, so the relay is watched in the same way.
 */
export class MemberWatch {
  readonly #context: WatchContext;
  readonly #session: ExtensionSession;
  #hasReceived = false;
  #isWatching = false;

  constructor(context: WatchContext, session: ExtensionSession) {
    this.#context = context;
    this.#session = session;
  }

  /** Called when bytes have arrived from the client. */
  received(): void {
    this.#hasReceived = true;
    const { member } = this.#session;
    if (member !== undefined && !this.#isWatching) void this.#watch(member);
  }

  async #watch(member: NodeId): Promise<void> {
    this.#isWatching = true;
    while (this.#session.mayBlockWriters) {
      this.#hasReceived = false;
      await pause(this.#context.clock, QUIET_MS);
      const isSilent = this.#isSuspect() && (await this.#context.services.staysSilent(member));
      if (isSilent && this.#isSuspect()) await this.#dismiss(member);
    }
    this.#isWatching = false;
  }

  #isSuspect(): boolean {
    return !this.#hasReceived && this.#session.mayBlockWriters;
  }

  /** Ends the connection as a shutdown does, so that a host that was only paused learns the outcomes of its writes. */
  async #dismiss(member: NodeId): Promise<void> {
    const session = this.#session;
    const text =
      'a member has stopped answering, so its transactions are rolled back to free the write lock';
    const { services, logger, clock } = this.#context;
    const address = services.status().members.find(({ id }) => id === member)?.address;
    logger('warn', text, { member, address });
    session.withdraw(WENT_SILENT);
    for (let ms = 0; ms < WITHDRAW_MS && !session.idle; ms += POLL_MS) await pause(clock, POLL_MS);
    if (session.idle) session.sayGoodbye();
    session.output.end(QUIETLY);
  }
}
