import { type NodeId, type Random, randomBelow } from '../../../src/common/base/index.ts';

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

  /** Draws the earlier members among the first `nodes` machines. There is at least one, unless that number is 0. */
  constructor(random: Random, nodes: number, machines: () => readonly Machine[]) {
    this.#machines = machines;
    for (let id = 1n; id <= nodes; id++) if (random.float() < 0.6) this.#installed.add(id);
    if (nodes > 0) this.#installed.add(BigInt(1 + randomBelow(random, nodes)));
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
