import type { Clock, Deadlines, NodeId } from '../../../common/base/index.ts';
import { Call } from '../../call.ts';
import type { ExtensionLink } from '../extension-link.ts';
import { parseStatusReport } from '../status-report.ts';
import type { Route } from './route-race.ts';
import type { Routes } from './routes.ts';

/** Pause before the first attempt to replace relayed connections with direct ones, and between the later attempts. */
const DIRECT_FIRST_MS = 1_000;
const DIRECT_AGAIN_MS = 4_000;
/** Time limit of such an attempt, which keeps the process alive while it lasts. */
const DIRECT_MS = 2_000;
/** A connection that has been replaced is checked this often: whether it is idle, or whether its relay is gone. */
const RETIRED_MS = 1_000;
const STALLED_MS = 100;
const STATUS_MS = 2_000;

/** The pool, whose connections are replaced. */
export interface ReroutedPool {
  /** The connections that new requests use. */
  links(): readonly ExtensionLink[];
  /** Opens another connection to the node of a link, by any route. */
  routeLike(link: ExtensionLink, isWanted: () => boolean): Promise<Route>;
  /** Says Hello on a route. Until `replace`, the link reports nothing. */
  greet(route: Route, address: string): Promise<ExtensionLink>;
  /** Lets new requests use `next`, and returns false if `link` is no longer in use itself. */
  replace(link: ExtensionLink, next: ExtensionLink): boolean;
}

/**
 * Replaces a connection when there is a better route: a relayed one with a direct one, a stalled one with any that works,
 * and one that has led to the wrong node with a relayed one. Sent requests never move between connections, so each keeps
 * the outcome that its own connection tells.
 */
export class Rerouting {
  readonly #pool: ReroutedPool;
  readonly #routes: Routes;
  readonly #deadlines: Deadlines;
  readonly #clock: Clock;
  /** The replacements that are under way, except those by a direct connection, which must delay no other. */
  readonly #replacing = new WeakMap<ExtensionLink, Promise<ExtensionLink | undefined>>();
  #triesDirect = false;

  constructor(pool: ReroutedPool, routes: Routes, deadlines: Deadlines) {
    this.#pool = pool;
    this.#routes = routes;
    this.#deadlines = deadlines;
    this.#clock = deadlines.clock;
  }

  /** Call this when a relayed connection comes into use. */
  onRelayed(): void {
    if (this.#triesDirect) return;
    this.#triesDirect = true;
    this.#tryDirectAfter(DIRECT_FIRST_MS);
  }

  /** All connections try at the same time, so that a process that has finished can exit in the pauses. */
  #tryDirectAfter(delayMs: number): void {
    const attempt = async (): Promise<void> => {
      const relayed = this.#pool.links().filter(({ relay }) => relay !== undefined);
      this.#triesDirect = relayed.length > 0;
      if (!this.#triesDirect) return;
      await Promise.all(
        relayed.map((link) =>
          this.#replace(link, link.nodeId, this.#routes.direct(link.address, undefined, DIRECT_MS)),
        ),
      );
      this.#tryDirectAfter(DIRECT_AGAIN_MS);
    };
    this.#clock.after(delayMs, () => void attempt()).unref?.();
  }

  /** Called again and again while a connection answers no probe. The node may be well, and only the route broken. */
  onStalled(link: ExtensionLink): void {
    if (!link.canRelay) return;
    const isWanted = (): boolean => link.isStalled;
    void this.#once(link, async () => {
      const route = this.#pool.routeLike(link, isWanted);
      return await this.#replace(link, link.nodeId, route, isWanted);
    });
  }

  /**
   * Another node than the member `id` has answered at that member's address, as one does at the end of a tunnel to
   * 127.0.0.1. Resolves to a connection to the member if a relay reaches it, and otherwise to `link`.
   */
  async toMember(link: ExtensionLink, id: NodeId): Promise<ExtensionLink> {
    const destination = { member: link.address, dialsDirectly: false };
    const replace = (): Promise<ExtensionLink | undefined> =>
      this.#replace(link, id, this.#routes.any(destination));
    return (await this.#once(link, replace)) ?? link;
  }

  #once(
    link: ExtensionLink,
    replace: () => Promise<ExtensionLink | undefined>,
  ): Promise<ExtensionLink | undefined> {
    const replacing =
      this.#replacing.get(link) ?? replace().finally(() => this.#replacing.delete(link));
    this.#replacing.set(link, replacing);
    return replacing;
  }

  /** Resolves to the new connection if the node `id` has answered on it, and it has taken the place of `link`. */
  async #replace(
    link: ExtensionLink,
    id: NodeId,
    route: Promise<Route>,
    isWanted = (): boolean => true,
  ): Promise<ExtensionLink | undefined> {
    const next = await route
      .then((opened) => this.#pool.greet(opened, link.address))
      .catch(() => undefined);
    if (next?.nodeId === id && isWanted() && this.#pool.replace(link, next)) {
      void this.#retire(link, next);
      return next;
    }
    next?.destroy();
    return undefined;
  }

  /** Closes a replaced connection as soon as nothing is lost by that. */
  async #retire(link: ExtensionLink, next: ExtensionLink): Promise<void> {
    while (!link.closed) {
      if (link.isIdle) return link.destroy();
      // The probes of a stalled connection would close it too, but only after seconds.
      if (link.isStalled && (link.hasOnlyShortReads || (await this.#hasLostRelay(link, next))))
        return link.destroy(new Error(`${link.routeName} has stopped responding`));
      await new Promise<void>((resolve) => {
        this.#clock.after(link.isStalled ? STALLED_MS : RETIRED_MS, resolve).unref?.();
      });
    }
  }

  /**
   * Whether the leader does not hear the relay either. This client's own wait shows too little to give up the outcomes
   * of its writes: a large request or lost packets stall a connection too.
   */
  async #hasLostRelay(link: ExtensionLink, next: ExtensionLink): Promise<boolean> {
    const { relay } = link;
    if (relay === undefined) return false;
    const call = new Call(this.#deadlines, STATUS_MS);
    try {
      const { members, followers } = parseStatusReport(await next.status(call));
      // A spare gets no heartbeats, and so is always silent.
      const isSpare = members.some(({ id, role }) => id === relay.id && role === 'spare');
      const isSilent = followers.some(({ id, state }) => id === relay.id && state === 'silent');
      return isSilent && !isSpare && link.isStalled;
    } catch {
      return false;
    } finally {
      call.finish();
    }
  }
}
