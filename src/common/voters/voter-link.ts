import { type Clock, type Connection, hangUp, type Network, type NodeId } from '../base/index.ts';
import {
  type ConfirmRequest,
  type ConfirmResponse,
  decodeExtensionResponse,
  EXTENSION_RESPONSE,
  EXTENSION_VERSION,
  encodeExtensionRequest,
  startProtocol,
  type Voter,
  type WireMessage,
} from '../wire/index.ts';

/** A voter whose answer is overdue by this much, in ms, gets no further questions until it has answered. */
export const LATE_MS = 15;
/** Time limit for opening a connection. One that stays silent for as long is replaced: it may be half-open. */
const SILENT_MS = 2_000;

export interface LinkPlatform {
  readonly network: Pick<Network, 'dial'>;
  readonly clock: Clock;
}

/** Receives a voter's answer; undefined = it has refused, or the connection has ended. */
export type VoterCallback = (answer: ConfirmResponse | undefined) => void;

interface Pending {
  readonly request: number;
  readonly askedAt: number;
  readonly answered: VoterCallback;
}

/** A connection for Confirm requests to one voter (docs/spec/protocol-extension.md), which answers them in order. */
export class VoterLink {
  readonly id: NodeId;
  readonly address: string;
  readonly #platform: LinkPlatform;
  readonly #redialMs: number;
  readonly #closing = new AbortController();
  #connection: Connection | undefined;
  #isGreeted = false;
  #connectedAt = 0;
  /** The shortest time that an answer has taken on this connection. */
  #roundTripMs = 0;
  #isDialling = false;
  #dialledAt = Number.NEGATIVE_INFINITY;
  #request = 0;
  readonly #pending: Pending[] = [];

  /** `redialMs` is the minimum time between two attempts to connect. */
  constructor(platform: LinkPlatform, { id, address }: Voter, redialMs: number) {
    this.#platform = platform;
    this.#redialMs = redialMs;
    this.id = id;
    this.address = address;
  }

  /** Sends a question if a prompt answer is likely. Otherwise returns false, and connects in the background. */
  ask(question: Omit<ConfirmRequest, 'voter'>, now: number, answered: VoterCallback): boolean {
    const connection = this.#connection;
    const silentSince = this.#isGreeted ? (this.#pending[0]?.askedAt ?? now) : this.#dialledAt;
    if (connection === undefined) void this.#dial(now);
    else if (now - silentSince > SILENT_MS) this.#drop(connection);
    else if (this.#isGreeted && now - silentSince < this.#roundTripMs + LATE_MS) {
      const request = ++this.#request;
      const { asker, cluster, wantsLease } = question;
      this.#pending.push({ request, askedAt: now, answered });
      const voter = this.id;
      connection.write(
        encodeExtensionRequest({ type: 'confirm', request, asker, voter, cluster, wantsLease }),
      );
      return true;
    }
    return false;
  }

  close(): void {
    this.#closing.abort();
    if (this.#connection !== undefined) this.#drop(this.#connection);
  }

  async #dial(now: number): Promise<void> {
    const { signal } = this.#closing;
    if (signal.aborted || this.#isDialling || now - this.#dialledAt < this.#redialMs) return;
    this.#dialledAt = now;
    this.#isDialling = true;
    const { network, clock } = this.#platform;
    const connection = await network.dial(this.address, SILENT_MS, signal).catch(() => undefined);
    this.#isDialling = false;
    if (connection === undefined) return;
    if (signal.aborted) {
      hangUp(connection);
      return;
    }
    this.#connection = connection;
    this.#connectedAt = clock.now();
    const hello = encodeExtensionRequest({ type: 'hello', version: EXTENSION_VERSION });
    const read = (message: WireMessage): void => {
      if (this.#connection === connection) this.#read(connection, message);
    };
    startProtocol(connection, [hello], read, () => this.#drop(connection));
  }

  #read(connection: Connection, { type, body }: WireMessage): void {
    const now = this.#platform.clock.now();
    if (type === EXTENSION_RESPONSE.hello) {
      this.#isGreeted = true;
      this.#roundTripMs = now - this.#connectedAt;
    } else if (type !== EXTENSION_RESPONSE.leader) {
      const response =
        type === EXTENSION_RESPONSE.confirm ? decodeExtensionResponse(type, body) : undefined;
      const next = this.#pending.at(0);
      // Anything but the next answer comes from a node that stops, or that does not know the request.
      if (response?.type !== 'confirm' || response.request !== next?.request) {
        this.#drop(connection);
        return;
      }
      this.#pending.shift();
      this.#roundTripMs = Math.min(this.#roundTripMs, now - next.askedAt);
      next.answered(response);
    }
  }

  #drop(connection: Connection): void {
    if (this.#connection !== connection) return;
    this.#connection = undefined;
    this.#isGreeted = false;
    connection.destroy();
    for (const { answered } of this.#pending.splice(0)) answered(undefined);
  }
}
