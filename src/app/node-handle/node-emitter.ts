import { checkOption, oneWord } from '../../common/base/index.ts';
import { nextTick } from '../../common/platform/index.ts';
import type { NodeEvent } from '../../core/node/index.ts';
import type { NodeEvents } from '../options.ts';

type Listeners = { [E in keyof NodeEvents]: Set<(event: NodeEvents[E]) => void> };

/**
 * Turns the node's internal events into typed events for the application. `stopped` is emitted only once, even if several
 * of the node's threads report it. An error in a listener does not affect the node.
 */
export class NodeEmitter {
  readonly #listeners: Listeners = {
    role: new Set(),
    leader: new Set(),
    members: new Set(),
    snapshot: new Set(),
    disk: new Set(),
    stopped: new Set(),
  };
  #stopped = false;

  on<E extends keyof NodeEvents>(event: E, listener: (event: NodeEvents[E]) => void): () => void {
    checkOption('the event', event, oneWord(...Object.keys(this.#listeners)));
    const set = this.#listeners[event];
    set.add(listener);
    return () => set.delete(listener);
  }

  emit(event: NodeEvent): void {
    if (event.kind === 'role') this.#dispatch('role', { role: event.role, term: event.term });
    else if (event.kind === 'leader') this.#dispatch('leader', event.leader);
    else if (event.kind === 'members') this.#dispatch('members', event.members);
    else if (event.kind === 'snapshot' || event.kind === 'disk') this.#dispatch(event.kind, event);
    else if (event.kind === 'stopped' && !this.#stopped) {
      this.#stopped = true;
      this.#dispatch('stopped', event);
    }
  }

  #dispatch<E extends keyof NodeEvents>(event: E, value: NodeEvents[E]): void {
    for (const listener of this.#listeners[event]) {
      try {
        listener(value);
      } catch (error) {
        nextTick(() => {
          throw error;
        });
      }
    }
  }
}
