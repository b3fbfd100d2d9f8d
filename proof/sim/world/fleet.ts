import type { NodeId } from '../../../src/common/base/index.ts';
import { Violation } from '../invariants/violation.ts';
import { type Environment, SimulatedProcess } from './process.ts';

/** The machines of a run: one process at each address, perhaps a newer one with another id and an empty disk. */
export class Fleet {
  readonly addresses: readonly string[];
  readonly #environment: Environment;
  readonly #processes: SimulatedProcess[] = [];
  #lastId: NodeId;

  /** Ids are above `lastId`. */
  constructor(environment: Environment, size: number, lastId: NodeId = 0n) {
    this.#environment = environment;
    this.#lastId = lastId;
    this.addresses = Array.from({ length: size }, (_, i) => `node-${i + 1}:9000`);
  }

  /** Existing machines, running or not. */
  get processes(): readonly SimulatedProcess[] {
    return this.#processes;
  }

  get leader(): SimulatedProcess | undefined {
    return this.#processes.find(({ node }) => node?.isLeader() === true);
  }

  /** Whether a majority is left if this machine dies. One with a planned disk failure is as good as dead. */
  mayLose(member: SimulatedProcess): boolean {
    const running = this.#processes.filter((each) => each.running && !each.doomed);
    return member.running && !member.damaged && running.length - 1 >= this.#processes.length / 2;
  }

  isRunningAt(address: string): boolean {
    return this.#processes.some((member) => member.address === address && member.running);
  }

  find(id: NodeId): SimulatedProcess | undefined {
    return this.#processes.find((member) => member.id === id);
  }

  /** M20: all nodes that know the name of their cluster know the same name. */
  checkName(): void {
    const question = { id: 0n, address: '', start: undefined };
    const names = this.#processes.map(({ node }) => node?.who(question).cluster ?? '');
    const known = new Set(names.filter((name) => name !== ''));
    if (known.size > 1) throw new Violation('M20', `one cluster has ${known.size} names`);
  }

  /** Adds a machine with an empty disk and by default an unused id, at a free address. */
  create(address: string, id: NodeId = ++this.#lastId): SimulatedProcess {
    const member = new SimulatedProcess(this.#environment, id, address);
    this.#processes.push(member);
    return member;
  }

  /** Removes a machine for good, with its disk. */
  scrap(member: SimulatedProcess, power = false): void {
    member.stop(power);
    member.scrapped = true;
    this.#processes.splice(this.#processes.indexOf(member), 1);
  }

  /** Returns the addresses without a machine. */
  vacant(): string[] {
    return this.addresses.filter((address) => !this.#processes.some((p) => p.address === address));
  }
}
