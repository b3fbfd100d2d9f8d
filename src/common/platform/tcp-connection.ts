import { type OnReadOpts, Socket, type SocketConstructorOpts } from 'node:net';
import { type Connection, type ConnectionEvents, formatAddress } from '../base/index.ts';
import { isNode } from './runtime.ts';

/** After this silence the system probes an idle connection (roles-and-app.md: as dqlite's dialers). */
const KEEP_ALIVE_MS = 3_000;
/** Time for an ended connection to deliver what is queued and to see the other side's end. */
const LINGER_MS = 5_000;
/** Chunks up to this length are copied into one, which costs less than handing several to a stream. */
const COPY_BYTES = 16 * 1024;

/** Examines the first bytes of a connection. Returns why it ends, and what to answer; undefined = it continues. */
export type FirstLook = (
  first: Uint8Array,
) => { readonly reason: Error; readonly answer?: Uint8Array } | undefined;

/** Returns why the other side has ended a connection on which it never sent anything. `reason`: the system's error. */
export type ExplainSilentEnd = (reason: Error | undefined) => Error | undefined;

const NOTHING = new Uint8Array(0);

/** Most bytes read by one system call. */
const READ_BYTES = 64 * 1024;

/**
 * Every socket of this thread reads into this memory, since the receiver keeps nothing of it (`ConnectionEvents.data`).
 * A stream would allocate 64 KiB for each read.
 */
const memory = new Uint8Array(READ_BYTES);

/** Options of Node's sockets that their types lack. `handle`: a connection that another socket has accepted. */
interface SocketOptions extends SocketConstructorOpts {
  readonly onread: OnReadOpts;
  readonly handle?: object;
  readonly pauseOnCreate?: boolean;
}

/** Passes what a socket reads directly to its receiver. */
export class SocketReading {
  /** The socket. The caller may do everything with it except read. */
  readonly socket: Socket;
  #receive: ((bytes: Uint8Array) => void) | undefined;
  #paused = false;
  /** Data that arrived after `pause`, since a socket may read once more. */
  readonly #kept: Uint8Array[] = [];

  /**
   * Creates a socket that dials, or replaces an accepted one, which must not have read yet. Node uses our buffer only
   * for sockets that we create, so an accepted connection moves to a new socket by its handle. That is not documented:
   * in other runtimes the accepted socket stays and reads as a stream. So does an encrypted socket, accepted or not.
   */
  constructor(accepted?: Socket) {
    const onread: OnReadOpts = {
      buffer: memory,
      callback: (length) => this.#take(memory.subarray(0, length)),
    };
    const moves = isNode && accepted !== undefined && !('encrypted' in accepted);
    const handle: unknown = moves ? Reflect.get(accepted, '_handle') : undefined;
    if (accepted === undefined) {
      const options: SocketOptions = { onread };
      this.socket = new Socket(options);
    } else if (typeof handle === 'object' && handle !== null) {
      const options: SocketOptions = { onread, handle, pauseOnCreate: true };
      this.socket = new Socket(options);
      Reflect.set(accepted, '_handle', null);
      // Without its handle, this only removes the socket from the server's connections.
      accepted.destroy();
    } else {
      this.socket = accepted;
    }
    this.socket.pause();
  }

