import { FLAG_TERMS, TaskQueue, type Terms } from '../../../common/base/index.ts';
import {
  ABILITIES,
  ALLOWS_FORMAT_2,
  ALLOWS_STATISTICS,
  commitTimeOf,
  FROM_DQLITE,
  IS_REPLICA,
  isDelta,
  OFFERED_CONNECTIONS,
  READS_FORMAT_2,
  SERVES_REPLICAS,
  stampCommitTime,
} from '../../../common/wire/index.ts';
import { type FormatRecord, storeFormatRecord } from '../../log/index.ts';
import type { NodeContext } from '../context.ts';
import type { OtherMembers } from '../peers/other-members.ts';

/** The id that go-dqlite gives to the first node of every cluster. */
const DQLITE_BOOTSTRAP_ID = 0x2dc171858c3155ben;
/** A leader warns if its clock is this far behind the newest commit time. */
const CLOCK_BEHIND_MS = 60_000;
/** The commit time of an entry has 48 bits. */
const COMMIT_MS_MAX = 2 ** 48 - 1;

const clockBehind = (terms: Terms = FLAG_TERMS): string =>
  "this host's clock is behind the commit time of an earlier write. Until it catches up, new writes get that same time, " +
  'so a point-in-time recovery cannot tell them apart. Check the clocks of all hosts. If a clock was far ahead, ' +
  `run all nodes once with ${terms.setting('--raft-log-format', '1')}, which makes them forget that time`;

interface FormatNode extends NodeContext {
  readonly otherMembers: OtherMembers;
  readonly cluster: { readonly name: string };
}

/** Lets a leader write log format 2 only while all members allow it (M32), and gives such entries their commit time. */
export class LogFormat {
  readonly #node: FormatNode;
  #isFromDqlite: boolean;
  /** The newest time of a committed entry that this node knows of. Only this class changes it. */
  commitMs: number;
  /** The time that this node has last given to an entry, which may be committed much later or never. */
  #proposedMs = 0;
  /** Whether all members allow format 2. Reliable only on a leader. Only this class changes it. */
  writesFormat2 = false;
  /** The wall clock and the monotonic clock when this node last gave an entry its time. */
  #lastWallMs = 0;
  #lastStampedAt = 0;
  #stored: FormatRecord;
  readonly writes = new TaskQueue();

  constructor(node: FormatNode, stored: FormatRecord) {
    this.#node = node;
    this.#stored = stored;
    this.#isFromDqlite = stored.isFromDqlite;
    this.commitMs = stored.commitMs;
  }

  /** The capability bits that this node reports. */
  get abilities(): bigint {
    const { raftLogFormat = this.#isFromDqlite ? 1 : 2 } = this.#node.options;
    const origin = this.#isFromDqlite ? FROM_DQLITE : 0n;
    const kind = this.#node.options.replicaOf === undefined ? SERVES_REPLICAS : IS_REPLICA;
    const format = raftLogFormat === 2 ? ALLOWS_FORMAT_2 : 0n;
    const { autoAnalyze } = this.#node.options;
    const statistics = autoAnalyze || kind === IS_REPLICA ? ALLOWS_STATISTICS : 0n;
    return ABILITIES | OFFERED_CONNECTIONS | kind | origin | format | statistics;
  }

  /** On a leader that writes commit times: how far the newest one is ahead of its clock; undefined = it is not. */
  get aheadMs(): number | undefined {
    const { raft, options } = this.#node;
    const aheadMs = Math.floor(this.commitMs - options.clock.wallMs());
    return raft.role === 'leader' && this.writesFormat2 && aheadMs > 0 ? aheadMs : undefined;
  }

  /** Call this when the members have changed, or what is known about them. */
  membersChanged(): void {
    const { otherMembers, stopping } = this.#node;
    if (!this.#isFromDqlite && !stopping && this.#showsDqliteOrigin()) {
      this.#isFromDqlite = true;
      this.store().catch((error: unknown) => this.#node.fatal(error));
    }
    const isAllowedHere = (this.abilities & ALLOWS_FORMAT_2) !== 0n;
    this.writesFormat2 = isAllowedHere && otherMembers.allCan(ALLOWS_FORMAT_2);
  }

  #showsDqliteOrigin(): boolean {
    const { members, otherMembers, cluster } = this.#node;
    const ids = members.map(({ id }) => id);
    if (ids.some((id) => id === DQLITE_BOOTSTRAP_ID || otherMembers.can(id, FROM_DQLITE)))
      return true;
    // A cluster gets its name as soon as all members run Quorate, so a C node in a named cluster has joined later.
    const isNamed = cluster.name !== '' || ids.some((id) => otherMembers.last(id)?.who?.cluster);
    return !isNamed && ids.some((id) => otherMembers.isC(id) && !otherMembers.last(id)?.wasQuorate);
  }

  /** Completes a command that this leader is about to propose. Returns false if it must not be proposed. */
  prepare(command: Uint8Array): boolean {
    if (!this.writesFormat2) {
      if (!isDelta(command)) return true;
      if (!this.#mayFinishDelta()) return false;
    }
    const { clock } = this.#node.options;
    const nowMs = Math.floor(clock.wallMs());
    const now = clock.now();
    // The clock was set back. A restore to any time that it has shown since the last write must not include this one.
    const shownMs =
      nowMs < this.#lastWallMs ? this.#lastWallMs + Math.ceil(now - this.#lastStampedAt) : nowMs;
    this.#lastWallMs = nowMs;
    this.#lastStampedAt = now;
    this.#proposedMs = Math.min(Math.max(shownMs, this.#proposedMs, this.commitMs), COMMIT_MS_MAX);
    if (nowMs < this.#proposedMs - CLOCK_BEHIND_MS)
      this.#node.notice.log(clockBehind(this.#node.options.terms));
    stampCommitTime(command, this.#proposedMs);
    return true;
  }

  /**
   * Whether a delta that was made just before format 2 ended may still be proposed. Every join ends the format for a
   * moment, and a refusal would abort all open transactions. But the commit must not need a member that cannot read it.
   */
  #mayFinishDelta(): boolean {
    const { members, otherMembers, options } = this.#node;
    return members.every(({ id, role }) => {
      const isJoining = role === 'spare' && !otherMembers.isKnown(id);
      return id === options.id || isJoining || otherMembers.countsAsAble(id, READS_FORMAT_2);
    });
  }

  /** Call this for each committed command before it is applied. */
  sawCommand(command: Uint8Array): void {
    this.sawTime(commitTimeOf(command) ?? 0);
  }

  sawTime(commitMs: number): void {
    if (commitMs > this.commitMs) this.commitMs = Math.min(commitMs, COMMIT_MS_MAX);
  }

  /** Call this when the log has gone back to format 1, and so has no commit time any more. */
  forgetTime(): Promise<void> {
    this.commitMs = 0;
    this.#proposedMs = 0;
    return this.store();
  }

  /** Call this before a snapshot or checkpoint makes entries unnecessary for a start. Throws DISK_FAILED. */
  store(): Promise<void> {
    return this.writes.run(() => this.#store());
  }

  async #store(): Promise<void> {
    const record = { isFromDqlite: this.#isFromDqlite, commitMs: this.commitMs };
    const { isFromDqlite, commitMs } = this.#stored;
    if (record.isFromDqlite === isFromDqlite && record.commitMs === commitMs) return;
    // A full disk must not stop the snapshot that frees space. The next one tries again.
    if (await storeFormatRecord(this.#node.options.disk, record)) this.#stored = record;
  }
}
