import { createHash, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { isClusterToken, type StoredToken } from '../client/index.ts';
import { matchesDatabase } from '../common/base/index.ts';
import { HttpError } from './http-error.ts';

const BEARER = /^bearer +(\S+)$/i;

/** What a request to the HTTP port is allowed to do. */
export interface Rights {
  /** Whether the request may access all databases, and also the endpoints about the node and its cluster. */
  readonly isWhole: boolean;
  readonly readOnly: boolean;
  opens(database: string): boolean;
}

export const ALL_RIGHTS: Rights = { isWhole: true, readOnly: false, opens: () => true };
/** Rights of a request before its token is checked. */
export const NO_RIGHTS: Rights = { isWhole: false, readOnly: true, opens: () => false };

/** Decides from tokens who may use the port, and for what. */
export class Access {
  /** Digests of the tokens that the node was started with. */
  readonly #digests: readonly Buffer[] | undefined;
  readonly #find: (token: string) => Promise<StoredToken | undefined>;
  readonly #names: readonly string[];

  /**
   * `tokens` are those that the node was started with; undefined = no token is required. `find` looks up a token that
   * is stored in the cluster. `names` are this port's names besides IP addresses: HOST, HOST:PORT or a URL.
   */
  constructor(
    tokens: readonly string[] | undefined,
    find: (token: string) => Promise<StoredToken | undefined>,
    names: readonly string[],
  ) {
    this.#digests = tokens?.map(digest);
    this.#find = find;
    this.#names = names.map(hostOf);
  }

  /** Throws HttpError when the token is not accepted, and QuorateError when the cluster cannot be asked about it. */
  async rightsOf(token: string | undefined): Promise<Rights> {
    const given = digest(token ?? '');
    let isOwn = false;
    // Compare with every token in constant time, so that timing reveals nothing about them.
    for (const known of this.#digests ?? []) isOwn = timingSafeEqual(known, given) || isOwn;
    if (isOwn) return ALL_RIGHTS;
    // A token stored in the cluster restricts access even if the port requires no token, so that users can test it.
    if (token !== undefined && isClusterToken(token)) {
      const found = await this.#find(token);
      if (found !== undefined && timingSafeEqual(Buffer.from(found.digest, 'hex'), given)) {
        const { databases, readOnly } = found;
        const opens = (name: string): boolean => matchesDatabase(databases, name);
        return { isWhole: databases === '*', readOnly, opens };
      }
    } else if (this.#digests === undefined) return ALL_RIGHTS;
    const message =
      token === undefined ? 'this port asks for a token' : 'the token is not accepted';
    throw new HttpError(401, 'UNAUTHORIZED', message);
  }

  /** Like `rightsOf`, but throws HttpError unless the token grants `database` (undefined = the whole node). */
  async opening(token: string | undefined, database: string | undefined): Promise<Rights> {
    const rights = await this.rightsOf(token);
    requireRight(rights, database);
    return rights;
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
    const isOwn = from?.host === host.toLowerCase() && this.#isOwnName(from.hostname, socket);
    if (!isOwn)
      throw new HttpError(403, 'ORIGIN_REFUSED', 'pages of other sites may not use this port');
  }

  /**
   * Throws HttpError if the request may come from a foreign page whose host name now resolves to this port (DNS
   * rebinding). The browser then sends neither a token nor `origin`. This check protects data that is read with GET.
   */
  checkHost({ headers, socket }: IncomingMessage): void {
    const host = hostOf(headers.host ?? '');
    if (this.#isOwnName(host, socket)) return;
    const message = `"${host}" is not known as a name of this port: use its IP address, name it in --http-url, or ask for a token (--http-token-file)`;
    throw new HttpError(403, 'HOST_REFUSED', message);
  }

  /** Whether this host name is safe from DNS rebinding: no other site can pass its page off as one of this port. */
  #isOwnName(host: string, socket: IncomingMessage['socket']): boolean {
    // Any host name is safe if the port requires tokens, or uses TLS, whose certificate must match the name.
    if (this.#digests !== undefined || 'encrypted' in socket || isNumber(host)) return true;
    return this.#names.includes(host);
  }
}

/** Throws HttpError unless the rights cover `database` (undefined = the whole node). */
export function requireRight(rights: Rights, database: string | undefined): void {
  if (database === undefined ? rights.isWhole : rights.opens(database)) return;
  const what =
    database === undefined ? "this path, which needs one for '*'" : `the database ${database}`;
  throw new HttpError(403, 'FORBIDDEN', `the token does not open ${what}`);
}

function hostOf(place: string): string {
  const url = place.includes('://') ? place : `http://${place}`;
  return URL.canParse(url) ? new URL(url).hostname : '';
}

export function tokenOf({ headers }: IncomingMessage): string | undefined {
  return BEARER.exec(headers.authorization ?? '')?.[1];
}

function isNumber(hostname: string): boolean {
  return hostname === 'localhost' || isIP(hostname.replace(/^\[|\]$/g, '')) !== 0;
}

function digest(token: string): Buffer {
  return createHash('sha256').update(token).digest();
}