  /** Starts reading. Nothing is read before. */
  start(receive: (bytes: Uint8Array) => void): void {
    this.#receive = receive;
    // For a socket without our buffer. The receiver gets a Uint8Array, since `slice` of a Buffer shares memory instead
    // of copying.
    this.socket.on('data', (bytes) => {
      this.#take(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length));
    });
    if (!this.#paused) this.resume();
  }

  pause(): void {
    this.#paused = true;
    this.socket.pause();
  }

  resume(): void {
    this.#paused = false;
    if (this.#receive === undefined) return;
    // The receiver may pause again at any time.
    while (!this.#paused) {
      const bytes = this.#kept.shift();
      if (bytes === undefined) break;
      this.#receive(bytes);
    }
    if (!this.#paused) this.socket.resume();
  }

  /** Reads to the end and drops everything. */
  discard(): void {
    this.#receive = () => undefined;
    this.resume();
  }

  /** Returns false to stop reading. */
  #take(bytes: Uint8Array): boolean {
    if (this.#receive === undefined || this.#paused) {
      this.#kept.push(bytes.slice());
      return false;
    }
    this.#receive(bytes);
    return true;
  }
}

/**
 * Connections with unwritten chunks. They are flushed after the event that wrote them, before the disk gets its data.
 */
let dirty: TcpConnection[] = [];

/** For microtasks. `queueMicrotask` costs several times as much, because it makes each one an asynchronous resource. */
const RESOLVED = Promise.resolve();

function flushAll(): void {
  const connections = dirty;
  dirty = [];
  for (const connection of connections) connection.flush();
}

/** A connected socket as a Connection. Chunks written during one event leave in one system call. */
export class TcpConnection implements Connection {
  readonly remoteAddress: string;
  bufferedBytes = 0;
  readonly #socket: Socket;
  readonly #reading: SocketReading;
  /** Whether the socket has no TLS. Then a write has usually finished when it returns. */
  readonly #isPlain: boolean;
  #events: ConnectionEvents | undefined;
  #chunks: Uint8Array[] = [];
  #queuedBytes = 0;
  #ended = false;
  #closed = false;
  #reason: Error | undefined;
  #linger: ReturnType<typeof setTimeout> | undefined;
  /** Undefined after the first bytes. */
  #look: FirstLook | undefined;

  /** Takes over a connected socket. */
  constructor(reading: SocketReading, look?: FirstLook, explain?: ExplainSilentEnd) {
    this.#look = look;
    const { socket } = reading;
    this.#isPlain = !('encrypted' in socket);
    this.#socket = socket;
    this.#reading = reading;
    this.remoteAddress = addressOf(socket);
    socket.setNoDelay(true);
    socket.setKeepAlive(true, KEEP_ALIVE_MS);
    socket.on('error', (error) => {
      this.#reason ??= error;
    });
    socket.on('close', () => {
      this.#closed = true;
      this.#chunks = [];
      clearTimeout(this.#linger);
      if (this.#look !== undefined && !this.#ended && explain !== undefined) {
        this.#reason = explain(this.#reason);
      }
      this.#events?.close(this.#reason);
    });
  }

  /**
   * Node reports only the end of a write. The socket's handle knows how much the system has not accepted yet, which is
   * not documented. An encrypted socket has the handle of the TCP socket below it.
   */
  get leftToSend(): number {
    const handle: unknown = Reflect.get(this.#socket, '_handle');
    if (typeof handle !== 'object' || handle === null) return this.bufferedBytes;
    const below: unknown = Reflect.get(handle, '_parent');
    const tcp = typeof below === 'object' && below !== null ? below : handle;
    const left: unknown = Reflect.get(tcp, 'writeQueueSize');
    return this.bufferedBytes + (typeof left === 'number' ? left : 0);
  }

  start(events: ConnectionEvents): void {
    const isFirst = this.#events === undefined;
    this.#events = events;
    if (this.#closed) queueMicrotask(() => events.close(this.#reason));
    else if (isFirst) this.#reading.start(this.#receive);
  }

  readonly #receive = (bytes: Uint8Array): void => {
    if (this.#ended) return;
    if (this.#look === undefined || this.#passes(this.#look, bytes)) this.#events?.data(bytes);
  };

  #passes(look: FirstLook, first: Uint8Array): boolean {
    this.#look = undefined;
    const refusal = look(first);
    if (refusal === undefined) return true;
    const { reason, answer } = refusal;
    if (answer === undefined) this.destroy(reason);
    else {
      this.#reason ??= reason;
      this.write(answer);
      this.end();
    }
    return false;
  }

  write(bytes: Uint8Array): void {
    if (this.#ended || this.#closed || bytes.length === 0) return;
    if (this.#chunks.length === 0) {
      if (dirty.length === 0) void RESOLVED.then(flushAll);
      dirty.push(this);
    }
    this.#chunks.push(bytes);
    this.#queuedBytes += bytes.length;
    this.bufferedBytes += bytes.length;
  }

  writeAll(chunks: readonly Uint8Array[]): void {
    for (const chunk of chunks) this.write(chunk);
  }

  /** Passes what is queued to the operating system in one call. */
  flush(): void {
    if (this.#chunks.length === 0) return;
    const bytes = this.#queuedBytes;
    const joins = this.#chunks.length > 1 && bytes <= COPY_BYTES;
    const chunks = joins ? [Buffer.concat(this.#chunks, bytes)] : this.#chunks;
    this.#chunks = [];
    this.#queuedBytes = 0;
    // The other side has ended the connection, so nobody would read this.
    if (this.#closed || !this.#socket.writable) return;
    const last = chunks.length - 1;
    // A corked socket puts everything into its queue.
    if (last > 0) this.#socket.cork();
    for (let i = 0; i < last; i++) this.#socket.write(chunks[i]);
    if (last === 0 && this.#isPlain && this.#socket.writableLength === 0) {
      this.#socket.write(chunks[0]);
      // The operating system has accepted everything, as it nearly always does. A callback would cost more than the
      // rest.
      if (this.#socket.writableLength === 0) {
        this.#written(bytes);
        return;
      }
      this.#socket.write(NOTHING, (error) => {
        if (!error) this.#written(bytes);
      });
      return;
    }
    this.#socket.write(chunks[last], (error) => {
      if (!error) this.#written(bytes);
    });
    if (last > 0) this.#socket.uncork();
  }

  pause(): void {
    this.#reading.pause();
  }

  resume(): void {
    this.#reading.resume();
  }

  end(): void {
    if (this.#ended || this.#closed) return;
    this.flush();
    this.#ended = true;
    this.#socket.end();
    // Without this limit a connection would stay open if its other side neither reads nor closes. Unread input must be
    // read, or the other side's end is never seen.
    this.#reading.discard();
    this.#linger = setTimeout(() => this.#socket.destroy(), LINGER_MS);
    this.#linger.unref();
  }

  destroy(reason?: Error): void {
    if (this.#closed) return;
    this.#ended = true;
    this.#reason ??= reason;
    this.#socket.destroy();
  }

  #written(bytes: number): void {
    this.bufferedBytes -= bytes;
    if (this.bufferedBytes === 0 && !this.#closed) this.#events?.drain?.();
  }
}

/** A socket that was asked for its address once still knows it after it is closed. */
export function addressOf(socket: Socket): string {
  return formatAddress(socket.remoteAddress ?? 'unknown', socket.remotePort ?? 0);
}
