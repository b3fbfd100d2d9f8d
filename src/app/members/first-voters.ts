import type { Cluster } from '../../client/index.ts';
import { type Clock, ignoreFailure, type Logger } from '../../common/base/index.ts';
import type { NodeOptions } from '../options.ts';
import { wantedRoles } from './wanted-roles.ts';

/** All peers have just answered, so one that needs longer has died, or is copying a large restored database. */
const WAIT_MS = 10_000;
const CALL = { timeoutMs: 1_000 };

export interface FirstVotersOptions extends Pick<NodeOptions, 'peers' | 'roles'> {
  readonly cluster: Pick<Cluster, 'leader' | 'status'>;
  readonly clock: Pick<Clock, 'now'>;
  readonly log: Logger;
}

/** Finds out whether the peers of a new cluster have become voters. Until then, its writes depend on a single node. */
export class FirstVoters {
  readonly #options: FirstVotersOptions;
  readonly #wanted: number;
  #isOver: boolean;
  #deadline: number | undefined;
  /** The end of the leader's log when it first listed the voters. It lists them before that entry is committed. */
  #listedAt: number | undefined;

  constructor(options: FirstVotersOptions) {
    const { peers = [], roles } = options;
    this.#options = options;
    this.#wanted = Math.min(peers.length, wantedRoles(roles)?.voters ?? 0);
    // Two members have only one voter, and manual roles may never change.
    this.#isOver = this.#wanted < 3;
  }

  /** Whether to go on waiting for the voters. The time limit runs from the first call. */
  async arePending(): Promise<boolean> {
    const { clock, log } = this.#options;
    this.#deadline ??= clock.now() + WAIT_MS;
    if (this.#isOver || (await this.#areCommitted().catch(ignoreFailure))) this.#isOver = true;
    else if (clock.now() >= this.#deadline) {
      this.#isOver = true;
      log(
        'warn',
        `the new cluster still has fewer than ${this.#wanted} voters, so it may not survive a failure. This node no longer waits for them: check the other peers with quorate status`,
      );
    }
    return !this.#isOver;
  }

  /** Asks the leader, since this node may stay a spare, which has no list of the members. */
  async #areCommitted(): Promise<boolean> {
    const { cluster } = this.#options;
    const leader = await cluster.leader(CALL);
    if (leader === undefined) return false;
    const { members, lastIndex, commit } = await cluster.status(leader.address, CALL);
    if (members.filter(({ role }) => role === 'voter').length < this.#wanted) return false;
    this.#listedAt ??= lastIndex;
    return commit >= this.#listedAt;
  }
}
