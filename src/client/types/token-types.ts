/** Abort signal and timeout for one call of a `Tokens` method. */
export interface TokenCallOptions {
  /** Aborts the call. */
  readonly signal?: AbortSignal | undefined;
  /** Timeout for the call, in milliseconds. */
  readonly timeoutMs?: number | undefined;
}

/** The permissions of an access token. */
export interface TokenOptions {
  /** Name of a database, or a pattern such as `'customer-*'`. `'*'` also gives access to metrics and the dashboard. */
  readonly databases: string;
  /** Whether the token permits only reads. Default false. */
  readonly readOnly?: boolean | undefined;
}

/** A stored access token, without its secret. */
export interface TokenInfo extends Required<TokenOptions> {
  readonly name: string;
  readonly created: Date;
}

/** The access tokens of the cluster, besides those configured at a node's start. Only hashes are stored. */
export interface Tokens {
  /**
   * Creates a token and returns its secret, which cannot be retrieved again. Throws TOKEN_EXISTS.
   * @example
   * const secret = await node.cluster.tokens.add('reports', { databases: 'customer-*', readOnly: true });
   */
  add(name: string, options: TokenOptions, call?: TokenCallOptions): Promise<string>;
  /** Returns the names and permissions of all stored tokens, without their secrets. */
  list(call?: TokenCallOptions): Promise<TokenInfo[]>;
  /** Revokes a token, given its name or the token itself: the next request with it is refused. Throws TOKEN_NOT_FOUND. */
  remove(name: string, call?: TokenCallOptions): Promise<void>;
}
