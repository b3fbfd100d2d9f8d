import { createHash, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { isClusterToken, type StoredToken } from '../client/index.ts';
import { matchesDatabase } from '../common/base/index.ts';
import { HttpError } from './http-error.ts';

const BEARER = /^bearer +(\S+)$/i;

/** Rights of a request at the port. */
export interface Rights {
  /** Whether it may use everything: all databases, the node and its cluster. */
  readonly isWhole: boolean;
  /** Whether it may only read. */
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
   * `tokens`: undefined = nobody has to show one. `find`: looks among those of the cluster. `names`: of this port
   * besides IP addresses; HOST, HOST:PORT or a URL.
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
    // In the same time for all that are wrong.
    for (const known of this.#digests ?? []) isOwn = timingSafeEqual(known, given) || isOwn;
    if (isOwn) return ALL_RIGHTS;
    // Tokens count even if the port needs none, so that their rights can be tried out.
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

  /** Does the same, and throws HttpError unless the token opens a database, or for undefined the node itself. */
  async opening(token: string | undefined, database: string | undefined): Promise<Rights> {
    const rights = await this.rightsOf(token);
    requireRight(rights, database);
    return rights;
  }

  /**
   * Throws HttpError for requests from a page of another site, sent by the browser of a user who can reach this port. A
   * name that leads to this port does not prove that the page came from here, since the owner of the name can change
   * where it leads.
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
   * Throws HttpError if the request may come from a foreign page whose name now leads to this port. The browser then
   * sends neither token nor `origin`. This check is for data that is read with GET.
   */
  checkHost({ headers, socket }: IncomingMessage): void {
    const host = hostOf(headers.host ?? '');
    if (this.#isOwnName(host, socket)) return;
    const message = `"${host}" is not known as a name of this port: use its IP address, name it in --http-url, or ask for a token (--http-token-file)`;
    throw new HttpError(403, 'HOST_REFUSED', message);
  }

  /** Whether no other site can have a page under this name that a browser takes for a page of this port. */
  #isOwnName(host: string, socket: IncomingMessage['socket']): boolean {
    // With TLS, the name must be in the certificate.
    if (this.#digests !== undefined || 'encrypted' in socket || isNumber(host)) return true;
    return this.#names.includes(host);
  }
}

/** Throws HttpError unless a database may be used, or for undefined the node itself. */
export function requireRight(rights: Rights, database: string | undefined): void {
  if (database === undefined ? rights.isWhole : rights.opens(database)) return;
  const what = database === undefined ? 'what concerns the whole node' : `the database ${database}`;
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
