import type { Logger, NodeId } from '../../common/base/index.ts';
import type { NodeStatus } from '../../core/node/index.ts';

/** Logs on the leader when a member stops answering, and when it answers again. */
export class PresenceNotice {
  readonly #log: Logger;
  /** Members that were not answering the leader at the last check, each with whether that has been logged. */
  readonly #silent = new Map<NodeId, boolean>();
  #term = 0;

  constructor(log: Logger) {
    this.#log = log;
  }

  /** Call this about once a second. Logs a member that was unreachable at two calls in a row, not just at one. */
  check({ role, term, members, followers }: NodeStatus): void {
    // Start afresh in each term, because a new leader has had no answer from any member yet.
    if (role !== 'leader' || term !== this.#term) this.#silent.clear();
    this.#term = term;
    for (const { id, state } of followers) {
      const member = members.find((each) => each.id === id);
      const fields = { id, address: member?.address };
      const wasLogged = this.#silent.get(id);
      // Spares are always silent, since the leader does not replicate to them.
      if (state === 'silent' && member !== undefined && member.role !== 'spare') {
        this.#silent.set(id, wasLogged !== undefined);
        if (wasLogged === false) this.#log('info', 'a member does not answer', fields);
      } else if (this.#silent.delete(id) && wasLogged && member?.role !== 'spare') {
        this.#log('info', 'a member answers again', fields);
      }
    }
  }
}
