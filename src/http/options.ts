/** The HTTP port of a node, for libSQL clients and their tools. */
export interface HttpOptions {
  /** HOST:PORT to listen on. */
  readonly address: string;
  /**
   * Accepted tokens; each gives access to all databases. Without this option anyone who can connect has access, or, if
   * the node has `tls`, anyone with a certificate that the cluster trusts.
   */
  readonly tokens?: readonly string[] | undefined;
  /**
   * The dashboard at `/dashboard/`. 'read' (default) shows the cluster and its data and changes nothing; 'write' also
   * runs SQL that writes, and changes roles; 'off' disables it. It needs a token like everything else on this port.
   */
  readonly dashboard?: 'read' | 'write' | 'off' | undefined;
  /** Consistency of all reads on this port, whose clients cannot choose it. See `Consistency`. Default 'linearizable'. */
  readonly consistency?: 'linearizable' | 'lease' | undefined;
  /**
   * Database for URLs without a path. Without this option, `@libsql/client` must name a database in an HTTP URL,
   * and other requests use 'app'.
   */
  readonly database?: string | undefined;
  /**
   * URL under which clients reach this node directly. A libSQL client that begins a transaction through a load
   * balancer sends its next requests to this URL. Default: clients keep using the URL that they were given.
   */
  readonly url?: string | undefined;
}
