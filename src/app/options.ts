import type { BackupSchedule, RestoreOptions, RestoreResult } from '../backups/public.ts';
import type {
  CloseOptions,
  Cluster,
  Database,
  DatabaseOptions,
  PlainRow,
  PlainRows,
  Row,
  RowForm,
  S3Options,
} from '../client/public.ts';
import type {
  Limits,
  LogIndex,
  LogRecord,
  Member,
  Naming,
  NodeId,
  Readiness,
  Term,
} from '../common/base/public.ts';
import type { NodeMeasurements } from '../common/metrics/public.ts';
import type { TlsOptions } from '../common/platform/public.ts';
import type { NodeStatus } from '../core/node/public.ts';
import type { HttpOptions } from '../http/public.ts';

/** How a node starts when its data directory is empty. A node that has data always resumes from it. */
export type StartMode = 'auto' | 'wait';

export type { BackupSchedule, RestoreOptions, RestoreResult, S3Options };

/** Options of `startNode`. */
export interface NodeOptions {
  /** The node's data directory, which no other node may use. It is created if it is missing. */
  readonly dir: string;
  /** HOST:PORT at which other nodes and clients reach this node. It never changes for a directory; see `moved`. */
  readonly address: string;
  /**
   * Lets the only voter of a cluster start with a different `address` than before. It is safe to set this at every
   * start, for a single node whose address keeps changing.
   */
  readonly moved?: boolean | undefined;
  /** HOST:PORT to listen on. Default: `address`. */
  readonly bind?: string | undefined;
  /** The node's ID in the cluster. It applies only to a new data directory. Default: a random ID. */
  readonly id?: bigint | undefined;
  /**
   * Addresses of all nodes of the cluster, including this one. Give every node the same list, at every start. The
   * cluster is bootstrapped when all of them answer and none has ever been a member. Later, a node with an empty
   * directory can only join it, as does a node that is not on the list. Cannot be combined with `join`, `start` or
   * `id`.
   */
  readonly peers?: readonly string[] | undefined;
  /**
   * Addresses of members of an existing cluster to join. It is safe to pass them at every start, and the node's own
   * address may be among them. A node that has already bootstrapped a cluster of its own fails with
   * ALREADY_BOOTSTRAPPED, unless the listed nodes wait to join it.
   */
  readonly join?: readonly string[] | undefined;
  /**
   * How a node starts when its data directory is empty. 'auto' (default) joins if `join` is given, and otherwise
   * bootstraps a cluster of one. 'wait' waits until a client adds the node.
   */
  readonly start?: StartMode | undefined;
  /** Numbers of voters and stand-bys that the leader maintains, default 3 and 3. 'manual': clients assign the roles. */
  readonly roles?:
    | 'manual'
    | { readonly voters?: number | undefined; readonly standbys?: number | undefined }
    | undefined;
  /**
   * Nodes with the same number may fail together, such as those in one rack. Voters are spread across domains.
   * Default 0.
   */
  readonly failureDomain?: number | undefined;
  /** Makes the node a replica instead of a member. See `ReplicaOptions`. */
  readonly replica?: boolean | undefined;
  /** Nodes with a lower weight become voters first. Default 0. */
  readonly weight?: number | undefined;
  /** Time without a message from the leader after which a node starts an election. Default 800 ms. */
  readonly electionTimeoutMs?: number | undefined;
  /**
   * Interval of the leader's heartbeats. Reads with consistency `local` lag by at most this plus the network delay.
   * Default 150 ms, or a quarter of the election timeout if that is less.
   */
  readonly heartbeatMs?: number | undefined;
  /**
   * Takes a snapshot every `threshold` log entries, and keeps `trailing` entries from before it. By default, the size
   * of the log in bytes decides when a snapshot is taken.
   */
  readonly snapshot?:
    | { readonly threshold?: number | undefined; readonly trailing?: number | undefined }
    | undefined;
  /**
   * Format of the Raft log. 2 stores only the changed bytes of each page, and is used once all members allow it. 1 keeps
   * the cluster on whole pages, and compacts this node's log so that C dqlite can open its directory
   * (docs/integrations/dqlite.md). Default 2, or 1 in a cluster that came from C dqlite.
   */
  readonly raftLogFormat?: 1 | 2 | undefined;
  /**
   * Whether the leader keeps the query planner's statistics up to date (docs/operate/slow-queries.md). It does so
   * only while all members have `true`. Default `false`, since statistics also make some queries slower.
   */
  readonly autoAnalyze?: boolean | undefined;
  /**
   * `false` runs the whole node on the caller's thread. Then a statement may take at most half an election timeout
   * (STATEMENT_TOO_LONG), and other work of the process on that thread delays consensus. Default `true`.
   */
  readonly threads?: boolean | undefined;
  /**
   * Encrypts all of the node's files at rest. Pass the contents of a key file: 32 random bytes in hexadecimal digits or
   * base64 (docs/operate/encryption.md). While you rotate the key, list the older keys on the following lines. Default: no
   * encryption.
   */
  readonly encryptionKey?: string | undefined;
  /**
   * With `encryptionKey`: if the directory holds unencrypted data, encrypts it before the node starts, instead of
   * refusing it. That needs as much free space as the directory uses. It is safe to set this at every start.
   */
  readonly encrypt?: boolean | undefined;
  /**
   * Allows this node to write unencrypted what is encrypted elsewhere. With `encryptionKey`, it allows backups without
   * `backup.encryptionKey`. Without `encryptionKey`, it allows joining members that encrypt their data.
   */
  readonly unencrypted?: boolean | undefined;
  /** Number of reader threads, 1 to 16. Default 2, or 1 with less than 128 MiB of memory for pages. */
  readonly readers?: number | undefined;
  /**
   * Consistency level for clients of the dqlite protocol, such as go-dqlite and the C client, which cannot choose one
   * themselves. See `Consistency`. Default 'linearizable'.
   */
  readonly dqliteReads?: 'linearizable' | 'lease' | undefined;
  /**
   * Size of the cache for database pages, in bytes. Other pages are read from the disk when needed. At least 32 MiB.
   * Default: a quarter of the memory available to this process.
   */
  readonly memoryBytes?: number | undefined;
  /** Changes the limits that docs/reference/limits.md marks as options. Any other limit is ignored, with a warning in the log. */
  readonly limits?: Partial<Limits> | undefined;
  /** Row format for all databases of this node, unless a database or call chooses another. Default 'indexed'. */
  readonly rows?: RowForm | undefined;
  /**
   * Opens an HTTP port for libSQL clients, health checks, metrics and the dashboard (docs/build/http.md). It is served on the
   * caller's thread. Default: none.
   */
  readonly http?: HttpOptions | undefined;
  /** Makes scheduled backups of all databases. Members with this option share that work. Default: none. */
  readonly backup?: BackupSchedule | undefined;
  /**
   * Mutual TLS: encrypts all connections, and accepts only nodes and clients with a trusted certificate. Either all
   * members and clients use TLS, or none does. Without it, a node listens on loopback only.
   */
  readonly tls?: TlsOptions | undefined;
  /**
   * Also accepts clients without a certificate, if they have an access token (docs/operate/tokens.md). Set it on all
   * members. Default: false.
   */
  readonly acceptTokens?: boolean | undefined;
  /** Permits a non-loopback address without `tls`. Anyone who can connect can then read and write all data. */
  readonly insecure?: boolean | undefined;
  /** Cancels the start of the node and closes everything that was opened. */
  readonly signal?: AbortSignal | undefined;
  /** Receives the log of the node. Default: warnings and errors go to standard error. */
  readonly log?: LogSink | undefined;
  /** `true` starts an in-memory node without a data directory. It takes fewer options: see `TemporaryNodeOptions`. */
  readonly temporary?: false | undefined;
}

