// Types for Knex's better-sqlite3 dialect, which Quorate's Knex client extends. Knex ships no types for it.
declare module 'knex/lib/dialects/better-sqlite3/index.js' {
  import type { Knex } from 'knex';

  export interface KnexQuery {
    readonly sql: string;
    readonly bindings?: readonly unknown[];
    readonly method?: string;
    response?: unknown;
    /** If set, it makes the result that the application gets. */
    output?: () => unknown;
    context?: { readonly lastID: number | bigint | undefined; readonly changes: number };
  }

  type Transaction = ReturnType<Knex.Client['transaction']>;

  // biome-ignore lint/style/noDefaultExport: the module of Knex has one
  export default class Client extends Knex.Client {
    transaction(...args: unknown[]): Transaction & {
      begin: (connection: object) => PromiseLike<unknown>;
    };
    _driver(): unknown;
    _formatBindings(bindings: readonly unknown[] | undefined): unknown[];
    _query(connection: unknown, query: KnexQuery): Promise<KnexQuery>;
    _stream(connection: unknown, query: KnexQuery, stream: NodeJS.WritableStream): Promise<unknown>;
  }
}
