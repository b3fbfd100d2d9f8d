import type { Member, NodeId } from '../../../common/base/index.ts';
import { decodeClientResponse, encodeClientRequest } from '../../../common/wire/index.ts';
import type { NodeContext } from '../context.ts';
import type { LeaderHint } from '../contract.ts';
import { askMembers } from '../peers/ask-members.ts';
import { askNode, probeTarget } from '../peers/probe.ts';

/** Called with a node that says that it leads. `isConfigured` = the option `join` has led to it. */
type Found = (leader: LeaderHint, isConfigured: boolean) => Promise<void>;

/** Looks for the leader on behalf of a replica, with requests that all releases and C dqlite answer. */
export class LeaderSearch {
  readonly #node: NodeContext;
  readonly #servers: readonly string[];
  readonly #found: Found;
  /** The addresses that are being asked. Nothing waits for them, so a silent node delays no other. */
  readonly #asking = new Set<string>();
  /** The voters, and the node that has listed them. A replica that gets no log cannot learn them from that. */
  #listed: { readonly by: string; readonly voters: readonly Member[] } | undefined;
  /** The last leader that was found. */
  #leaderId: NodeId | undefined;

  constructor(node: NodeContext, servers: readonly string[], found: Found) {
    this.#node = node;
    this.#servers = servers;
    this.#found = found;
  }

  isAsking(address: string): boolean {
    return this.#asking.has(address);
  }

  askAll(): void {
    const voters = [...votersOf(this.#node.members), ...(this.#listed?.voters ?? [])];
    for (const address of [...this.#servers, ...voters.map((each) => each.address)])
      this.ask(address);
  }

  ask(address: string): void {
    this.#visit(address, this.#servers.includes(address)).catch((error: unknown) =>
      this.#node.fatal(error),
    );
  }

  /** `namedId` is set if another node has named this one as the leader. */
  async #visit(address: string, isConfigured: boolean, namedId?: NodeId): Promise<void> {
    if (this.#asking.has(address) || this.#node.stopping) return;
    this.#asking.add(address);
    const leader = await this.#leaderNamedBy(address);
    // On this host the address may lead to another cluster, as 127.0.0.1:9001 does beside a tunnel.
    const leads = leader?.address === address && this.#isExpected(leader, namedId);
    if (leads) {
      this.#leaderId = leader.id;
      await this.#found(leader, isConfigured);
    }
    // Only voters name a leader.
    const knowsTooFew = leader === undefined && namedId === undefined && this.#listed === undefined;
    if (leads ? this.#listed?.by !== address : knowsTooFew) await this.#learnVoters(address);
    this.#asking.delete(address);
    if (namedId === undefined && leader !== undefined && leader.address !== address)
      await this.#visit(leader.address, isConfigured, leader.id);
  }

  /** Once the replica has data, its cluster's name decides. Until then, it goes by the ids that its servers have told. */
  #isExpected({ id, address }: LeaderHint, namedId: NodeId | undefined): boolean {
    if (this.#servers.includes(address) || this.#node.members.length > 0) return true;
    return (
      id === namedId ||
      id === this.#leaderId ||
      this.#listed?.voters.some((voter) => voter.id === id) === true
    );
  }

  async #learnVoters(address: string): Promise<void> {
    const voters = votersOf(await askMembers(probeTarget(this.#node, address)));
    if (voters.length > 0) this.#listed = { by: address, voters };
  }

  async #leaderNamedBy(address: string): Promise<LeaderHint | undefined> {
    const asked = await askNode(
      probeTarget(this.#node, address),
      [encodeClientRequest({ type: 'leader' })],
      ({ type, body }) => decodeClientResponse(type, body),
    ).catch(() => undefined);
    asked?.connection.destroy();
    const answer = asked?.answer;
    if (answer?.type !== 'server' || answer.address === '') return undefined;
    return { id: answer.id, address: answer.address };
  }
}

function votersOf(members: readonly Member[]): Member[] {
  return members.filter(({ role }) => role === 'voter');
}