/** The options as `startNode` uses them internally: one type for `NodeOptions` and `TemporaryNodeOptions`. */
export interface StartOptions extends Omit<NodeOptions, 'temporary'> {
  /** Decides how the node's messages name a setting. */
  readonly naming?: Naming | undefined;
  readonly temporary?: boolean | undefined;
}

/** Options of `startNode` for an instance that comes and goes (docs/operate/replicas.md). */
export interface ReplicaOptions
  extends Omit<
    NodeOptions,
    | 'dir'
    | 'address'
    | 'backup'
    | 'id'
    | 'start'
    | 'moved'
    | 'roles'
    | 'weight'
    | 'failureDomain'
    | 'raftLogFormat'
    | 'autoAnalyze'
  > {
  /**
   * The node copies all data of the cluster in `join` at each start, and answers reads from it. It is no member, so it
   * never votes or leads, and nobody has to remove it.
   */
  readonly replica: true;
  /**
   * HOST:PORT at which it accepts clients, and under which the status lists it. The members need not reach it. Default: a
   * free port on the IP address from which it reaches the members.
   */
  readonly address?: string | undefined;
  /** Where it keeps its files, which no other process can decrypt. Default: TMPDIR, or else /var/tmp. */
  readonly dir?: string | undefined;
}

/** What `startNode` accepts. */
export type AnyNodeOptions = NodeOptions | ReplicaOptions | TemporaryNodeOptions;

