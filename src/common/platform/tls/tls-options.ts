/**
 * Credentials for mutual TLS: how a node or client authenticates itself, and whom it trusts. All values are in PEM
 * format, as strings or as the bytes of a file.
 */
export interface TlsOptions {
  /** The certificate of this node or client, followed by any intermediate certificates. */
  readonly cert: string | Uint8Array;
  /** The unencrypted private key of `cert`. */
  readonly key: string | Uint8Array;
  /**
   * Trusted certificates and CAs. A listed certificate is accepted whatever its name, except that one issued by a CA
   * needs that CA in the list too. Certificates issued by a listed CA are accepted from clients; a server's certificate
   * must also name its host, or the first DNS name of `cert`. The system's CAs are never trusted. Default: `cert`,
   * which all members and clients then share.
   */
  readonly ca?: string | Uint8Array | undefined;
}

/** TLS without a client certificate, for a client that authenticates with a token. */
export interface TlsTrust {
  /**
   * Trusted certificates and CAs, in PEM format. A listed certificate is accepted from any host. One that a listed CA
   * has issued must name the server's host. The system's CAs are never trusted.
   */
  readonly ca: string | Uint8Array;
  readonly cert?: undefined;
  readonly key?: undefined;
}
