import {
  type Clock,
  type Connection,
  type ConnectionEvents,
  DecodeError,
  isError,
  type NodeId,
  type Timer,
} from '../../common/base/index.ts';
import { STARTUP_PROGRESS_REQUEST } from '../../common/cluster/index.ts';
import {
  decodeClientRequest,
  encodeClientResponse,
  isExtensionRequest,
  MessageReader,
  PROTOCOL_VERSION,
  PROTOCOL_VERSION_LEGACY,
  REQUEST,
  type WireMessage,
} from '../../common/wire/index.ts';
import type { Caller } from '../node/index.ts';
import { ExtensionSession } from './extension/extension-session.ts';
import { MemberWatch } from './member-watch.ts';
import { FAILURE, failure } from './plain/failure.ts';
import { PlainSession } from './plain/plain-session.ts';
import {
  OUTPUT_HIGH_BYTES,
  OUTPUT_STOP_BYTES,
  type SessionContext,
  type SessionOutput,
} from './session-context.ts';

/** The deadline for receiving a long message restarts each time this many bytes have arrived. */
const PROGRESS_BYTES = 1024 * 1024;

export interface ConnectionOptions extends SessionContext {
  readonly clock: Clock;
  /** Takes over a connection that another node opened for raft (raft-rpc.md §1). `rest`: bytes read already. */
  acceptRaft(connection: Connection, id: NodeId, address: string, rest: Uint8Array): void;
}

/** Callbacks through which the server counts a connection against its limits on clients. */
export interface Admission {
  /** Asks whether the connection may use databases. Not called again once it has returned true. */
  admit(): boolean;
  /** Called once, when the connection is closed or has been handed over. */
  released(): unknown;
}

/** A client connection. Handles the handshake, dqlite's protocol, Quorate's extension, timeouts and back-pressure. */
export class ClientConnection implements SessionOutput, ConnectionEvents {
  readonly #options: ConnectionOptions;
  readonly #connection: Connection;
  readonly #admission: Admission;
  readonly #reader: MessageReader;
  /** The session for dqlite's own protocol. Created on first use, since most clients use only Quorate's extension. */
  #plain: PlainSession | undefined;
  readonly #extension: ExtensionSession;
  readonly #memberWatch: MemberWatch;
  readonly caller: Caller;
  isAdmitted = false;
  isLegacy = false;
  usesExtension = false;
  #isGreeted = false;
  #messages = 0;
  /** How much of the incoming message had arrived (`#progress`) when its timeout began. More progress restarts it. */
  #timedProgress = '';
  #timer: Timer | undefined;
  #paused = false;
  /** Called when the output has drained. Set only under back-pressure, when a session waits or reading is paused. */
  drain: (() => void) | undefined;
  #isDismissed = false;
  #closed = false;

  constructor(options: ConnectionOptions, connection: Connection, admission: Admission) {
    this.#options = options;
    this.#connection = connection;
    this.#admission = admission;
    this.caller = { name: connection.remoteAddress, maySeeOthers: false };
    this.#reader = new MessageReader(options.limits.clientMessageBytes);
    this.#extension = new ExtensionSession(options, this);
    this.#memberWatch = new MemberWatch(options, this.#extension);
  }

  start(): void {
    this.#connection.start(this);
    this.#adjust();
  }

  /** Whether no request is unanswered, and all answers were sent. */
  get idle(): boolean {
    return this.isAnswered && this.bufferedBytes === 0;
  }

  get isAnswered(): boolean {
    return this.#plain?.idle !== false && this.#extension.idle;
  }

  /** Whether a write may be unanswered, or a transaction open. Every request of a plain dqlite client counts. */
  get isWriting(): boolean {
    return this.#plain?.idle === false || this.#extension.isWriting;
  }

  /** Refuses new requests of Quorate's own clients, so that they move to another node before this one stops. */
  refuse(): void {
    this.#extension.refuse();
  }

  /** Cancels the running requests of Quorate's own clients. Each is still answered, with its outcome. */
  withdraw(): void {
    this.#extension.withdraw();
  }