/** Options of `startNode` for a node that leaves nothing behind, for example in a test. */
export interface TemporaryNodeOptions
  extends Pick<
    NodeOptions,
    | 'join'
    | 'id'
    | 'roles'
    | 'electionTimeoutMs'
    | 'heartbeatMs'
    | 'snapshot'
    | 'dqliteReads'
    | 'limits'
    | 'rows'
    | 'signal'
    | 'log'
  > {
  /**
   * The node keeps its data in memory, and the data is lost when the node stops. It runs on the caller's thread, as
   * with `threads: false`, and lets the process exit while no call is running.
   */
  readonly temporary: true;
  /** HOST:PORT on loopback. Default: a free port of 127.0.0.1, which the node's `address` shows. */
  readonly address?: string | undefined;
}

/** New credentials for a running node. Those that are omitted stay as they are. */
export interface NodeCredentials {
  /** Replaces the option `tls` as a whole. */
  readonly tls?: TlsOptions | undefined;
  /** Replaces the option `http.tokens`. */
  readonly tokens?: readonly string[] | undefined;
}

/** Receives the node's log messages, for example to pass them to the application's logger. */
export type LogSink = (record: LogRecord) => void;

export type { LogRecord };

/** The events of `QuorateNode.on`, each with the argument that its listener receives. */
export interface NodeEvents {
  /** The node has become the leader, a candidate or a follower. */
  role: { role: NodeStatus['role']; term: Term };
  /** The leader has changed; undefined means that this node knows of none. */
  leader: { id: NodeId; address: string } | undefined;
  /** The members or their roles have changed. */
  members: readonly Member[];
  /** The node has taken a snapshot, or has received one from the leader (`installed`). */
  snapshot: { index: LogIndex; bytes: number; ms: number; installed: boolean };
  /** The state of the node's disk has changed. */
  disk: { state: 'ok' | 'full' | 'damaged'; detail: string };
  /** The node stopped by itself, because its disk failed or an invariant broke. `close` does not cause this event. */
  stopped: { reason: string };
}

