import { must, type NodeId, TaskQueue } from '../../../src/common/base/index.ts';
import { openNetwork, systemClock } from '../../../src/common/platform/index.ts';
import {
  decodeExtensionResponse,
  encodeExtensionRequest,
  HELLO,
} from '../../../src/common/wire/index.ts';
import { askNode, greet } from '../../../src/core/node/peers/probe.ts';
import { REPLICA_LIMITS } from '../../../src/core/node/replicas/limits.ts';
import { TLS } from './replicas.ts';

const IDS = Array.from({ length: REPLICA_LIMITS.replicas }, (_, i) => BigInt(1000 + i));
const ADDRESS = 'crowd.invalid:1';
const TIMEOUT_MS = 60_000;
/** Well within the silence after which a leader forgets a replica. */
const RENEW_MS = 1_000;

/** Takes all of a leader's places for replicas, so that a real one reaches the members, but gets no log. */
export class Crowd {
  readonly #requests = new TaskQueue();
  #leader: string | undefined;
  #timer: NodeJS.Timeout | undefined;

  /** `replica` loses its place, if it has one. */
  async occupy(leader: string, replica?: NodeId): Promise<void> {
    const leaving = replica === undefined ? IDS : [replica, ...IDS];
    const renew = () => this.#requests.run(() => follow(leader, leaving, IDS));
    clearInterval(this.#timer);
    this.#leader = leader;
    this.#timer = setInterval(() => void renew().catch(() => undefined), RENEW_MS);
    await renew();
  }

  async leave(): Promise<void> {
    const leader = this.#leader;
    clearInterval(this.#timer);
    this.#leader = undefined;
    if (leader !== undefined) await this.#requests.run(() => follow(leader, IDS, []));
  }
}

/** Sends all requests in one write, so that no other replica comes between them. */
async function follow(
  address: string,
  leaving: readonly NodeId[],
  joining: readonly NodeId[],
): Promise<void> {
  const limits = { dialMs: TIMEOUT_MS, answerMs: TIMEOUT_MS };
  const target = { network: openNetwork(TLS), clock: systemClock, address, ...limits };
  const greeting = await greet(target, { id: IDS[0], address: ADDRESS, start: undefined });
  greeting.connection.destroy();
  const who = must(greeting.answer.kind === 'quorate' ? greeting.answer.who : undefined);
  const common = { ...who, type: 'follow', address: ADDRESS, commit: who.lastIndex } as const;
  const requests = [...leaving, ...joining].map((id, at) =>
    encodeExtensionRequest({ ...common, id, request: at + 1, leaves: at < leaving.length }),
  );
  const hello = encodeExtensionRequest(HELLO);
  const { connection } = await askNode(target, [hello, ...requests], ({ type, body }) => {
    const response = decodeExtensionResponse(type, body);
    return response.type === 'follow' && response.request === requests.length ? true : undefined;
  });
  connection.destroy();
}
