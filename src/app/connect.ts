import type {
  CloseOptions,
  Cluster,
  Database,
  DatabaseOptions,
  PlainRow,
  PlainRows,
} from '../client/public.ts';
import { checkOption, type OptionRule } from '../common/base/index.ts';
import type { TlsOptions, TlsTrust } from '../common/platform/public.ts';
import { type ClusterDatabase, openClient } from './cluster-client.ts';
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
  /** Receives messages about migrations (see `schema`) and scheduled jobs. Default: warnings go to standard error. */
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
