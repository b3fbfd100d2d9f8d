import { type NodeId, type Random, randomBelow } from '../../../src/common/base/index.ts';

/** Share of the runs with migrations or concurrent transactions in which some members begin with an older version. */
const SHARE_OF_RUNS = 0.4;

/** A machine that can be restarted with another version. */
interface Machine {
  readonly id: NodeId;
  readonly running: boolean;
  stop(power: boolean): void;
  start(mode: 'resume'): Promise<void>;
}

/** A rolling upgrade of Quorate itself. It knows which machines still run the older version. */
export class OlderMembers {
  /** The machines whose next start is one of the older version. */
  readonly #installed = new Set<NodeId>();
  /** The machines whose last start was. */
  readonly #started = new Set<NodeId>();
  readonly #machines: () => readonly Machine[];

  /** Draws the earlier members among the first `nodes` machines. With `hasAny`, there is at least one. */
  constructor(random: Random, nodes: number, machines: () => readonly Machine[], hasAny: boolean) {
    this.#machines = machines;
    if (random.float() >= SHARE_OF_RUNS && !hasAny) return;
    for (let id = 1n; id <= nodes; id++) if (random.float() < 0.6) this.#installed.add(id);
    if (hasAny && nodes > 0) this.#installed.add(BigInt(1 + randomBelow(random, nodes)));
  }

  get isAnyLeft(): boolean {
    return this.#started.size > 0;
  }

  /** Called when a machine starts. Returns whether it runs the older version. */
  starts(id: NodeId): boolean {
    if (this.#installed.has(id)) this.#started.add(id);
    else this.#started.delete(id);
    return this.#started.has(id);
  }

  upgradeOne(): void {
    const [first] = this.#installed;
    this.#installed.delete(first);
  }

  async upgradeAll(): Promise<void> {
    this.#installed.clear();
    for (const machine of this.#machines()) {
      if (!machine.running || !this.#started.has(machine.id)) continue;
      machine.stop(false);
      await machine.start('resume');
    }
  }
}
