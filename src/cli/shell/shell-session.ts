import { concernsConnection, type DatabaseConnection, leavesState } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import type { ClusterDatabase } from '../../migrations/index.ts';
import { UsageError } from '../../settings/index.ts';
import { BackupConnection } from './backup-connection.ts';
import { checkDrop } from './drop-guard.ts';
import type { ReadOptions, RowReader, Rows } from './load/row-reader.ts';
import type { Output } from './output/output.ts';
import { isConnectionGone } from './script-errors.ts';

/**
 * State that all commands and statements of a shell share: the connection, with its SQLite settings and open
 * transaction, and the output settings.
 */
export class ShellSession {
  readonly source: ClusterDatabase | BackupConnection;
  readonly output: Output;
  /** Encoding of input files without a byte-order mark; undefined = UTF-8. */
  encoding: string | undefined;
  isTimed = false;
  /** Set by `.quit`, which may also set `exitCode`. */
  hasQuit = false;
  exitCode: number | undefined;
  /** Aborts the running statement on Ctrl-C. On a terminal, it is replaced for each line that the user types. */
  signal: AbortSignal | undefined;
  #connection: DatabaseConnection | undefined;
  #hasState = false;

  constructor(source: ShellSession['source'], output: Output, encoding: string | undefined) {
    this.source = source;
    this.output = output;
    this.encoding = encoding;
  }

  /** Throws UsageError if the shell has opened a backup. */
  get database(): ClusterDatabase {
    if (!(this.source instanceof BackupConnection)) return this.source;
    throw new UsageError(
      'this command needs a cluster, but the shell has opened one database of a backup, which is read-only',
    );
  }

  /** Whether a transaction is open that may have changed something. */
  get inTransaction(): boolean {
    return this.#connection?.inTransaction === true;
  }

  /** Returns the shell's connection. If that was lost, opens a new one, which lacks the earlier settings. */
  async connection(): Promise<DatabaseConnection> {
    this.#connection ??= await this.database.connection();
    return this.#connection;
  }

  /** Whether the connection has settings or temporary objects, which a new one would lack. */
  get hasState(): boolean {
    return this.#hasState;
  }

  /** Replaces a connection that was lost. */
  async reconnect(): Promise<DatabaseConnection> {
    await this.#dropConnection();
    this.#connection = await this.database.connection({ signal: this.signal });
    return this.#connection;
  }

  async #dropConnection(): Promise<void> {
    await this.#connection?.close();
    this.#connection = undefined;
    this.#hasState = false;
  }

  /** Like `connection`, for commands that work on a backup too. */
  async reader(): Promise<RowReader> {
    return this.source instanceof BackupConnection ? this.source : await this.connection();
  }

  /** Throws INTERRUPTED after Ctrl-C. */
  checkSignal(): void {
    if (this.signal?.aborted === true) throw new QuorateError('INTERRUPTED', 'stopped by Ctrl-C');
  }

  /**
   * Runs a statement. If the connection has been lost, this statement fails, so that the user notices the loss. The
   * next statement opens a new connection.
   */
  async execute(sql: string): Promise<Rows> {
    if (this.source instanceof BackupConnection)
      return await this.source.execute(sql, [], this.#options);
    const connection = await this.connection();
    try {
      await checkDrop(connection, sql);
      this.#hasState ||= leavesState(sql) && concernsConnection(sql);
      return await connection.execute(sql, [], this.#options);
    } catch (error) {
      if (isConnectionGone(error)) await this.#dropConnection();
      throw error;
    }
  }

  /** Integers are read as bigint, so that the output can distinguish 2.0 from 2. */
  get #options(): ReadOptions {
    return { integers: 'bigint', signal: this.signal };
  }

  async run(sql: string): Promise<void> {
    const begun = performance.now();
    const { source, output } = this;
    if (source instanceof BackupConnection)
      await output.showParts((asLiterals) =>
        source.parts(sql, [], { ...this.#options, asLiterals }),
      );
    else output.show(await this.execute(sql));
    if (this.isTimed) {
      this.output.line(`Run Time: real ${((performance.now() - begun) / 1000).toFixed(3)}`);
    }
  }

  /** Ends the connection. An open transaction is rolled back. */
  async close(): Promise<void> {
    await this.#connection?.close();
    this.output.close();
  }
}