  /** Ends the connection. If possible, first tells the client that requests still on their way are not executed. */
  dismiss(): void {
    if (this.#closed) return;
    if (this.isAnswered) {
      this.#extension.sayGoodbye();
      this.#isDismissed = true;
      this.#connection.end();
    } else this.destroy();
  }

  /** Ends the connection without waiting for the other side. */
  destroy(): void {
    if (!this.#closed) this.#connection.destroy();
  }

  // — methods that the protocol sessions call —

  get bufferedBytes(): number {
    return this.#connection.bufferedBytes;
  }

  send(chunks: readonly Uint8Array[]): void {
    if (this.#closed || this.#isDismissed) return;
    this.#connection.writeAll(chunks);
    if (this.#connection.bufferedBytes >= OUTPUT_HIGH_BYTES) this.drain = this.#drained;
  }

  admit(): boolean {
    this.isAdmitted ||= this.#admission.admit();
    return this.isAdmitted;
  }

  end(reason: string): void {
    if (reason !== '') this.#log(reason);
    this.#connection.end();
    this.close();
  }

  // — handling of incoming data —

  data(bytes: Uint8Array): void {
    if (this.#closed || this.#isDismissed) return;
    try {
      this.#reader.push(bytes);
      if (!this.#isGreeted) this.#greet();
      while (this.#isGreeted && !this.#closed) {
        const message = this.#reader.next();
        if (message === undefined) break;
        this.#messages++;
        if (message.type === REQUEST.connect) this.#connect(message);
        else if (isExtensionRequest(message.type)) {
          if (this.#plain?.isDumping)
            throw new DecodeError(
              "a message of Quorate's protocol extension arrived during a Dump request",
            );
          this.usesExtension = true;
          this.#extension.accept(message.type, message.body);
        } else {
          this.#plain ??= new PlainSession(this.#options, this);
          this.#plain.accept(message);
        }
      }
      this.#memberWatch.received();
      this.#adjust();
    } catch (error) {
      this.#failed(error);
    }
  }

  readonly #drained = (): void => {
    this.drain = undefined;
    try {
      this.#plain?.drained();
      this.#extension.drained();
      this.#adjust();
    } catch (error) {
      this.#failed(error);
    }
  };

  /** Handles an error in a session. A bug ends only this connection, not the node. */
  #failed(error: unknown): void {
    if (error instanceof DecodeError) {
      // Explain the malformed message only to Quorate's own clients. Plain dqlite clients are just disconnected.
      if (this.usesExtension)
        this.send([encodeClientResponse(failure(FAILURE.parse, error.message))]);
      this.end(error.message);
      return;
    }
    this.#options.logger('error', 'closed a client connection after an internal error', {
      error: String(error),
    });
    this.#connection.destroy(isError(error) ? error : undefined);
  }

  #greet(): void {
    const version = this.#reader.word();
    if (version === undefined) return;
    if (version === PROTOCOL_VERSION || version === PROTOCOL_VERSION_LEGACY) {
      this.#isGreeted = true;
      this.isLegacy = version === PROTOCOL_VERSION_LEGACY;
    } else {
      // Close on an unknown protocol version. Don't log STARTUP_PROGRESS_REQUEST, which only asks if a node is still
      // starting.
      this.end(
        version === STARTUP_PROGRESS_REQUEST ? '' : `unsupported protocol version ${version}`,
      );
    }
  }

  /** Handles Connect, which turns this into a one-way Raft connection. All later bytes go to the Raft transport. */
  #connect({ type, schema, body }: WireMessage): void {
    const request = decodeClientRequest(type, schema, body);
    if (request.type !== 'connect') throw new DecodeError('the Connect request is malformed');
    this.close();
    this.#options.acceptRaft(this.#connection, request.id, request.address, this.#reader.rest());
  }

  /** Pauses reading while too many requests or answers are queued, and sets the timeout for a partly read message. */
  #adjust(): void {
    if (this.#closed) return;
    const isFull = this.#plain?.isFull || this.#connection.bufferedBytes >= OUTPUT_STOP_BYTES;
    if (isFull) this.drain = this.#drained;
    if (isFull !== this.#paused) {
      this.#paused = isFull;
      if (isFull) this.#connection.pause();
      else this.#connection.resume();
    }
    const progress = isFull ? '' : this.#progress();
    if (progress === this.#timedProgress) return;
    this.#timedProgress = progress;
    this.#timer?.cancel();
    if (progress === '') return;
    const { limits, clock } = this.#options;
    const reason = `timed out waiting for the client to complete its ${this.#isGreeted ? 'message' : 'handshake'}`;
    this.#timer = clock.after(this.#isGreeted ? limits.messageMs : limits.handshakeMs, () => {
      this.#log(reason);
      this.#connection.destroy(new Error(reason));
    });
  }

  /** Identifies the partly received handshake or message, and how much of it has arrived; '' = there is none. */
  #progress(): string {
    if (!this.#isGreeted) return 'handshake';
    const partial = this.#reader.bufferedBytes;
    return partial === 0 ? '' : `${this.#messages} ${Math.floor(partial / PROGRESS_BYTES)}`;
  }

  #log(reason: string): void {
    this.#options.logger('info', 'client connection closed by the server', {
      peer: this.#connection.remoteAddress,
      reason,
    });
  }

  /** The connection has ended, or now belongs to another part of the server. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#timer?.cancel();
    this.#plain?.close();
    this.#extension.close();
    this.#admission.released();
  }
}
