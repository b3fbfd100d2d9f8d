import { lazyRestore } from '../backups/index.ts';
import {
  type Client,
  createClient,
  Deadlocks,
  type Participant,
  type Template,
} from '../client/index.ts';
import type {
  CloseOptions,
  Cluster,
  Database,
  DatabaseOptions,
  PlainRow,
  PlainRows,
} from '../client/public.ts';
import { checkOption, type OptionRule, sharedValue } from '../common/base/index.ts';
import { openBackgroundNetwork, openNetwork, processName } from '../common/platform/index.ts';
import type { TlsOptions, TlsTrust } from '../common/platform/public.ts';
import { openSchema } from '../migrations/index.ts';
import { backupDestination } from './files/backup-destination.ts';
import { logOrDrop, recordingLogger, standardErrorSink } from './logging.ts';
import { SCHEMA_PLATFORM } from './monitoring/schema-channel.ts';
import { checkClientCredentials } from './option-checks/tls-rules.ts';
import type { LogSink } from './options.ts';

/** Options of `connect`. */
export interface ConnectOptions extends DatabaseOptions {
  /** HOST:PORT of one or more members. The client finds the leader and the other members through any of them. */
  readonly servers: readonly string[];
  /** Name of the database. */
  readonly database: string;
  /**
   * Required if the members were started with `tls`: a client certificate that they trust, which gives full access.
   * With `token`, only `{ ca }` is needed.
   */
  readonly tls?: TlsOptions | TlsTrust | undefined;
  /**
   * A token from `quorate token add`, which limits this client to the token's databases. It needs `tls`, and is sent
   * only to servers whose certificate has been verified. The members must run with `acceptTokens`.
   */
  readonly token?: string | undefined;
  /** Receives a warning while the application waits for a migration (see `schema`). Default: standard error. */
  readonly log?: LogSink | undefined;
}

/** Like the overload below, but with `rows: 'plain'`, so each row is a plain object. */
export function connect(
  options: ConnectOptions & PlainRows,
): Database<PlainRow> & { readonly cluster: Cluster };
/**
 * Returns a database of a remote cluster (Quorate or C dqlite), without running a node in this process. The connection
 * is opened by the first call, and the client follows the leader automatically. Many databases of one cluster share
 * connections. Throws QuorateError, including BAD_ADDRESS and BAD_CERTIFICATE.
 * @example
 * const db = connect({ servers: ['127.0.0.1:9001'], database: 'app' });
 * console.log(await db.query('select 1 as one'));
 * await db.close();
 */
export function connect(options: ConnectOptions): Database & { readonly cluster: Cluster };
export function connect(options: ConnectOptions): ClusterDatabase {
  checkOption('the argument', options, OPTIONS);
  const { tls, token, servers, log, database: name, ...defaults } = options;
  const client = openClient({ tls, token, servers, log });
  try {
    const database = client.database(name, defaults);
    const close = database.close.bind(database);
    return Object.assign(database, {
      async close(closeOptions?: CloseOptions) {
        await close(closeOptions);
        await client.close();
      },
    });
  } catch (error) {
    void client.close();
    throw error;
  }
}

const OPTIONS: OptionRule = [
  "an object: { servers: ['HOST:PORT'], database: 'NAME' }",
  (value) => typeof value === 'object' && value !== null,
];

type ClusterDatabase = Database & { readonly cluster: Cluster };

/** A client whose databases all share the same connections to one cluster. */
export interface ClusterClient {
  readonly cluster: Cluster;
  database(name: string, defaults: DatabaseOptions): ClusterDatabase;
  close(): Promise<void>;
}

/**
 * Maximum number of internal clients per cluster, each connected to one or two members. Beyond that, `connect` reuses a
 * client, since a node accepts only a limited number of connections from one address.
 */
const CLIENTS_MAX = 32;

interface ClientSettings extends Pick<ConnectOptions, 'servers' | 'tls' | 'token' | 'log'> {
  /** If false, the process may exit while the client is open and no call is running. */
  readonly keepsAlive?: boolean;
}

interface SharedClient {
  /** The client's servers, TLS options and token as JSON. `connect` calls with equal options may share the client. */
  readonly target: string;
  readonly client: Client;
  /** Shared by all clients of the target, so that each `connect` finds the template of its database. */
  readonly templates: Set<Template>;
  readonly deadlocks: Deadlocks;
  users: number;
}

const sharedClients = sharedValue('clients', () => new Set<SharedClient>());

/** Returns a new client or, once the cluster has `CLIENTS_MAX` clients, the one with the fewest users. */
function useClient({ servers, tls, token, keepsAlive = true }: ClientSettings): SharedClient {
  const target = JSON.stringify([servers, tls, token, keepsAlive]);
  const known = [...sharedClients].filter((each) => each.target === target);
  const [used] = known.sort((one, other) => one.users - other.users);
  if (known.length >= CLIENTS_MAX) return used;
  const templates = used?.templates ?? new Set();
  const deadlocks = used?.deadlocks ?? new Deadlocks();
  const client = createClient({
    ...SCHEMA_PLATFORM,
    templates,
    deadlocks,
    servers,
    // A token that was read from a file ends with a line break.
    token: token?.trim(),
    network: keepsAlive ? openNetwork(tls) : openBackgroundNetwork(tls),
    keepsAlive,
    backupDestination,
    restore: lazyRestore,
    who: processName(),
  });
  const created = { target, client, templates, deadlocks, users: 0 };
  sharedClients.add(created);
  return created;
}

/** Opens a client for a cluster, possibly shared with other callers. Throws the same errors as `connect`. */
export function openClient(options: ClientSettings): ClusterClient {
  checkClientCredentials(options.tls, options.token);
  const log = options.log ?? standardErrorSink;
  // A client has no metrics in which to count dropped lines.
  const sink: LogSink = (record) => logOrDrop(log, record, () => undefined);
  const platform = { ...SCHEMA_PLATFORM, log: recordingLogger(sink) };
  const used = useClient(options);
  used.users++;
  const { cluster } = used.client;
  let isClosed = false;
  return {
    cluster,
    database(name, defaults) {
      const participant: Participant = {
        declared: new Map(),
        openSchema: (database, schema) => {
          const id = `client-${Math.floor(SCHEMA_PLATFORM.random.float() * 2 ** 48).toString(36)}`;
          return openSchema(database, schema, { id, kind: 'client' }, platform);
        },
      };
      const database = used.client.database(name, defaults, participant);
      return Object.assign(database, { cluster });
    },
    async close() {
      if (isClosed) return;
      isClosed = true;
      used.users--;
      if (used.users > 0) return;
      sharedClients.delete(used);
      await used.client.close();
    },
  };
}
