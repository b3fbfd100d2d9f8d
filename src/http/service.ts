import type { Exchange } from './exchange.ts';

export interface Endpoint {
  /**
   * Access that the token must grant: the whole node, or the database in the URL. 'public' = no token needed.
   * 'monitoring' = the whole node, for an endpoint that shows no rows and must work without a majority.
   */
  readonly needs: 'public' | 'monitoring' | 'node' | { readonly database: string };
  answer(exchange: Exchange): Promise<void>;
  /** May answer a request that has failed with `error` in its own way. Returns false to have it refused as usual. */
  recover?(exchange: Exchange, error: unknown): boolean;
}

/**
 * A group of endpoints on the HTTP port. Returns the endpoint for a method and a path, or undefined if this service has
 * none.
 */
export type Service = (method: string, path: string) => Endpoint | undefined;
