import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Http2Session } from 'node:http2';
import { Server, type Socket } from 'node:net';
import { followUnusedConnections, systemClock } from '../../common/platform/index.ts';

/**
 * A connection between two requests stays open this long, since its next request may be on its way and would fail.
 * That request is answered with `Connection: close`.
 */
const IDLE_MS = 1_000;
/** Interval at which connections that have become idle since, and new event streams, are ended. */
const SWEEP_MS = 100;

/**
 * Follows the requests of a server from now on. Returns a function that closes the server without failing any of them,
 * and resolves when its last connection has ended. `close` alone would serve a busy keep-alive connection for ever.
 */
export function drainable(server: { close(done: () => void): unknown }): () => Promise<void> {
  const close = (): Promise<void> => new Promise((resolve) => server.close(() => resolve()));
  if (!(server instanceof Server)) return close;
  const responses = new Set<ServerResponse>();
  const sessions = new Set<Http2Session>();
  let isDraining = false;
  // A first listener for 'request' would change how an HTTP/2 server treats its streams.
  if (server.listenerCount('request') > 0) {
    server.prependListener('request', (_: IncomingMessage, response: ServerResponse) => {
      keepUntilClosed(responses, response);
      if (isDraining) closeConnectionAfter(response);
    });
  }
  server.on('session', (session: Http2Session) => keepUntilClosed(sessions, session));
  const webSockets = followWebSockets(server);
  const closeUnused = followUnusedConnections(server, systemClock);
  const endLongLived = (): void => {
    for (const response of responses) if (isEventStream(response)) endStream(response);
    for (const session of sessions) session.close();
  };
  const closeIdle = Reflect.get(server, 'closeIdleConnections');
  const sweep = (): void => {
    endLongLived();
    // Node takes a connection for idle once its response has ended, even if some of that is still to be sent.
    const isSending = [...responses].some(({ writableEnded }) => writableEnded);
    if (!isSending) closeIdle?.call(server);
    // WebSockets go last, since a request may still send on them, and the application may close them itself.
    if (responses.size === 0) for (const socket of webSockets) endWebSocket(socket);
    systemClock.after(SWEEP_MS, sweep).unref?.();
  };
  return async () => {
    isDraining = true;
    for (const response of responses) closeConnectionAfter(response);
    closeUnused();
    endLongLived();
    // The `close` of an HTTP server would end the idle connections at once.
    Reflect.set(server, 'closeIdleConnections', () => undefined);
    systemClock.after(IDLE_MS, sweep).unref?.();
    await close();
  };
}

/** Returns a set that always has the server's open WebSockets. */
function followWebSockets(server: Server): ReadonlySet<Socket> {
  const sockets = new Set<Socket>();
  const note = ({ headers }: IncomingMessage, socket: Socket): void => {
    if (/^websocket$/i.test(headers.upgrade ?? '')) keepUntilClosed(sockets, socket);
  };
  // Without a listener for 'upgrade', such a request is an ordinary one. So ours must not be the only one.
  const follow = (event: string | symbol): void => {
    if (event === 'upgrade') server.off('newListener', follow).prependListener('upgrade', note);
  };
  if (server.listenerCount('upgrade') > 0) follow('upgrade');
  else server.on('newListener', follow);
  return sockets;
}

/** Sends what is buffered, but no closing frame, which could land inside a frame that the application is sending. */
function endWebSocket(socket: Socket): void {
  if (socket.listenerCount('error') === 0) socket.on('error', () => undefined);
  socket.destroySoon();
}

function keepUntilClosed<T extends NodeJS.EventEmitter>(all: Set<T>, one: T): void {
  all.add(one);
  one.once('close', () => all.delete(one));
}

function closeConnectionAfter(response: ServerResponse): void {
  if (response.req.httpVersionMajor === 1 && !response.headersSent)
    response.setHeader('Connection', 'close');
}

/** A stream that answers another method than GET is the result of a request, which its client cannot ask for again. */
function isEventStream(response: ServerResponse): boolean {
  if (response.req.method !== 'GET' || !response.headersSent) return false;
  // Headers that were given to `writeHead` may be only in `_header`, an undocumented field.
  const type = response.getHeader('content-type');
  const head = type === undefined ? Reflect.get(response, '_header') : `content-type: ${type}`;
  return /^content-type: *text\/event-stream/im.test(String(head));
}

/** Its client then connects to another instance. The application may write once more before it learns of the end. */
function endStream(response: ServerResponse): void {
  if (!response.writableEnded) response.on('error', () => undefined).end();
}
