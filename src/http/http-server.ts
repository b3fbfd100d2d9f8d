import {
  createServer,
  type IncomingMessage,
  type Server,
  type ServerResponse,
  STATUS_CODES,
} from 'node:http';
import { type Socket, Server as TcpServer } from 'node:net';
import type { Duplex } from 'node:stream';
import type { SecureContextOptions, TLSSocket, Server as TlsServer } from 'node:tls';
import type { WebSocket, WebSocketServer } from 'ws';
import { waitWhile } from '../client/index.ts';
import {
  codeOf,
  formatAddress,
  isError,
  parseAddress,
  QuorateError,
} from '../common/base/index.ts';
import { certificateOf, followUnusedConnections } from '../common/platform/index.ts';
import {
  Capacity,
  enterRequest,
  memoryBudget,
  REQUIRED_RIGHTS,
  Revocations,
  ShareExceeded,
  StreamCapacity,
  TOKEN_REVOKED,
} from '../common/rights/index.ts';
import type { PastMeasurements } from '../dashboard/public.ts';
import { Access, credentialOf, tokenOf } from './access.ts';
import { changesService } from './changes-service.ts';
import { dashboardService } from './dashboard/dashboard-service.ts';
import { pageService } from './dashboard/page-files.ts';
import { recordPast } from './dashboard/past.ts';
import { Exchange } from './exchange.ts';
import { badName, chosenDatabase, nameInSocketPath, nameInUrl } from './hrana/chosen-database.ts';
import { hranaService } from './hrana/hrana-service.ts';
import { HttpStreams } from './hrana/http-streams.ts';
import { SocketSession } from './hrana/socket-session.ts';
import type { HttpContext, NodeAccess } from './http-context.ts';
import { HttpError, stoppingError } from './http-error.ts';
import { IdleConnections } from './idle-connections.ts';
import { locksService } from './locks.ts';
import { nodeStateService } from './node-state.ts';
import type { HttpOptions } from './options.ts';
import type { Endpoint, Service } from './service.ts';

/**
 * Idle time before a connection is closed. Load balancers keep connections for up to ten minutes and expect to close
 * them. If the server did so first, a request might meet a closing connection.
 */
const KEEP_ALIVE_MS = 620_000;
const TIMEOUT_CHECK_MS = 1_000;
/** Time limit of a shutdown for sending the last answers, and again for the clients to close their connections. */
const DRAIN_MS = 1_000;
const DEFAULT_DATABASE = 'app';
/** WebSocket subprotocols that the server accepts (versions of libSQL's Hrana), in order of preference. */
const PROTOCOLS = ['hrana3', 'hrana2', 'hrana1'];

/**
 * HTTP statuses for errors of Node's HTTP parser, by error code. A timeout gets 408, which clients that open
 * connections in advance understand as the normal end of an unused connection.
 */
const STATUS_OF: Readonly<Record<string, string>> = {
  ERR_HTTP_REQUEST_TIMEOUT: '408 Request Timeout',
  HPE_HEADER_OVERFLOW: '431 Request Header Fields Too Large',
};

/** Errors that are the client's fault. They get status 400, because tools retry a request after a 503. */
const CLIENT_ERRORS = new Set(['INVALID_ARGUMENT', 'NO_SUCH_TABLE']);

type CreateTlsServer = typeof import('node:https').createServer;

export interface HttpServerOptions extends HttpOptions, NodeAccess {
  readonly secure: SecureContextOptions | undefined;
  /** Receives the TLS server, so that its certificates can be replaced later. */
  readonly onTlsServer?: (server: TlsServer, verifiesClients: boolean) => void;
  /** Host names under which clients may reach this server, each given as HOST, HOST:PORT or a URL. */
  readonly names: readonly string[];
  /** Returns the content of a file of the dashboard page. */
  readonly pageFile: (name: string) => Uint8Array;
}

/** The HTTP port of a node: services that answer requests, and WebSockets. */
export class HttpServer {
  readonly #server: Server;
  readonly #context: HttpContext;
  readonly #streams: HttpStreams;
  readonly #past: PastMeasurements[] = [];
  #stopRecording: (() => void) | undefined;
  readonly #services: Service[];
  #sockets: Promise<WebSocketServer> | undefined;
  readonly #connectionCapacity: Capacity;
  readonly #connections = new Set<Socket>();
  readonly #certificates = new WeakMap<Socket, string | undefined>();
  readonly #sessions = new Set<SocketSession>();
  readonly #closeUnused: () => void;
  readonly #idle = new IdleConnections();

