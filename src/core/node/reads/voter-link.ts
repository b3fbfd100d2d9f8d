import {
  type Clock,
  type Connection,
  hangUp,
  type Network,
  type NodeId,
} from '../../../common/base/index.ts';
import {
  type ConfirmRequest,
  type ConfirmResponse,
  decodeExtensionResponse,
  EXTENSION_RESPONSE,
  EXTENSION_VERSION,
  encodeExtensionRequest,
  type WireMessage,
} from '../../../common/wire/index.ts';
import { startProtocol } from '../peers/probe.ts';

/** A voter that has not answered for this long, in ms, gets no further questions until it has. */
export const LATE_MS = 15;
/** Time limit for opening a connection. One that stays silent for as long is replaced: it may be half-open. */
const SILENT_MS = 2_000;
/** Minimum time between two attempts to connect. */
const REDIAL_MS = 250;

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
  #connection: Connection | undefined;
  #isGreeted = false;
  #isDialling = false;
  #dialledAt = Number.NEGATIVE_INFINITY;
  #isClosed = false;
  #request = 0;
  readonly #pending: Pending[] = [];

  constructor(platform: LinkPlatform, id: NodeId, address: string) {
    this.#platform = platform;
    this.id = id;
    this.address = address;
  }

  /** Sends a question if a prompt answer is likely. Otherwise returns false, and connects in the background. */
  ask(question: Omit<ConfirmRequest, 'voter'>, now: number, answered: VoterCallback): boolean {
    const connection = this.#connection;
    const silentSince = this.#isGreeted ? (this.#pending[0]?.askedAt ?? now) : this.#dialledAt;
    if (connection === undefined) void this.#dial(now);
    else if (now - silentSince > SILENT_MS) this.#drop(connection);
    else if (this.#isGreeted && now - silentSince < LATE_MS) {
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
    this.#isClosed = true;
    if (this.#connection !== undefined) this.#drop(this.#connection);
  }

  async #dial(now: number): Promise<void> {
    if (this.#isClosed || this.#isDialling || now - this.#dialledAt < REDIAL_MS) return;
    this.#dialledAt = now;
    this.#isDialling = true;
    const { network } = this.#platform;
    const connection = await network.dial(this.address, SILENT_MS).catch(() => undefined);
    this.#isDialling = false;
    if (connection === undefined) return;
    if (this.#isClosed) {
      hangUp(connection);
      return;
    }
    this.#connection = connection;
    const hello = encodeExtensionRequest({ type: 'hello', version: EXTENSION_VERSION });
    const read = (message: WireMessage): void => {
      if (this.#connection === connection) this.#read(connection, message);
    };
    startProtocol(connection, [hello], read, () => this.#drop(connection));
  }

  #read(connection: Connection, { type, body }: WireMessage): void {
    if (type === EXTENSION_RESPONSE.hello) this.#isGreeted = true;
    else if (type !== EXTENSION_RESPONSE.leader) {
      // Anything but the next answer comes from a node that stops, or that does not know the request.
      const response = type === EXTENSION_RESPONSE.confirm && decodeExtensionResponse(type, body);
      const isNext =
        response && response.type === 'confirm' && response.request === this.#pending[0]?.request;
      if (isNext) this.#pending.shift()?.answered(response);
      else this.#drop(connection);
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
