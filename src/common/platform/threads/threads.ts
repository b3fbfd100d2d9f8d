import process from 'node:process';
import { setImmediate } from 'node:timers';
import { type MessagePort, receiveMessageOnPort, type WorkerOptions } from 'node:worker_threads';
import type { Port } from '../../base/index.ts';
import { isDeno } from '../runtime.ts';
import { fromDifferences, toDifferences } from './batch-compression.ts';

/** Used to queue microtasks. `queueMicrotask` costs ten times as much, as it creates an async resource each time. */
const RESOLVED = Promise.resolve();

/** Node's options that decide how a thread reaches a host by its name, and whether it prints warnings. */
const INHERITED =
  /(?<=^|\s)--(?:dns-result-order[= ]\w+|no-network-family-autoselection|no-warnings)(?=\s|$)/g;

/**
 * Returns the options with which Quorate's threads start. By default a thread would inherit all of Node's options, and
 * run the application's `--require` and `--import` modules again, which may open ports or start a node.
 */
export function threadOptions(): Pick<WorkerOptions, 'execArgv' | 'env'> {
  const { NODE_OPTIONS = '', ...env } = process.env;
  const inherited = [NODE_OPTIONS, ...process.execArgv].join(' ').match(INHERITED) ?? [];
  return { execArgv: inherited.map((option) => option.replace(' ', '=')), env };
}

/**
 * Deno searches all properties of a received message for ports, including each byte of an array, which costs far more than
 * the write that those bytes belong to. It does not look into a Set, so there a batch travels in one.
 */
const HIDES_BATCHES = isDeno;
type Batch<T> = readonly T[] | Set<readonly T[]>;

/** Compact encodings of frequent messages, as arrays of values. Other messages are cloned as they are. */
export interface Packing<Out, In> {
  /** Returns the compact form of a message; undefined = the message is cloned as it is. */
  pack?(message: Out): readonly unknown[] | undefined;
  unpack?(row: readonly unknown[]): In;
  /** Returns the message's buffers to transfer instead of copy. Copying long buffers would block both threads. */
  readonly gives?: (message: Out) => readonly ArrayBuffer[];
  /** Called whenever the port sends, receives or is polled (`drain`), to signal that the thread is active. */
  readonly used?: () => void;
}

/**
 * One end of a `MessageChannel` as a Port. Messages posted in one event-loop iteration travel as one batch, because each
 * `postMessage` costs tens of microseconds. A ring buffer in shared memory would save a sixth of a round trip.
 */
export class ThreadPort<Out, In> implements Port<Out, In> {
  readonly #port: MessagePort;
  readonly #packing: Packing<Out, In>;
  readonly #inbox: In[] = [];
  #outbox: unknown[] = [];
  #transfer: ArrayBuffer[] = [];
  #handler: ((message: In) => void) | undefined;
  #closed = false;

  /** Takes ownership of `port`, which must have no other listeners. */
  constructor(port: MessagePort, packing: Packing<Out, In> = {}) {
    this.#port = port;
    this.#packing = packing;
  }

  post(message: Out, transfer?: readonly ArrayBuffer[]): void {
    if (this.#closed) return;
    if (this.#outbox.length === 0) void RESOLVED.then(this.#flush);
    this.#outbox.push(this.#packing.pack?.(message) ?? message);
    const moved = transfer ?? this.#packing.gives?.(message);
    if (moved !== undefined && moved.length > 0) this.#transfer.push(...moved);
  }

  onMessage(handler: (message: In) => void): void {
    const isFirst = this.#handler === undefined;
    this.#handler = handler;
    if (!isFirst) return;
    this.#port.on('message', (batch: Batch<In>) => {
      this.#receive(batch);
      this.#deliver();
    });
  }

