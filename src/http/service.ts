import type { Exchange } from './exchange.ts';

export interface Endpoint {
  /** What a token must open: all of the node, or the database as the URL names it. 'public': it needs no token. */
  readonly needs: 'public' | 'node' | { readonly database: string };
  answer(exchange: Exchange): Promise<void>;
}

/**
 * A part of the port's functions: returns the endpoint for a method and a path, or undefined if another service may
 * have it.
 */
export type Service = (method: string, path: string) => Endpoint | undefined;