  private constructor(options: HttpServerOptions, createTlsServer: CreateTlsServer | undefined) {
    const { limits, client, secure, url, tokens, names } = options;
    const defaultDatabase = options.database ?? DEFAULT_DATABASE;
    const access = new Access(tokens, () => client().cluster.tokens, names);
    const revocations = new Revocations(access, options.clock);
    const whenRevoked: HttpContext['whenRevoked'] = (token, end) =>
      revocations.watch(token, () => end(new HttpError(401, 'UNAUTHORIZED', TOKEN_REVOKED)));
    const requests = new Capacity(limits.connections, limits.connectionsPerAddress);
    this.#context = {
      ...options,
      access,
      whenRevoked,
      admit: (consumer, token, end) => {
        const leave = enterRequest(requests, consumer);
        const stopWatching = whenRevoked(token, end);
        return () => {
          leave();
          stopWatching();
        };
      },
      memory: memoryBudget(limits),
      streams: new StreamCapacity(limits),
      defaultDatabase,
      database: (name, caller = { tenant: '' }) =>
        client().database(
          name || defaultDatabase,
          { consistency: options.consistency },
          { tenant: caller.tenant, credential: credentialOf(caller) },
        ),
      url: url?.replace(/\/+$/, ''),
    };
    this.#connectionCapacity = new Capacity(limits.connections, limits.connectionsPerAddress);
    this.#streams = new HttpStreams(this.#context);
    this.#services = [
      nodeStateService(options),
      changesService(this.#context),
      locksService(this.#context),
      hranaService(this.#streams, options.database !== undefined),
    ];
    if (options.dashboard !== 'off') {
      this.#services.push(
        pageService(options.pageFile),
        dashboardService(this.#context, this.#past),
      );
    }
    const settings = {
      noDelay: true,
      keepAliveTimeout: KEEP_ALIVE_MS,
      headersTimeout: limits.handshakeMs,
      // Disable Node's request timeout. `readBody` has its own, which is extended while a long body makes progress.
      requestTimeout: 0,
      connectionsCheckingInterval: TIMEOUT_CHECK_MS,
    };
    const verifiesClients = tokens === undefined;
    const tlsServer = createTlsServer?.({
      ...settings,
      ...secure,
      requestCert: verifiesClients,
      rejectUnauthorized: verifiesClients,
      handshakeTimeout: limits.handshakeMs,
    });
    if (tlsServer !== undefined) options.onTlsServer?.(tlsServer, verifiesClients);
    tlsServer?.on('secureConnection', (socket: TLSSocket) =>
      this.#certificates.set(socket, certificateOf(socket)),
    );
    this.#server = tlsServer ?? createServer(settings);
    this.#server.on('connection', (socket) => this.#connected(socket));
    this.#closeUnused = followUnusedConnections(this.#server, options.clock);
    const opened = createTlsServer === undefined ? 'connection' : 'secureConnection';
    this.#server.on(opened, (socket: Socket) => this.#idle.add(socket));
    this.#server.on('request', (request, response) => void this.#answer(request, response));
    this.#server.on('upgrade', (request, socket, head) => this.#upgrade(request, socket, head));
    this.#server.on('clientError', (error, socket) => {
      refuseBytes(socket, STATUS_OF[codeOf(error)] ?? '400 Bad Request');
    });
  }

  /** Listens on the address in the options. Throws ADDRESS_IN_USE and CANNOT_LISTEN. */
  static async start(options: HttpServerOptions): Promise<HttpServer> {
    // TLS is loaded only if it is used.
    const tls = options.secure && (await import('node:https'));
    const server = new HttpServer(options, tls?.createServer);
    await server.#listen(options.address);
    if (options.dashboard !== 'off') server.#stopRecording = recordPast(options, server.#past);
    return server;
  }

  #listen(address: string): Promise<void> {
    const { host, port } = parseAddress(address);
    return new Promise((resolve, reject) => {
      this.#server.once('error', (cause) => {
        const isUsed = codeOf(cause) === 'EADDRINUSE';
        const code = isUsed ? 'ADDRESS_IN_USE' : 'CANNOT_LISTEN';
        const message = `cannot serve HTTP on ${address}: ${cause.message}`;
        reject(new QuorateError(code, message, { cause }));
      });
      // Workers of node:cluster would otherwise share the port, and the requests of a transaction reach different nodes.
      this.#server.listen({ host, port, exclusive: true }, () => resolve());
    });
  }

  /** Replaces the node's own tokens. Whatever a removed token has open ends, as for a revoked one. */
  setTokens(tokens: readonly string[]): void {
    this.#context.access.setTokens(tokens);
  }

  /** HOST:PORT on which the server listens. */
  get address(): string {
    const address = this.#server.address();
    if (address === null || typeof address === 'string') return '';
    return formatAddress(address.address, address.port);
  }

  #connected(socket: Socket): void {
    const consumer = { client: socket.remoteAddress ?? '', tenant: '' };
    if (this.#connectionCapacity.enter(consumer) !== 'entered') {
      // A connection limit is reached. Refuse this client, and close idle connections so that the next one fits.
      this.#server.closeIdleConnections();
      socket.destroy();
      return;
    }
    this.#connections.add(socket);
    socket.once('close', () => {
      this.#connections.delete(socket);
      this.#connectionCapacity.leave(consumer);
    });
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    this.#idle.asked(request, response);
    const exchange = new Exchange(
      request,
      response,
      this.#context,
      this.#certificates.get(request.socket),
    );
    let endpoint: Endpoint | undefined;
    try {
      this.#context.access.checkOrigin(request);
      const path = pathOf(request);
      // Some load balancers send HEAD, which is GET without content. Node leaves the content out.
      const method = request.method === 'HEAD' ? 'GET' : (request.method ?? '');
      const found = this.#services.map((service) => service(method, path));
      endpoint = found.find((each) => each !== undefined);
      if (endpoint === undefined)
        throw new HttpError(404, 'NOT_FOUND', 'there is no endpoint for this method and path');
      await this.#serve(endpoint, exchange, method);
    } catch (error) {
      if (exchange.hasBegun) exchange.destroy();
      else if (endpoint?.recover?.(exchange, error) !== true) exchange.refuse(this.#refusal(error));
    }
  }

  /** Checks the token, unless the endpoint is public, and lets the endpoint answer. */
  async #serve(endpoint: Endpoint, exchange: Exchange, method: string): Promise<void> {
    const { access, defaultDatabase } = this.#context;
    const { type, database, ifUnnamed } = endpoint;
    if (REQUIRED_RIGHTS.http[type] === 'public') return await endpoint.answer(exchange);
    const { token, request } = exchange;
    if (database !== undefined) exchange.database = chosenDatabase(request, nameInUrl(database));
    if (exchange.database === '' && ifUnnamed !== undefined) throw badName(ifUnnamed);
    const rights = await access.authorize(token, type, exchange.database || defaultDatabase);
    if (method === 'GET') access.checkHost(request);
    await exchange.withRights(rights, () => endpoint.answer(exchange));
  }

  /** Returns the error for the client. For an internal error it contains no details. */
  #refusal(error: unknown): HttpError {
    if (error instanceof HttpError) return error;
    if (error instanceof ShareExceeded) return new HttpError(429, error.code, error.message);
    if (error instanceof QuorateError) {
      if (error.code === 'CLOSED') return this.#refusal(stoppingError(error));
      const status = CLIENT_ERRORS.has(error.code) ? 400 : 503;
      return new HttpError(status, error.code, error.message);
    }
    const text = isError(error) ? (error.stack ?? error.message) : String(error);
    this.#context.logger('error', `an HTTP request failed with an internal error: ${text}`);
    return new HttpError(500, 'INTERNAL', 'internal error');
  }

  /** Creates the WebSocket server. `ws` is imported only for the first WebSocket client, because it also loads TLS. */
  async #loadSockets(): Promise<WebSocketServer> {
    const { WebSocketServer } = await import('ws');
    return new WebSocketServer({
      noServer: true,
      clientTracking: false,
      maxPayload: this.#context.limits.clientMessageBytes,
      handleProtocols: (offered) => PROTOCOLS.find((name) => offered.has(name)) ?? false,
    });
  }

  #upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    socket.on('error', () => socket.destroy());
    this.#idle.forget(socket);
    const { access } = this.#context;
    let database: string;
    try {
      access.checkOrigin(request);
      database = chosenDatabase(request, nameInSocketPath(pathOf(request)));
    } catch (error) {
      const { status, message } = this.#refusal(error);
      refuseBytes(socket, `${status} ${STATUS_CODES[status]}`, `${message}\n`);
      return;
    }
    const token = tokenOf(request);
    const client = request.socket.remoteAddress ?? '';
    const certificate = this.#certificates.get(request.socket);
    const options = { context: this.#context, database, client, token, certificate };
    const begin = (webSocket: WebSocket): void => {
      const session = new SocketSession(webSocket, options);
      this.#sessions.add(session);
      webSocket.once('close', () => this.#sessions.delete(session));
    };
    this.#sockets ??= this.#loadSockets();
    this.#sockets.then(
      (sockets) => sockets.handleUpgrade(request, socket, head, begin),
      (error: unknown) => {
        this.#refusal(error);
        refuseBytes(socket, '500 Internal Server Error');
      },
    );
  }

  /** Stops listening, sends the remaining answers, and asks clients to close their connections. Call `close` next. */
  async drain(): Promise<void> {
    const { clock } = this.#context;
    // The `close` of an HTTP server would also destroy idle connections, on which a request may be on its way.
    TcpServer.prototype.close.call(this.#server);
    for (const session of this.#sessions) session.end();
    await waitWhile(clock, () => !this.#idle.areAllIdle, DRAIN_MS);
    this.#idle.dismiss();
    // Their clients may not be reading, and would then never hang up.
    this.#closeUnused();
    await waitWhile(clock, () => this.#connections.size > 0, DRAIN_MS);
  }

  /** Ends all connections; open transactions are rolled back. */
  async close(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const socket of this.#connections) socket.destroy();
    this.#streams.closeAll();
    this.#stopRecording?.();
    await closed;
  }
}

/** Returns the path without the query. Some clients write an extra slash. */
function pathOf({ url = '' }: IncomingMessage): string {
  return url.replace(/[?#].*$/s, '').replace(/\/{2,}/g, '/');
}

function refuseBytes(socket: Duplex, status: string, text = ''): void {
  const type = text === '' ? '' : 'Content-Type: text/plain\r\n';
  if (socket.writable) socket.end(`HTTP/1.1 ${status}\r\n${type}Connection: close\r\n\r\n${text}`);
  else socket.destroy();
}
