import { createHash, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { isClusterToken, type TokenStore } from '../client/index.ts';
import {
  ALL_RIGHTS,
  bearerToken,
  type HttpRequestType,
  REQUIRED_RIGHTS,
  type Rights,
  rightsOfToken,
  type StoredToken,
  TOKEN_INVALID,
  TOKEN_MISSING,
  whyForbidden,
} from '../common/rights/index.ts';
import { HttpError } from './http-error.ts';

/** Ends something that a token has open, because the token was revoked. */
export type OnRevoked = (reason: HttpError) => void;

/** What an accepted client has identified itself with. */
export interface Identity {
  /** See `Rights.tenant`. */
  readonly tenant: string;
  /** Subject and fingerprint of its certificate, if the port asks for one. */
  readonly certificate?: string | undefined;
}

/** Names a client in the log and in the list of activity; '' = it has neither a stored token nor a certificate. */
export function credentialOf({ tenant, certificate }: Identity): string {
  if (tenant !== '') return `token ${tenant}`;
  return certificate === undefined ? '' : `certificate ${certificate}`;
}

const CROSS_ORIGIN =
  "cross-origin requests from browsers are not allowed. If a proxy serves the dashboard, it must pass on the Host header, and a node without tokens needs the proxy's host name in its --http-url";

type Lookup = (token: string) => Promise<StoredToken | undefined>;

/** Decides from tokens who may use the port, and for what. */
export class Access {
  /** Digests of the tokens that the node was started with. */
  #digests: readonly Buffer[] | undefined;
  readonly #stored: () => TokenStore;
  /** The stored tokens that monitoring has last used with success, by their digest. */
  readonly #monitoring = new Map<string, StoredToken>();
  readonly #names: readonly string[];

  /**
   * `tokens` are those that the node was started with; undefined = no token is required. `stored` returns the tokens
   * of the cluster. `names` are this port's names besides IP addresses: HOST, HOST:PORT or a URL.
   */
  constructor(
    tokens: readonly string[] | undefined,
    stored: () => TokenStore,
    names: readonly string[],
  ) {
    this.#digests = tokens?.map(digest);
    this.#stored = stored;
    this.#names = names.map(hostOf);
  }

  /** Replaces the node's own tokens. */
  setTokens(tokens: readonly string[]): void {
    this.#digests = tokens.map(digest);
  }

  /** Whether the token is one of the node's own. */
  #isOwn(given: Buffer): boolean {
    let isOwn = false;
    // Compare with every token in constant time, so that timing reveals nothing about them.
    for (const known of this.#digests ?? []) isOwn = timingSafeEqual(known, given) || isOwn;
    return isOwn;
  }

  async #rightsOf(token: string | undefined, find: Lookup): Promise<Rights> {
    if (this.#isOwn(digest(token ?? ''))) return ALL_RIGHTS;
    // A token stored in the cluster restricts access even if the port requires no token, so that users can test it.
    if (token !== undefined && isClusterToken(token)) {
      const rights = rightsOfToken(token, await find(token));
      if (rights !== undefined) return rights;
    } else if (this.#digests === undefined) return ALL_RIGHTS;
    throw new HttpError(401, 'UNAUTHORIZED', token === undefined ? TOKEN_MISSING : TOKEN_INVALID);
  }

  /**
   * Returns the rights of a token. Throws HttpError unless they allow this type of request, and QuorateError when the
   * cluster cannot be asked about the token.
   */
  async authorize(
    token: string | undefined,
    type: HttpRequestType,
    database: string,
  ): Promise<Rights> {
    const rights = await this.#rightsOf(token, (text) => this.#find(text, type));
    requireRight(rights, type, database);
    return rights;
  }

  /** Looks up a stored token. Monitoring and local data matter most during an outage, so they need no majority. */
  #find(token: string, type: HttpRequestType): Promise<StoredToken | undefined> {
    const right = REQUIRED_RIGHTS.http[type];
    if (right === 'monitor') return this.#findForMonitoring(token);
    const stored = this.#stored();
    if (right !== 'read-local') return stored.find(token);
    return stored.findQuickly(token).catch(() => stored.find(token));
  }

  async #findForMonitoring(token: string): Promise<StoredToken | undefined> {
    const key = digest(token).toString('hex');
    try {
      const found = await this.#stored().findQuickly(token);
      if (found?.digest === key) this.#monitoring.set(key, found);
      else this.#monitoring.delete(key);
      return found;
    } catch {
      // The node has no data (it is a spare), is too busy or has stopped. The last answer is all that it knows.
      return this.#monitoring.get(key) ?? (await this.#stored().find(token));
    }
  }

  /** Returns those of the tokens that were accepted before, but are not any more. Throws QuorateError. */
  revokedAmong(tokens: readonly string[]): Promise<string[]> {
    return this.#revokedAmong(tokens, (stored) => this.#stored().revokedAmong(stored));
  }

  /** Like `revokedAmong`, but goes by the node's own data. */
  revokedOnReplica(tokens: readonly string[]): Promise<string[]> {
    return this.#revokedAmong(tokens, (stored) => this.#stored().revokedOnReplica(stored));
  }

  async #revokedAmong(
    tokens: readonly string[],
    check: (stored: readonly string[]) => Promise<string[]>,
  ): Promise<string[]> {
    const foreign = tokens.filter((token) => !this.#isOwn(digest(token)));
    const unknown = foreign.filter((token) => !isClusterToken(token));
    if (this.#digests !== undefined && unknown.length > 0) return unknown;
    const stored = foreign.filter(isClusterToken);
    const revoked = stored.length === 0 ? [] : await check(stored);
    for (const token of revoked) this.#monitoring.delete(digest(token).toString('hex'));
    return revoked;
  }

  /**
   * Throws HttpError for cross-site requests, sent by the browser of a user who can reach this port. A host name that
   * resolves to this port does not prove that the page came from here, since the name's owner can change its address
   * (DNS rebinding).
   */
  checkOrigin({ headers, socket }: IncomingMessage): void {
    const { origin, host = '' } = headers;
    if (origin === undefined) return;
    const from = URL.canParse(origin) ? new URL(origin) : undefined;
    // A proxy may have replaced `Host`. Over HTTPS the browser's own verdict is in a header that no page can set.
    const isSameOrigin =
      from?.host === host.toLowerCase() || headers['sec-fetch-site'] === 'same-origin';
    if (from === undefined || !isSameOrigin || !this.#isOwnName(from.hostname, socket))
      throw new HttpError(403, 'ORIGIN_REFUSED', CROSS_ORIGIN);
  }

  /**
   * Throws HttpError if the request may come from a foreign page whose host name now resolves to this port (DNS
   * rebinding). The browser then sends neither a token nor `origin`. This check protects data that is read with GET.
   */
  checkHost({ headers, socket }: IncomingMessage): void {
    const host = hostOf(headers.host ?? '');
    if (this.#isOwnName(host, socket)) return;
    const message = `the host name "${host}" is not allowed, as a protection against DNS rebinding: use the IP address of the node. To allow the name, put it in the node's --http-url, or require tokens with --http-token-file`;
    throw new HttpError(403, 'HOST_REFUSED', message);
  }

  /** Whether this host name is safe from DNS rebinding: no other site can pass its page off as one of this port. */
  #isOwnName(host: string, socket: IncomingMessage['socket']): boolean {
    // Any host name is safe if the port requires tokens, or uses TLS, whose certificate must match the name.
    if (this.#digests !== undefined || 'encrypted' in socket || isIpOrLocalhost(host)) return true;
    return this.#names.includes(host);
  }
}

/** Throws HttpError unless the rights allow this type of request. `advice` says what to do instead. */
export function requireRight(
  rights: Rights,
  type: HttpRequestType,
  database: string,
  advice = '',
): void {
  const why = whyForbidden(rights, REQUIRED_RIGHTS.http[type], database);
  if (why !== undefined) throw new HttpError(403, 'FORBIDDEN', advice ? `${why}: ${advice}` : why);
}

function hostOf(address: string): string {
  const url = address.includes('://') ? address : `http://${address}`;
  return URL.canParse(url) ? new URL(url).hostname : '';
}

export function tokenOf({ headers }: IncomingMessage): string | undefined {
  return bearerToken(headers.authorization);
}

function isIpOrLocalhost(hostname: string): boolean {
  return hostname === 'localhost' || isIP(hostname.replace(/^\[|\]$/g, '')) !== 0;
}

function digest(token: string): Buffer {
  return createHash('sha256').update(token).digest();
}
