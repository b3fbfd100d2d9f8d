/** Abort signal and timeout for one call of a `Tokens` method. */
interface TokenCall {
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number | undefined;
}

/** The rights of a token. */
export interface TokenOptions {
  /** Name of a database, or a pattern such as `'customer-*'`. `'*'` also gives access to metrics and the dashboard. */
  readonly databases: string;
  /** Whether the token permits only reads. Default false. */
  readonly readOnly?: boolean | undefined;
}

export interface TokenInfo extends Required<TokenOptions> {
  readonly name: string;
  readonly created: Date;
}

/** Access tokens for the HTTP API of all nodes, besides those configured at a node's start. Only hashes are stored. */
export interface Tokens {
  /** Makes a token and returns its text, which cannot be read again. Throws TOKEN_EXISTS. */
  add(name: string, options: TokenOptions, call?: TokenCall): Promise<string>;
  list(call?: TokenCall): Promise<TokenInfo[]>;
  /** Revokes a token: the next request with it is refused. Throws TOKEN_NOT_FOUND. */
  remove(name: string, call?: TokenCall): Promise<void>;
}
