import { codeOf, messageOf, onAbort } from '../../../common/base/index.ts';
import { UsageError } from '../../../settings/index.ts';
import { Client, DatabaseError, Query } from './driver.ts';
import { ImportRefusal } from './findings.ts';

const CONNECT_MS = 30_000;
const KEEP_ALIVE_MS = 30_000;
const VERSION_MIN = 12;

/** A role or a database can set each of these. Unless `row_security` is off, a policy hides rows without an error. */
const SETTINGS = {
  TimeZone: 'UTC',
  DateStyle: 'ISO',
  IntervalStyle: 'postgres',
  bytea_output: 'hex',
  extra_float_digits: 3,
  quote_all_identifiers: 'off',
  row_security: 'off',
  search_path: 'pg_catalog',
  synchronize_seqscans: 'off',
  statement_timeout: 0,
  lock_timeout: 0,
  idle_in_transaction_session_timeout: 0,
};
const SETTINGS_SINCE_17 = { transaction_timeout: 0 };

const SERVER = `
  select current_setting('server_version_num')::int / 10000 as version, current_setting('TimeZone') as zone,
    bool_and(extract(timezone from month) = 0) as "isUtc"
  from generate_series(now() - interval '1 year', now(), '1 month') as month`;

const AS_TEXT = { rowMode: 'array', types: { getTypeParser: () => (text: string) => text } };

/** An `@` after the host means that a password has a character that ends the host. Errors would then show part of it. */
const UNESCAPED_PASSWORD = /^[^/]*\/\/[^/?#]*[/?#].*@/s;

const NEEDED_RIGHTS =
  'The role must be able to read all rows and sequences, as after GRANT pg_read_all_data TO role, and ALTER ROLE role BYPASSRLS. To leave a table out, use --omit';

/** A row as PostgreSQL prints it. */
export type TextRow = readonly (string | null)[];

export interface Server {
  readonly version: number;
  /** The zone of the application's sessions, and whether that is UTC all year round. */
  readonly zone: string;
  readonly isUtc: boolean;
}

/** A connection to PostgreSQL, for one read-only transaction. Methods throw ImportRefusal, which never has the URL. */
export class Snapshot {
  readonly #client: Client;
  /** Why the connection has ended. The driver tells later queries only that it has. */
  #loss: unknown;

  private constructor(client: Client) {
    this.#client = client;
    client.on('error', (error) => {
      this.#loss ??= error;
    });
  }

  /** Calls `use` with a new connection. The signal closes it, which ends whatever waits for it. */
  static async with<T>(
    url: string,
    signal: AbortSignal,
    use: (snapshot: Snapshot) => Promise<T>,
  ): Promise<T> {
    signal.throwIfAborted();
    const client = clientOf(url);
    const snapshot = new Snapshot(client);
    const unlisten = onAbort(signal, () => client.connection.stream.destroy());
    try {
      await client.connect().catch((error: unknown) => {
        throw new ImportRefusal(`cannot connect to PostgreSQL: ${reasonOf(error)}`);
      });
      return await use(snapshot);
    } finally {
      await client.end().finally(unlisten);
    }
  }

  /** Begins the transaction. PostgreSQL takes the snapshot at the first query after that, but not for LOCK. */
  async begin(): Promise<Server> {
    const [server] = await this.rows<Server>(SERVER);
    if (server.version < VERSION_MIN)
      throw new ImportRefusal(`the import needs PostgreSQL ${VERSION_MIN} or later`);
    const settings = { ...SETTINGS, ...(server.version >= 17 && SETTINGS_SINCE_17) };
    const set = Object.entries(settings).map(([name, value]) => `set local ${name} = '${value}'`);
    await this.rows(`begin isolation level repeatable read read only; ${set.join('; ')}`);
    return server;
  }

  async rows<Row extends object>(sql: string, ...values: unknown[]): Promise<Row[]> {
    const { rows } = await this.#client.query(sql, values).catch((error: unknown) => {
      throw this.#failure(error);
    });
    return rows;
  }

  /**
   * Calls `take` for each row as it arrives. The socket is not read meanwhile, so the server waits, and the memory that
   * this needs depends neither on the number of rows nor, as with the batches of a cursor, on their width. After an error
   * of `take`, the connection is only fit to be closed.
   */
  scan(sql: string, take: (row: TextRow) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const query = new Query({ text: sql, ...AS_TEXT });
      let hasFailed = false;
      query.on('row', (row: TextRow) => {
        if (hasFailed) return;
        try {
          take(row);
        } catch (error) {
          hasFailed = true;
          reject(error);
        }
      });
      query.on('error', (error) => reject(this.#failure(error)));
      query.on('end', () => resolve());
      this.#client.query(query);
    });
  }

  #failure(error: unknown): ImportRefusal {
    const cause = this.#loss ?? error;
    // The classes 08 and 57 are errors of the connection, and shutdowns.
    const isRefused = cause instanceof DatabaseError && !/^(?:08|57P)/.test(cause.code ?? '');
    if (!isRefused)
      return new ImportRefusal(`the connection to PostgreSQL was lost: ${reasonOf(cause)}`);
    const remedy = cause.code === '42501' ? `. ${NEEDED_RIGHTS}` : '';
    return new ImportRefusal(`PostgreSQL reports: ${cause.message}${remedy}`);
  }
}

function clientOf(url: string): Client {
  const invalid = new UsageError(
    'the URL is not valid. In a name or password, write / as %2F, ? as %3F, # as %23 and @ as %40, or set PGPASSWORD instead',
  );
  if (UNESCAPED_PASSWORD.test(url)) throw invalid;
  try {
    return new Client({
      connectionString: url,
      fallback_application_name: 'quorate import',
      connectionTimeoutMillis: CONNECT_MS,
      keepAlive: true,
      keepAliveInitialDelayMillis: KEEP_ALIVE_MS,
    });
  } catch (error) {
    if (/^(?:Invalid URL|URI malformed)/.test(messageOf(error))) throw invalid;
    throw new ImportRefusal(`cannot connect to PostgreSQL: ${reasonOf(error)}`);
  }
}

/** If a host has several addresses, Node's error has only a code. */
function reasonOf(error: unknown): string {
  const message = messageOf(error);
  if (message.includes('password must be a string'))
    return 'the server asks for a password. Put it into the URL, PGPASSWORD or ~/.pgpass';
  return message || codeOf(error);
}
