import type { NodeId, Random } from '../../../src/common/base/index.ts';
import { isFormat2 } from '../../../src/common/wire/index.ts';
import type { RaftInput } from '../../../src/core/raft/index.ts';
import { Violation } from '../invariants/violation.ts';
import type { FormatPlan, Profile } from '../profile/profile.ts';
import { wrongDelta } from '../twins/wrong-delta.ts';

/** The only member whose replica seems to differ, so that another one can always repair it. */
const DIVERGING = 2n;

/** What happens to the format of the log in a run: see `FormatPlan`. */
export class LogFormats {
  readonly #random: Random;
  readonly #plan: FormatPlan;
  readonly #firstNodes: number;
  readonly #diverging: NodeId;
  /** The nodes whose current process was given a wrong delta to apply. */
  readonly #misled = new Set<NodeId>();

  constructor(random: Random, { formats, nodes }: Profile, diverging = DIVERGING) {
    this.#diverging = diverging;
    this.#random = random;
    this.#plan = formats ?? (random.float() < 0.25 ? 'switching' : 'format 2');
    this.#firstNodes = nodes;
  }

  /** Whether a machine cannot read format 2, like a C node. */
  lacksFormat2(id: NodeId): boolean {
    return this.#plan === 'format 1 joiners' && id > this.#firstNodes && id % 2n === 0n;
  }

  /** Called when a node starts. Returns its option `raftLogFormat`. */
  starts(id: NodeId): 1 | 2 {
    this.#misled.delete(id);
    if (this.#plan === 'switching') return this.#random.float() < 0.25 ? 1 : 2;
    return this.#plan === 'format 1' || this.lacksFormat2(id) ? 1 : 2;
  }

  /** Returns what a node's state machine gets in place of a committed command. */
  applied(id: NodeId, command: Uint8Array): Uint8Array {
    const given = id === this.#diverging ? this.sometimesWrong(command) : command;
    if (given !== command) this.#misled.add(id);
    return given;
  }

  sometimesWrong(command: Uint8Array): Uint8Array {
    const isWrong = this.#plan === 'wrong deltas' && this.#random.float() < 0.2;
    return isWrong ? wrongDelta(command) : command;
  }

  /** Checks why a request has failed. A retry must not hide that a program has made a wrong delta by itself. */
  checkFailure(id: NodeId, message: string): void {
    if (this.#plan !== 'wrong deltas' && message.includes('ran on a replica that differs'))
      throw new Violation('M33', `${id} has got a wrong delta from a program`);
  }

  /** Checks an input of a node's Raft core. A repair must not hide that a replica has really diverged. */
  check(id: NodeId, input: RaftInput): void {
    if (input.kind === 'diverged' && !this.#misled.has(id))
      throw new Violation('M33', `the pages of ${id} do not fit entry ${input.index}`);
    if (
      input.kind !== 'receive' ||
      input.message.type !== 'append-entries' ||
      !this.lacksFormat2(id)
    )
      return;
    if (input.message.entries.some(({ type, data }) => type === 'command' && isFormat2(data)))
      throw new Violation('M32', `${id} gets an entry in a format that it cannot read`);
  }
}