  drain(): void {
    // Send queued messages now: the caller may be in a long synchronous call, during which no microtask runs.
    this.#flush();
    for (;;) {
      const received: { message: Batch<In> } | undefined = receiveMessageOnPort(this.#port);
      if (received === undefined) break;
      this.#receive(received.message);
    }
    this.#deliver();
  }

  close(): void {
    if (this.#closed) return;
    this.#flush();
    this.#closed = true;
    this.#inbox.length = 0;
    this.#port.close();
  }

  readonly #flush = (): void => {
    if (this.#outbox.length > 0 && !this.#closed) this.#sendOutbox();
    // This may collect garbage, so it comes last: the messages must not wait for that.
    this.#packing.used?.();
  };

  #sendOutbox(): void {
    const messages = this.#packing.pack ? toDifferences(this.#outbox) : this.#outbox;
    const batch = HIDES_BATCHES ? new Set([messages]) : messages;
    const transfer = this.#transfer;
    this.#outbox = [];
    if (transfer.length === 0) this.#port.postMessage(batch);
    else {
      this.#transfer = [];
      // Remove duplicates: several messages may share a buffer, but the transfer list may name it only once.
      this.#port.postMessage(batch, [...new Set(transfer)]);
    }
  }

  #receive(received: Batch<In>): void {
    const batch = 'size' in received ? [...received][0] : received;
    const { unpack, used } = this.#packing;
    used?.();
    for (const message of unpack ? fromDifferences(batch) : batch) {
      this.#inbox.push(unpack && Array.isArray(message) ? unpack(message) : (message as In));
    }
  }

  /** Passes received messages to the handler. They are queued so that order is kept if the handler calls `drain`. */
  #deliver(): void {
    while (this.#handler !== undefined && !this.#closed) {
      const message = this.#inbox.shift();
      if (message === undefined) return;
      this.#handler(message);
    }
  }
}

/** Number of messages that a same-thread port delivers in a row before the event loop gets to sockets and timers. */
const DELIVERIES_IN_A_ROW = 64;

class LocalPort<Out, In> implements Port<Out, In> {
  readonly peer: LocalPort<In, Out>;
  readonly #inbox: In[] = [];
  #handler: ((message: In) => void) | undefined;
  #scheduled = false;
  #delivered = 0;
  #closed = false;

  constructor(peer?: LocalPort<In, Out>) {
    this.peer = peer ?? new LocalPort(this);
  }

  post(message: Out): void {
    const { peer } = this;
    if (this.#closed || peer.#closed) return;
    peer.#inbox.push(message);
    peer.#schedule();
  }

  onMessage(handler: (message: In) => void): void {
    this.#handler = handler;
    this.#schedule();
  }

  drain(): void {
    while (this.#handler !== undefined && !this.#closed) {
      const message = this.#inbox.shift();
      if (message === undefined) return;
      this.#handler(message);
    }
  }

  close(): void {
    this.#closed = true;
    this.#inbox.length = 0;
  }

  /** Schedules delivery of queued messages: in a microtask, or after many messages in a later event-loop iteration. */
  #schedule(): void {
    if (this.#scheduled || this.#inbox.length === 0 || this.#handler === undefined) return;
    this.#scheduled = true;
    if (this.#delivered >= DELIVERIES_IN_A_ROW) setImmediate(() => this.#runAfterPause());
    else void RESOLVED.then(this.#run);
  }

  #runAfterPause(): void {
    this.#delivered = 0;
    this.#run();
  }

  readonly #run = (): void => {
    this.#scheduled = false;
    if (this.#delivered === 0) {
      setImmediate(() => {
        this.#delivered = 0;
      });
    }
    while (this.#handler !== undefined && !this.#closed && this.#delivered < DELIVERIES_IN_A_ROW) {
      const message = this.#inbox.shift();
      if (message === undefined) return;
      this.#delivered++;
      this.#handler(message);
    }
    this.#schedule();
  };
}

/**
 * Two connected ports in one thread (`threads: false`). Messages are not copied and `transfer` is ignored, so a posted
 * message must not be changed. A handler is never called from inside `post`.
 */
export function localPorts<A, B>(): readonly [Port<A, B>, Port<B, A>] {
  const port = new LocalPort<A, B>();
  return [port, port.peer];
}
