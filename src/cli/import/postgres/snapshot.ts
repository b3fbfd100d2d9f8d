import { onAbort } from '../../../common/base/index.ts';
import {
  type Connected,
  type ConnectionParameters,
  connect,
  reasonOf,
} from './connection/index.ts';
import { type Client, DatabaseError, Query } from './driver.ts';
import { ImportRefusal } from './findings.ts';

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

/** A zone such as `UTC+2` or `+02:00` is west of Greenwich to PostgreSQL. So this writes a fixed offset as --time-zone reads it. */
const SERVER = `
  select current_setting('server_version_num')::int / 10000 as version,
    case when current_setting('TimeZone') ~ '^[^/]*[0-9]$' and count(distinct extract(timezone from month)) = 1
      then to_char(now(), 'TZH:TZM') else current_setting('TimeZone') end as zone,
    bool_and(extract(timezone from month) = 0) as "isUtc"
  from generate_series(now() - interval '1 year', now(), '1 month') as month`;

const AS_TEXT = { rowMode: 'array', types: { getTypeParser: () => (text: string) => text } };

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
  /** Whether the connection is encrypted and verified, in words that continue "the connection is". */
  readonly security: string;
  readonly #client: Client;
  /** Why the connection has ended. The driver tells later queries only that it has. */
  #loss: unknown;

  private constructor({ client, encryption }: Connected) {
    this.security = encryption.description;
    this.#client = client;
    client.on('error', (error) => {
      this.#loss ??= error;
    });
  }

  /** Calls `use` with a new connection. The signal closes it, which ends whatever waits for it. */
  static async with<T>(
    parameters: ConnectionParameters,
    signal: AbortSignal,
    use: (snapshot: Snapshot) => Promise<T>,
  ): Promise<T> {
    const snapshot = new Snapshot(await connect(parameters, signal));
    const client = snapshot.#client;
    const unlisten = onAbort(signal, () => client.connection.stream.destroy());
    try {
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
