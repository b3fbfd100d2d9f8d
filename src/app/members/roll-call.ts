import { type Connection, hangUp, type Member, type Timer } from '../../common/base/index.ts';
import { encodeExtensionRequest, HELLO, startProtocol } from '../../common/wire/index.ts';
import { introduction } from '../../core/node/index.ts';
import type { MemberContext } from '../start/join.ts';

/** Several rounds fit into the time for which a new node listens (`AddressClaims`). */
const ROUND_MS = 400;
/** A leader that has been silent for this long is called. C dqlite's heartbeats come every 500 ms. */
const SILENT_MS = 750;
/** A call without an answer for this long is made again, since its host may have restarted without ending it. */
const ANSWER_MS = 2_000;

/**
 * Calls the members that Raft does not call every second, so that a new node at the address of one hears of this cluster
 * before it creates another (`AddressClaims`). The leader calls the spares. Any other member calls a leader that has
 * fallen silent, or all members if it knows no leader.
 */
export class RollCall {
  readonly #context: MemberContext;
  readonly #calls = new Map<string, Call>();
  #timer: Timer | undefined;

  constructor(context: MemberContext) {
    this.#context = context;
  }

  start(): void {
    this.#context.node.on((event) => event.kind === 'stopped' && this.stop());
    this.#round();
  }

  stop(): void {
    this.#timer?.cancel();
    for (const call of this.#calls.values()) call.end();
  }

  #round(): void {
    const due = new Set(this.#due().map(({ address }) => address));
    for (const [address, call] of this.#calls) {
      if (due.has(address) && call.repeat()) continue;
      call.end();
      this.#calls.delete(address);
    }
    for (const address of due) {
      if (!this.#calls.has(address)) this.#calls.set(address, new Call(this.#context, address));
    }
    this.#timer = this.#context.clock.after(ROUND_MS, () => this.#round());
  }

  #due(): readonly Member[] {
    const { node } = this.#context;
    const { ageMs } = node.freshness();
    if (!node.isLeader() && ageMs < SILENT_MS) return [];
    const { id, members, memberRole, leader, memberAbilities } = node.status();
    // C dqlite reports no abilities. It does not know the question, and before 1.12 does not even refuse it.
    const others = members.filter(
      (member) => member.id !== id && memberAbilities?.[`${member.id}`] !== 0,
    );
    if (node.isLeader()) return others.filter(({ role }) => role === 'spare');
    // Only a member that gets the log has a current list of members.
    if (memberRole === undefined || memberRole === 'spare') return [];
    // A stand-by starts no election, so it goes on naming a leader that is lost.
    return memberRole === 'voter' && leader !== undefined
      ? others.filter((member) => member.id === leader.id)
      : others;
  }
}

/** A connection on which this node introduces itself in each round. It stays open, since a TLS handshake costs far more. */
class Call {
  readonly #context: MemberContext;
  readonly #question: Uint8Array;
  #connection: Connection | undefined;
  #answeredAt: number;
  #hasEnded = false;

  constructor(context: MemberContext, address: string) {
    const { node, network, clock } = context;
    this.#context = context;
    this.#answeredAt = clock.now();
    const question = introduction(node.status().address);
    this.#question = encodeExtensionRequest({ type: 'who', request: 1, ...question });
    network.dial(address, ANSWER_MS).then(
      (connection) => this.#opened(connection),
      () => this.end(),
    );
  }

  /** Returns false if a new call is needed. */
  repeat(): boolean {
    if (this.#hasEnded) return false;
    this.#connection?.write(this.#question);
    return this.#context.clock.now() - this.#answeredAt < ANSWER_MS;
  }

  end(): void {
    this.#hasEnded = true;
    this.#connection?.destroy();
  }

  #opened(connection: Connection): void {
    if (this.#hasEnded) {
      hangUp(connection);
      return;
    }
    this.#connection = connection;
    const hello = encodeExtensionRequest(HELLO);
    startProtocol(
      connection,
      [hello, this.#question],
      () => {
        this.#answeredAt = this.#context.clock.now();
      },
      () => this.end(),
    );
  }
}
