import type { HttpRequestType } from '../common/rights/index.ts';
import type { Exchange } from './exchange.ts';

export interface Endpoint {
  /** Its entry in the table of rights. */
  readonly type: HttpRequestType;
  /** The database as the URL names it, if the endpoint is about one. */
  readonly database?: string;
  /** The refusal of a request that names no database, if it must not get the default one. */
  readonly ifUnnamed?: string | undefined;
  answer(exchange: Exchange): Promise<void>;
  /** May answer a request that has failed with `error` in its own way. Returns false to have it refused as usual. */
  recover?(exchange: Exchange, error: unknown): boolean;
}

/**
 * A group of endpoints on the HTTP port. Returns the endpoint for a method and a path, or undefined if this service has
 * none.
 */
export type Service = (method: string, path: string) => Endpoint | undefined;
