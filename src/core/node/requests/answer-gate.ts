import { assert, IdTable, type LogIndex, logIndex } from '../../../common/base/index.ts';
import type { SqlAnswer } from '../../machine/index.ts';
import type { LiveSeal, OutcomeAfterLoss, SealTracker } from './seal-tracker.ts';

/** Bytes of overhead counted for each held answer, in addition to its rows, against the memory limit. */
const ANSWER_BYTES = 256;

export function hasWritten({ observed }: SqlAnswer): boolean {
  return observed.kind === 'speculative' && observed.wrote;
}

/** A request whose answers are held back by `Gate` until the data that they saw is committed. */
export abstract class GatedRequest {
  arrivalIndex: LogIndex = logIndex(0);
  readonly answers: SqlAnswer[] = [];
  /** True if this node was still leader after the request arrived, or if the request needs no such proof. */
  confirmed = false;
  asked = false;
  /** True if the answers cannot be released as usual, because leadership was lost or could not be confirmed. */
  isLost = false;

  /** Sets `confirmed`, because this node still led after the request had arrived. */
  abstract prove(): void;
  /** Sends an answer. `index` is the log index of the data that the answer saw, or of the request's own write. */
  abstract release(answer: SqlAnswer, index: LogIndex): void;
  /** Asks the request to prove that this node still led after its arrival, and then to call `Gate.confirm`. */
  abstract wantsConfirmation(): void;
  /**
   * Called when a request has ended, but leadership was lost or unconfirmed before its answers could be sent. `written`
   * is the outcome of its last write; undefined = it wrote nothing, and may be retried.
   */
  abstract lost(answers: readonly SqlAnswer[], written: OutcomeAfterLoss | undefined): void;
}

/**
 * The output gate (M5). Holds each answer until the data that it saw is committed and this node is known to have led
 * after the request arrived. A request's answers stay in order. The class does no I/O and uses no clock.
 */
export class Gate {
  readonly #seals: SealTracker;
  readonly #limitBytes: number;
  readonly #onFull: (full: boolean) => void;
  /** Requests whose next answer waits for page changes to commit, by database and the changes' sequence number. */
  readonly #waiting = new Map<string, IdTable<GatedRequest[]>>();
  /** Requests whose next answer saw only committed data, and just waits for leadership to be confirmed. */
  readonly #unconfirmed = new Set<GatedRequest>();
  /** Size of all held answers. Only this class changes it. */
  bytes = 0;
  #full = false;
  /** Highest index committed in the current leadership. */
  #committed = 0;

  constructor(seals: SealTracker, limitBytes: number, onFull: (full: boolean) => void) {
    this.#seals = seals;
    this.#limitBytes = limitBytes;
    this.#onFull = onFull;
  }

  add(held: GatedRequest, answer: SqlAnswer): void {
    held.answers.push(answer);
    this.#charge(answer, 1);
    if (held.answers.length === 1 || held.isLost) this.#advance(held);
  }

  /** Called when a heartbeat round begun after the request's arrival has confirmed that this node still leads. */
  confirm(held: GatedRequest): void {
    held.prove();
    if (this.#unconfirmed.delete(held)) this.#advance(held);
  }

  refuse(held: GatedRequest): void {
    if (held.confirmed) return;
    held.isLost = true;
    this.#unconfirmed.delete(held);
    this.#advance(held);
  }

  /** Called when this leader's log is committed up to `index`. `seal` = the page changes that become visible. */
  committed(index: LogIndex, seal?: Pick<LiveSeal, 'database' | 'sequence'>): void {
    assert(index >= this.#committed, 'the commit index decreased');
    this.#committed = index;
    for (const held of this.#unconfirmed) if (held.arrivalIndex < index) this.confirm(held);
    if (seal === undefined) return;
    const bySequence = this.#waiting.get(seal.database);
    const waiting = bySequence?.get(seal.sequence);
    if (waiting === undefined) return;
    bySequence?.delete(seal.sequence);
    for (const held of waiting) this.#advance(held);
  }

  /** Releases or fails all held answers after lost leadership or a refused proposal. Call after `SealTracker.end`. */
  endEpoch(): void {
    const waiting = [...this.#waiting.values()].flatMap((table) => table.values().flat());
    this.#waiting.clear();
    const unconfirmed = [...this.#unconfirmed];
    this.#unconfirmed.clear();
    this.#committed = 0;
    for (const held of waiting) this.#advance(held);
    for (const held of unconfirmed) {
      held.isLost = true;
      this.#advance(held);
    }
  }

  /** Drops the answers of a request whose caller no longer needs them. */
  forget(held: GatedRequest): void {
    this.#unconfirmed.delete(held);
    for (const answer of held.answers.splice(0)) this.#charge(answer, -1);
  }

  /** Sends the answers of a request in order, up to the first that must wait (N4). */
  #advance(held: GatedRequest): void {
    while (!held.isLost) {
      const answer = held.answers[0];
      if (answer === undefined) return;
      const commitState = this.#seals.stateOf(answer.observed);
      if (commitState.state === 'pending') {
        this.#wait(held, answer);
        return;
      }
      if (commitState.state !== 'published') break;
      // A commit proves that this node still led after the request arrived, if the entry is the request's own write or
      // was appended by this leader after that arrival.
      if (hasWritten(answer) || this.#committed > held.arrivalIndex) held.prove();
      if (!held.confirmed) {
        this.#unconfirmed.add(held);
        if (!held.asked) {
          held.asked = true;
          held.wantsConfirmation();
        }
        return;
      }
      held.answers.shift();
      this.#charge(answer, -1);
      held.release(answer, commitState.index);
    }
    held.isLost = true;
    this.#lose(held);
  }

  #wait(held: GatedRequest, answer: SqlAnswer): void {
    assert(answer.observed.kind === 'speculative');
    const { database, sequence } = answer.observed;
    let bySequence = this.#waiting.get(database);
    if (bySequence === undefined) {
      bySequence = new IdTable();
      this.#waiting.set(database, bySequence);
    }
    const waiting = bySequence.get(sequence);
    if (waiting === undefined) bySequence.set(sequence, [held]);
    else waiting.push(held);
  }

  /** Reports a loss of leadership to a request after its last answer, which the SQL thread sends in any case. */
  #lose(held: GatedRequest): void {
    if (held.answers.at(-1)?.end === undefined) return;
    const answers = held.answers.slice();
    this.forget(held);
    const written = answers.findLast(hasWritten);
    const commitState = written && this.#seals.stateOf(written.observed);
    assert(
      commitState?.state !== 'pending',
      'a response still waits for a commit after leadership was lost',
    );
    held.lost(answers, commitState);
  }

  /** Counts an answer as held (1) or no longer held (-1) (N8). */
  #charge({ rows }: SqlAnswer, sign: 1 | -1): void {
    let bytes = ANSWER_BYTES;
    for (const batch of rows) bytes += batch.length;
    this.bytes += sign * bytes;
    assert(this.bytes >= 0, 'the byte count of pending responses became negative');
    const full = this.#full ? this.bytes > this.#limitBytes / 2 : this.bytes > this.#limitBytes;
    if (full === this.#full) return;
    this.#full = full;
    this.#onFull(full);
  }
}
