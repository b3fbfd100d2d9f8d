import {
  CompiledQuery,
  type DatabaseConnection,
  SqliteDriver,
  type TransactionSettings,
} from 'kysely';
import { KyselyConnection } from './kysely-connection.ts';

/** Begins and ends transactions by the same statements as Kysely's driver for SQLite. */
export class QuorateDriver extends SqliteDriver {
  readonly #connect: () => KyselyConnection;
  readonly #connections = new Set<KyselyConnection>();

  constructor(connect: () => KyselyConnection) {
    super({
      database: () =>
        Promise.reject(new Error("Quorate's Kysely driver does not open SQLite files")),
    });
    this.#connect = connect;
  }

  override async init(): Promise<void> {}

  /** Never reuses a connection, so that a query sent after its transaction has ended cannot run in a later one. */
  override async acquireConnection(): Promise<KyselyConnection> {
    const connection = this.#connect();
    this.#connections.add(connection);
    return connection;
  }

  /** Ignores the requested isolation level: transactions are always serialisable, which satisfies every level. */
  override async beginTransaction(
    connection: DatabaseConnection,
    { accessMode }: TransactionSettings = {},
  ): Promise<void> {
    const begin = accessMode === 'read only' ? 'begin transaction readonly' : 'begin';
    await connection.executeQuery(CompiledQuery.raw(begin));
  }

  override async rollbackTransaction(connection: DatabaseConnection): Promise<void> {
    const send = (): Promise<void> => super.rollbackTransaction(connection);
    await (connection instanceof KyselyConnection ? connection.rollBack(send) : send());
  }

  override async releaseConnection(connection?: DatabaseConnection): Promise<void> {
    if (!(connection instanceof KyselyConnection)) return;
    this.#connections.delete(connection);
    const releaseError = await connection.release('its connection was released: await every query');
    if (releaseError !== undefined) throw releaseError;
  }

  /** Rolls back open transactions. The database stays open, since the application owns it. */
  override async destroy(): Promise<void> {
    for (const connection of this.#connections) await connection.release('destroy()');
    this.#connections.clear();
  }
}
