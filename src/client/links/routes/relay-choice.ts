import { BoundedCache, sameAddress } from '../../../common/base/index.ts';
import { ExtensionLink } from '../extension-link.ts';
import type { Link } from '../link.ts';

const MET_MAX = 64;

/** What the last direct connection to an address has shown of the node there. */
interface Met {
  readonly mayRelay: boolean;
  readonly isForwarded: boolean;
}

/** Whether the node has another address than the one that was dialled, as behind a forwarded port or a load balancer. */
export function isForwarded(link: Link): link is ExtensionLink {
  return link instanceof ExtensionLink && !sameAddress(link.nodeAddress, link.address);
}

/** Knows which nodes a client can ask for a relay. */
export class RelayChoice {
  readonly #configured: readonly string[];
  readonly #linkTo: (address: string) => Link | undefined;
  readonly #met = new BoundedCache<string, Met>(MET_MAX);

  /** `configured` are the servers that the user has named. `linkTo` returns the open connection to an address. */
  constructor(configured: readonly string[], linkTo: (address: string) => Link | undefined) {
    this.#configured = configured;
    this.#linkTo = linkTo;
  }

  /** Call this with each new direct connection to another host. */
  met(link: Link): void {
    // During an upgrade, the next node behind a load balancer may relay although this one does not.
    const mayRelay = link.canRelay === true || isForwarded(link);
    this.#met.set(link.address, { mayRelay, isForwarded: isForwarded(link) });
  }

  /** Whether the next connection to this address may reach another node than the last one. */
  isForwarded(address: string): boolean {
    return this.#met.get(address)?.isForwarded === true;
  }

  /** Returns the addresses at which to ask for a relay to a member, the most promising first. */
  relaysTo(member: string, avoid: string | undefined, hasDirectFailed: boolean): readonly string[] {
    const met = new Map(this.#met.entries());
    const able = [...met].filter(([, { mayRelay }]) => mayRelay).map(([address]) => address);
    // A server that is merely slow to accept must not cause handshakes at all the others.
    const isUrgent = hasDirectFailed || !this.#configured.includes(member);
    const triesUnknown = isUrgent && (able.length > 0 || met.size === 0);
    const unknown = triesUnknown ? this.#configured.filter((each) => !met.has(each)) : [];
    const answering = able.filter((each) => this.#answers(each));
    return [...new Set([...answering, ...unknown, ...able])].filter(
      (each) => this.isForwarded(each) || (!sameAddress(each, member) && each !== avoid),
    );
  }

  #answers(address: string): boolean {
    const link = this.#linkTo(address);
    return link instanceof ExtensionLink && link.relay === undefined && !link.isStalled;
  }

  /** Returns why the nodes that have answered are no relays; '' if one is, or none has answered. */
  whyNone(): string {
    const met = this.#met.entries();
    if (met.length === 0 || met.some(([, { mayRelay }]) => mayRelay)) return '';
    return 'the nodes that it reaches cannot relay connections, because they run C dqlite';
  }
}
