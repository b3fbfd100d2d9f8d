import { type Entry, logIndex, type TaskQueue, waitAtMost } from '../../common/base/index.ts';
import { commitTimeOf } from '../../common/wire/index.ts';
import {
  ARCHIVE_RECORDS,
  encodeRun,
  entryChecksum,
  LAST_RECOVERY_FILE,
  LATE_RUN_MS,
  RUN_ENTRIES_MAX,
  type Upload,
} from '../log/index.ts';
import type { NodeContext } from './context.ts';
import type { LogEvidence, LogPiece } from './contract.ts';
import type { LocalData } from './local-data.ts';
import type { Snapshots } from './snapshots/snapshots.ts';

/** Size limit of a `LogPiece`, in bytes of entry data. A single entry may be larger. */
const PIECE_BYTES = 4 * 1024 * 1024;
/** One entry is too little evidence: a barrier, or a write without a commit time, can be the same in two histories. */
const EVIDENCE_ENTRIES = 16;

/** Minimum time in ms between two records of the commit index. In log format 1, a restore is this precise. */
const APART_MS = 1_000;
/** Maximum number of (commit index, time) records kept: enough for an hour of continuous writes. */
const MARKS_MAX = 3_600;
/** An upload waits only this long for its record, because the archive matters most when the disk hangs. */
const RECORD_MS = 500;

/** States that the entries after those of the previous record, up to `last`, were committed between two times. */
interface CommitTime {
  readonly last: number;
  readonly since: number;
  readonly time: number;
}

/**
 * Records how far the log was committed at which time. This dates entries of log format 1, and reveals a leader's
 * wrong clock in format 2. Entries are often read much later. A node that was down or cut off knows only a long span
 * for the entries that it has missed.
 */
export class CommitTimes {
  #marks: CommitTime[] = [];
  /** The latest time at which no entry after those of the records had been committed; 0 = none is known. */
  #completeAt = 0;
  #notedAt = 0;

