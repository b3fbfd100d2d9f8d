import type { LogIndex, Member, NodeId, Role } from '../../common/base/public.ts';
import type { ClusterActivity } from './activity-types.ts';
import type { CallOptions } from './call-options.ts';
import type { NodeStatusReport } from './status-types.ts';
import type { Tokens } from './token-types.ts';

/** Checksum of one database's pages on one node. */
export interface DatabaseDigest {
  /** Index of the last applied log entry. Nodes at the same index have equal digests. */
  readonly index: LogIndex;
  readonly pages: number;
  /** SHA-256 of the database's pages, in hexadecimal digits. */
  readonly sha256: string;
}

/** Reads and changes the cluster's membership, and queries the state of individual nodes. */
export interface Cluster {
  /** Creates and revokes access tokens. */
  readonly tokens: Tokens;
  /**
   * Returns the names of all databases, or those matching a pattern like `'customer-*'`. The list is linearizable,
   * unless you pass `consistency: 'local'`, which also works while full disks prevent commits. Not supported by C dqlite.
   */
  databases(pattern?: string, options?: CallOptions): Promise<string[]>;
  /** Returns the leader, or undefined if there is none at the moment. */
  leader(options?: CallOptions): Promise<Member | undefined>;
  /**
   * Returns all members with their IDs, addresses and roles.
   * @example
   * for (const { address, role } of await node.cluster.members()) console.log(address, role);
   */
  members(options?: CallOptions): Promise<Member[]>;
  /** Adds a node to the cluster as a spare, which neither votes nor stores the log. `assign` changes its role. */
  add(id: NodeId, address: string, options?: CallOptions): Promise<void>;
  /** Changes a member's role. Throws MEMBER_NOT_FOUND, BAD_ROLE, LAST_VOTER, NO_MAJORITY. */
  assign(id: NodeId, role: Role, options?: CallOptions): Promise<void>;
  /** Removes a member from the cluster. Throws MEMBER_NOT_FOUND, LAST_VOTER, NO_MAJORITY. */
  remove(id: NodeId, options?: CallOptions): Promise<void>;
  /** Moves leadership to this voter, unless it leads already. By default the leader chooses one. */
  transfer(to?: NodeId, options?: CallOptions): Promise<void>;
  /** Returns a node's failure domain and weight. Both guide the choice of voters, where lower weights come first. */
  describe(
    id: NodeId,
    options?: CallOptions,
  ): Promise<{ readonly failureDomain: number; readonly weight: number }>;
  /** Returns the state of the node at this address. Not supported by nodes that run C dqlite. */
  status(address: string, options?: CallOptions): Promise<NodeStatusReport>;
  /** Lists who holds each write lock, who waits for it, and which queries and read-only transactions have run for a second or more. */
  activity(options?: CallOptions): Promise<ClusterActivity>;
  /**
   * Rolls back the transaction, or interrupts the statement, that `activity` lists under this id. Returns false if it
   * has ended by itself. Throws if no member knows the id and some could not be asked.
   */
  cancel(id: string, options?: CallOptions): Promise<boolean>;
  /** Returns the checksum of a database on the node at this address. Not supported by nodes that run C dqlite. */
  digest(address: string, database: string, options?: CallOptions): Promise<DatabaseDigest>;
}