/** A running node. */
export interface QuorateNode<D extends object = Row> extends AsyncDisposable {
  /** The node's ID in the cluster. */
  readonly id: bigint;
  /** HOST:PORT at which other nodes and clients reach this node. */
  readonly address: string;
  /** Membership, leadership and access tokens of the whole cluster. */
  readonly cluster: Cluster;
  /** Like the overload below, but with `rows: 'plain'`, so each row is a plain object. */
  database(name: string, options: DatabaseOptions & PlainRows): Database<PlainRow>;
  /**
   * Returns a handle for a database of the cluster. Equal arguments return the same handle. Nothing is sent until the
   * first call on it, and the database is created with its first table.
   * @example
   * const db = node.database('app', { schema: { migrations } });
   * await node.ready();
   * const items = await db.query('select * from item');
   */
  database(name: string, options?: DatabaseOptions): Database<D>;
  /**
   * Resolves when the node is a member of its cluster. A node that joins one has to wait until that cluster has a
   * leader. Throws DUPLICATE_ADDRESS or ID_IN_USE when the cluster will never accept the node, and NODE_STOPPED.
   */
  joined(): Promise<void>;
  /**
   * Resolves when this instance of the application can replace an older one in a rolling upgrade: the node is a member,
   * reaches the leader and has caught up, and each database opened with `schema` is usable or waits only for older
   * instances to stop. Throws the errors of `joined`, the error of a failed migration or an incompatible schema, and
   * TIMEOUT after `timeoutMs` (default 60 000 for the node, no limit for migrations).
   *
   * When three or more `peers` create a cluster, it also waits until they are voters, so that the first writes survive
   * a failure. A spare that is about to be promoted waits for that. Each of these two waits ends without an error
   * after 10 s, or at `timeoutMs`. A node with the option `replica` is ready once it reaches the leader.
   *
   * With `local: true`, a replica or a new member also waits until it has copied the data, which `db.local` needs; by
   * default without a time limit. A spare for which the leader has no role gets no data, and does not wait.
   * @example
   * await node.ready();
   * server.listen(8080);
   */
  ready(options?: {
    readonly signal?: AbortSignal;
    readonly timeoutMs?: number;
    readonly local?: boolean;
  }): Promise<void>;
  /** Returns this instance's state: 'serving', 'waiting' (for older instances to stop) or 'not-ready', and why. */
  readiness(): Promise<Readiness>;
  /** Returns the node's role, its view of the cluster, and its position in the Raft log. */
  status(): Promise<NodeStatus>;
  /** Returns the node's measurements (docs/operate/tracing.md) within a second, even if the node is busy or stuck. */
  measurements(): Promise<NodeMeasurements>;
  /**
   * Rotates certificates or HTTP tokens without a restart. Open connections stay, except those whose certificate or
   * token is no longer accepted. If it throws, the old credentials stay in use: BAD_CERTIFICATE (also for one that is
   * not valid now, or that `tls.ca` does not trust), INVALID_ARGUMENT, OPTIONS (the node was started without them).
   * @example
   * await node.updateCredentials({ tls: { cert, key, ca } });
   */
  updateCredentials(credentials: NodeCredentials): Promise<void>;
  /**
   * Adds a listener for an event of the node. Returns a function that removes the listener.
   * @example
   * node.on('stopped', ({ reason }) => { console.error(reason); process.exit(1); });
   */
  on<E extends keyof NodeEvents>(event: E, listener: (event: NodeEvents[E]) => void): () => void;
  /**
   * Shuts the node down gracefully. New calls are refused, and running writes and transactions have `graceMs` to
   * finish. Those that are still waiting then are cancelled with the outcome 'rolled-back'. The node hands over its
   * leadership, and its role as voter or stand-by, to other members, which takes 5 s at most. If no other member will
   * archive its last writes for the scheduled backups, it then does so, for up to 20 s. Further calls return the same
   * promise.
   * @example
   * process.once('SIGTERM', () => void node.close());
   */
  close(options?: NodeCloseOptions): Promise<void>;
}

/** Options of `QuorateNode.close`. */
export interface NodeCloseOptions extends CloseOptions {
  /**
   * If false, the node hands over neither its role nor its leadership, and disconnects its clients abruptly, as a crash
   * would. `graceMs` then defaults to 1000. Default true.
   */
  readonly handover?: boolean | undefined;
}
