import type { Logger, NodeId } from '../../common/base/index.ts';
import type { NodeStatus } from '../../core/node/index.ts';

/** Reports on the leader when a member is no longer heard, and when it returns. */
export class PresenceNotice {
  readonly #log: Logger;
  /** Members not heard at the last look; true = already reported. */
  readonly #silent = new Map<NodeId, boolean>();
  #term = 0;

  constructor(log: Logger) {
    this.#log = log;
  }

  /** Call this about once a second. A member is reported only at the second look, since it may just reconnect. */
  look({ role, term, members, followers }: NodeStatus): void {
    // A new leader has not heard any member yet.
    if (role !== 'leader' || term !== this.#term) this.#silent.clear();
    this.#term = term;
    for (const { id, state } of followers) {
      const member = members.find((each) => each.id === id);
      const fields = { id, address: member?.address };
      const wasTold = this.#silent.get(id);
      // Spares are never heard.
      if (state === 'silent' && member !== undefined && member.role !== 'spare') {
        this.#silent.set(id, wasTold !== undefined);
        if (wasTold === false) this.#log('info', 'a member does not answer', fields);
      } else if (this.#silent.delete(id) && wasTold && member?.role !== 'spare') {
        this.#log('info', 'a member answers again', fields);
      }
    }
  }
}
