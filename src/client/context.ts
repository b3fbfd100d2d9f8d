import type { Clock, Deadlines, Network, QuorateError, Random } from '../common/base/index.ts';
import type { FilePlace } from './backup/file.ts';
import type { News } from './coordination/news.ts';
import type { LocalPages } from './in-process/local-reader.ts';
import type { InProcessNode } from './in-process/node.ts';
import type { InProcessReads } from './in-process/reads.ts';
import type { InProcessTransactions } from './in-process/transactions.ts';
import type { Dispatcher } from './links/dispatcher.ts';
import type { LeaderTracker } from './links/leader-tracker.ts';
import type { LinkPool, LocalServer } from './links/pool.ts';
import type { SentStatements } from './sent-statements.ts';
import type { CallOptions, Database, Schema, SchemaOptions } from './types.ts';

export interface ClientOptions {
  readonly network: Pick<Network, 'dial'>;
  readonly clock: Clock;
  readonly random: Random;
  /** HOST:PORT of some members. The client discovers the other members by itself. */
  readonly servers: readonly string[];
  /** The node in this process. Reads are sent to this node first. */
  readonly localServer?: LocalServer | undefined;
  /** Pages of the node in this process, for `Database.local`. */
  readonly localPages?: LocalPages | undefined;
  /** Direct access to the node in this process, for write transactions and short reads outside `Database.local`. */
  readonly inProcess?: InProcessNode | undefined;
  /** Registers this program for the migrations of a database. Called for the option `schema`. */
  readonly openSchema?: ((database: Database, options: SchemaOptions) => Schema) | undefined;
  /** Resolves the path given to `Database.backup`. Returns a function that opens the target directory. */
  readonly backupDestination?: ((path: string) => () => Promise<FilePlace>) | undefined;
  /** Whether the process stays alive for a while after its last call, until `close`. Default true. */
  readonly keepsAlive?: boolean | undefined;
  /** Name of this program, which is shown as the holder of its locks. */
  readonly who?: string | undefined;
  /** Called with warnings: likely mistakes in the program that do not make a call fail. */
  readonly warn?: ((error: QuorateError) => void) | undefined;
}

/** The schema version and the recent SQL that a program reports to the leader, for judging migrations. */
export interface DeclaredCode {
  /** The schema that the program's code knows, as its sessions declare it to the server. */
  readonly declaration: string;
  /** The program's recent statements. Undefined for tools, whose statements belong to no release of the program. */
  readonly sent: SentStatements | undefined;
}

/** State shared by a client's databases and cluster handle, such as the connections and the known leader. */
export interface ClientContext extends Omit<ClientOptions, 'inProcess'> {
  readonly deadlines: Deadlines;
  readonly pool: LinkPool;
  readonly tracker: LeaderTracker;
  readonly dispatcher: Pick<Dispatcher, 'run'>;
  readonly inProcess: InProcessReads | undefined;
  readonly transactions: InProcessTransactions | undefined;
  /** The schema version that the program declares for each database, by database name (docs/migrations.md). */
  readonly declared: Map<string, DeclaredCode>;
  readonly news: News;
  readonly checkOptions: (options: CallOptions) => void;
}