  /** Notes that this node has applied the entry `last` at `time`, and that its data is `ageMs` old. */
  note(last: number, time: number, ageMs: number): void {
    let since = this.#completeAt;
    // After a silence, the first heartbeats may have waited in a queue, and make the data seem younger than it is.
    const isAgeKnown = Number.isFinite(ageMs) && time - this.#notedAt <= LATE_RUN_MS;
    if (isAgeKnown) this.#completeAt = Math.max(0, Math.floor(time - ageMs));
    this.#notedAt = time;
    const newest = this.#marks.at(-1);
    if (last === newest?.last) return;
    // Keep the records `APART_MS` apart: until that time has passed, a new record replaces the newest one.
    const before = this.#marks.at(-2);
    if (before !== undefined && Math.abs(time - before.time) < APART_MS)
      since = this.#marks.pop()?.since ?? since;
    this.#marks.push({ last, since, time });
    if (this.#marks.length <= MARKS_MAX) return;
    const [oldest, ...kept] = this.#marks.slice(MARKS_MAX / 2);
    this.#marks = [{ ...oldest, since: this.#marks[0].since }, ...kept];
  }

  /** Returns the record of the entry that follows `after`. Entries up to `applied` that have none yet are dated `now`. */
  firstAfter(after: number, applied: number, now: number): CommitTime {
    const mark = this.#marks.find(({ last }) => last > after);
    return mark ?? { last: applied, since: this.#completeAt, time: now };
  }
}

type MarkingNode = NodeContext & {
  readonly localData: LocalData;
  readonly marks: CommitTimes;
  readonly archivedWrites: TaskQueue;
  readonly snapshots: Snapshots;
};

/**
 * Reads the committed log, to be archived beside a backup. Returns the next applied entries after index `after`;
 * undefined = a snapshot has replaced them. Without `after`, returns an empty piece at which an archive can begin: no
 * transaction is partly committed at that index, and any later backup of a database is at least as new.
 */
export async function readCommittedLog(
  node: MarkingNode,
  after: number | undefined,
): Promise<LogPiece | undefined> {
  const { calls, raft, localData, marks, options } = node;
  const now = options.clock.wallMs();
  if (after === undefined) {
    const { id, index, databases: cut } = await calls.cut(calls.nextId());
    calls.releaseCut(id);
    const databases = cut.map(({ name }) => name);
    return { last: index, time: now, isAll: false, bytes: new Uint8Array(0), databases };
  }
  node.snapshots.scrubber.archiving(after);
  const applied = localData.applied.index;
  if (applied <= after) return { last: after, time: now, isAll: true, bytes: new Uint8Array(0) };
  const { last: marked, since, time } = marks.firstAfter(after, applied, now);
  const first = logIndex(after + 1);
  const last = logIndex(Math.min(marked, applied, after + RUN_ENTRIES_MAX));
  const previousTerm = raft.log.termOf(logIndex(after)) ?? 0;
  const entries = await readEntries(node, first, last);
  if (entries.length === 0) return undefined;
  const end = after + entries.length;
  const isLate = time - since > LATE_RUN_MS;
  const bytes = encodeRun({
    first,
    previousTerm,
    time,
    since: isLate ? since : undefined,
    entries,
  });
  const isAll = end === applied;
  // A restore takes the time of the last file as how far the log reaches, which a part of a backlog must not overstate.
  const command = isLate && !isAll ? entries.findLast(({ type }) => type === 'command') : undefined;
  const reached = Math.min(time, (command && commitTimeOf(command.data)) ?? time);
  return { last: end, time: reached, isAll, bytes };
}

/** Describes the last applied entries up to the index `upTo`, as far as the log still has them. */
export async function readLogEvidence(node: MarkingNode, upTo: number): Promise<LogEvidence> {
  const applied = node.localData.applied.index;
  const { commitMs } = node.logFormat;
  const last = Math.min(upTo, applied);
  const checksums = new Map<number, string>();
  let next = Math.max(1, last + 1 - EVIDENCE_ENTRIES);
  while (next <= last) {
    const entries = await readEntries(node, next, last);
    // A snapshot has replaced this entry.
    if (entries.length === 0) next++;
    for (const entry of entries) checksums.set(next++, entryChecksum(entry));
  }
  const needsRecord = upTo <= applied && !checksums.has(upTo);
  const records = needsRecord
    ? await node.archivedWrites.run(async () => ({
        archived: await ARCHIVE_RECORDS.confirmed.load(node.options.disk),
        archiving: await ARCHIVE_RECORDS.begun.load(node.options.disk),
        recovery: upTo > 0 ? await LAST_RECOVERY_FILE.load(node.options.disk) : undefined,
      }))
    : undefined;
  return { applied, checksums, commitMs, ...records, recoveredAt: recoveryIndex(node) };
}

/** A recovery replaces the log by a snapshot that introduces a configuration of one member. */
function recoveryIndex({ log: { snapshot } }: NodeContext): number | undefined {
  if (snapshot?.configuration.members.length !== 1) return undefined;
  return snapshot.configurationIndex === snapshot.index ? snapshot.index : undefined;
}

/** Stores a record for `LogEvidence`. Never rejects: a failure, as on a full disk, only leaves less evidence. */
export async function recordArchived(node: MarkingNode, { file, stage }: Upload): Promise<void> {
  if (node.stopping) return;
  const { clock, disk } = node.options;
  const stored = node.archivedWrites
    .run(() => ARCHIVE_RECORDS[stage].store(disk, file))
    .catch(() => undefined);
  await waitAtMost(clock, RECORD_MS, stored);
}

async function readEntries(
  { raft, log }: NodeContext,
  first: number,
  last: number,
): Promise<readonly Entry[]> {
  return first >= raft.log.firstCachedIndex
    ? raft.entries(logIndex(first), logIndex(last), PIECE_BYTES)
    : await log.readEntries(first, Math.min(last, raft.durability.stored), PIECE_BYTES);
}
