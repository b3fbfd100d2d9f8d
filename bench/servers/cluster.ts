import type { ConnectOptions } from 'quorate';

/** Sends a statement to the leader. Rejects if it was not acknowledged in time. */
export type Execute = (sql: string, timeoutMs: number) => Promise<void>;

/** Three nodes of any kind, each in its own process. */
export interface ServerCluster {
  readonly name: string;
  readonly directories: readonly string[];
  /** Of the running nodes. */
  readonly pids: number[];
  /** Position in `directories` of the present leader. Waits until there is one. */
  leaderIndex(): Promise<number>;
  /** Calls a function with a client that finds the leader by itself. */
  withWriter<T>(run: (execute: Execute) => Promise<T>): Promise<T>;
  /** Sends SIGKILL to a node and waits for its end. */
  kill(index: number): Promise<void>;
  /** Starts a killed node again. Resolves when it accepts connections. */
  restart(index: number): Promise<void>;
  /** Waits until every node votes and has caught up. */
  settled(): Promise<void>;
  stop(): Promise<void>;
}

/** A cluster that speaks dqlite's protocol. */
export interface BenchCluster extends ServerCluster {
  /** Addresses for clients. With simulated distance, only the connections between nodes are slow. */
  readonly addresses: readonly string[];
  /** What its clients need, if it uses TLS. */
  readonly tls?: ConnectOptions['tls'];
  /** Address for clients of the present leader. Waits until there is one. */
  leaderAddress(): Promise<string>;
}

/** What is simulated of real hosts. Without it, a cluster has loopback and the real disk. */
export interface Conditions {
  /** Time from one node to another and back. */
  readonly roundTripMs?: number;
  /** Time of a disk sync. Needs `roundTripMs`, and is not for C dqlite, whose asynchronous writes it would miss. */
  readonly syncMs?: number;
}

export interface ClusterOptions extends Conditions {
  /** Log entries between two snapshots; absent = the server's default. */
  readonly snapshotEntries?: number;
  /** Only for Quorate. */
  readonly dqliteReads?: 'lease';
  /** Only for Quorate: memory for pages. */
  readonly memoryBytes?: number;
  /** Only for Quorate; false = each node runs on one thread. */
  readonly threads?: false;
  /** Only for Quorate: encrypts the files of the nodes. */
  readonly encryptionKey?: string;
  /** Only for Quorate: encrypts connections between nodes. */
  readonly tls?: ConnectOptions['tls'];
}

export const NODES = 3;
