import {
  type Clock,
  type Disk,
  type Logger,
  type NodeId,
  Notice,
  QuorateError,
  sameAddress,
  withResolvers,
} from '../../../common/base/index.ts';
import { loadFounder, storeFounder } from '../../log/index.ts';
import type { NodeEvent } from '../contract.ts';
import type { NodeStatus, ProgramReport } from '../public.ts';
import { nextStep, type PeerAnswer } from './rules.ts';

const ROUND_MS = 100;
/** Pause between two rounds once the wait is worth a warning. */
const SLOW_ROUND_MS = 500;
/** Nodes that are started together need a moment to find each other, so a shorter wait is not logged. */
const WARN_AFTER_MS = 2_000;

/** The parts of a `Node` that bootstrapping uses. */
interface EmptyNode {
  program: ProgramReport;
  status(): NodeStatus;
  on(listener: (event: NodeEvent) => void): () => void;
}

export interface PeerBootstrapOptions {
  readonly node: EmptyNode;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Logger;
  /** Addresses of all nodes of the new cluster, including this node's. */
  readonly peers: readonly string[];
  /** Asks another node for its state. Never rejects. */
  ask(address: string): Promise<PeerAnswer>;
  /** Creates the cluster, with `Node.bootstrap`. */
  create(): Promise<void>;
}

/**
 * Runs on a node without a log until a cluster exists, and creates one if every peer is as new as this node (M27):
 *
 * 1. When all peers answer and are empty, each one durably accepts the id of the first as the founder. It never accepts
 *    another, so a founder that loses its disk, and with it its id, cannot create a second cluster.
 * 2. The founder creates the cluster when all have accepted it. It asks twice, since the answers of one round are from
 *    different moments, between which an existing cluster could have moved from one node to another.
 */
export class PeerBootstrap {
  /** Resolves when a cluster exists that this node can join, or after `stop`. */
  readonly ended: Promise<void>;
  readonly #options: PeerBootstrapOptions;
  readonly #notice: Notice;
  readonly #stopping = withResolvers<undefined>();
  #isStopped = false;
  #founder: NodeId | undefined;
  /** The ids of the peers in the previous round, if all were empty. */
  #emptyBefore: string | undefined;

  constructor(options: PeerBootstrapOptions) {
    this.#options = options;
    this.#notice = new Notice(options.clock, options.log);
    this.ended = this.#run();
  }

  /** Resolves when nothing is written to the disk any more. */
  stop(): Promise<void> {
    this.#isStopped = true;
    this.#stopping.resolve(undefined);
    return this.ended;
  }

  async #run(): Promise<void> {
    const { clock, node } = this.#options;
    const warnAt = clock.now() + WARN_AFTER_MS;
    while (!this.#isStopped && node.status().lastIndex === 0) {
      const isLate = clock.now() >= warnAt;
      const outcome = await this.#round().catch(diskProblem);
      if (outcome === 'created') return this.#reportUntilComplete();
      if (outcome === 'join') break;
      const isStuck = isLate && outcome !== 'again';
      if (isStuck) this.#notice.log(`waiting for a cluster: ${outcome.reason}`);
      const pause = withResolvers<undefined>();
      const timer = clock.after(isStuck ? SLOW_ROUND_MS : ROUND_MS, () => pause.resolve(undefined));
      await Promise.race([pause.promise, this.#stopping.promise]);
      timer.cancel();
    }
    this.#report(undefined);
  }

  async #round(): Promise<'created' | 'join' | 'again' | { readonly reason: string }> {
    const { node, disk, peers, log, create } = this.#options;
    this.#founder ??= await loadFounder(disk);
    this.#report({ peers, founder: this.#founder });
    const answers = await Promise.race([this.#askAll(), this.#stopping.promise]);
    if (answers === undefined) return 'again';
    const step = nextStep(answers);
    const emptyBefore = this.#emptyBefore;
    this.#emptyBefore = step.kind === 'accept' ? step.ids : undefined;
    if (step.kind !== 'accept') return step.kind === 'join' ? 'join' : step;
    if (this.#founder === undefined) await storeFounder(disk, step.founder);
    const isCertain = step.isUnanimous && step.ids === emptyBefore;
    if (!isCertain || step.founder !== node.status().id) return 'again';
    log(
      'info',
      'bootstrapping a new cluster: all peers have answered, and none of them has ever been in a cluster',
    );
    await create();
    return 'created';
  }

  async #askAll(): Promise<ReadonlyMap<string, PeerAnswer>> {
    const { node, peers, ask } = this.#options;
    const own = node.status();
    const answers = peers.map(async (address) => {
      const answer = sameAddress(address, own.address) ? peerAnswerOf(own) : await ask(address);
      return [address, answer] as const;
    });
    return new Map(await Promise.all(answers));
  }

  /** Keeps the peer list in the founder's status until all have joined, so that the cluster is not called OK before. */
  #reportUntilComplete(): void {
    const { node, peers } = this.#options;
    const check = (): void => {
      const { members } = node.status();
      if (!peers.every((peer) => members.some(({ address }) => sameAddress(address, peer)))) return;
      this.#report(undefined);
      stopListening();
    };
    const stopListening = node.on((event) => event.kind === 'members' && check());
    check();
  }

  #report(bootstrap: ProgramReport['bootstrap']): void {
    const { node } = this.#options;
    node.program = { ...node.program, bootstrap };
  }
}

type PeerStatus = Pick<NodeStatus, 'id' | 'address' | 'lastIndex' | 'memberRole' | 'bootstrap'>;

/** Interprets the status of a peer. A spare has no log, but is a member all the same. */
export function peerAnswerOf(status: PeerStatus): PeerAnswer {
  const { id, address, lastIndex, memberRole, bootstrap } = status;
  if (lastIndex > 0 || memberRole !== undefined) return { kind: 'member' };
  return { kind: 'empty', id, address, bootstrap };
}

/** Marks the directory of a member that has lost its log, so that it never helps to bootstrap another cluster. */
export function markAsFormerMember(disk: Disk, formerId: NodeId): Promise<void> {
  // No node has this id any more, so no founder will match it.
  return storeFounder(disk, formerId);
}

function diskProblem(error: unknown): { readonly reason: string } {
  if (!(error instanceof QuorateError)) throw error;
  return { reason: error.message };
}
