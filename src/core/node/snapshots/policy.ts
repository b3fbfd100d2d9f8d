import { PAGE_SIZE_BYTES } from '../../../common/base/index.ts';
import type { DirectoryUsage } from '../../log/index.ts';
import type { DataLimit } from '../../machine/index.ts';
import type { SnapshotThresholds } from '../options.ts';

// When checkpoints and snapshots pay, and how much disk space they may take (N9). All functions are pure.
//
// While a snapshot is written, the data is on disk three times: in the page file, the old snapshot and the new one.
// Everything else shares the working space, a quarter each: the log since the snapshot, the log before it, outdated
// pages, and what arrives during the next snapshot.

/** The open segment, two prepared ones, and the one that a snapshot covers only in part. */
const FIXED_SEGMENTS = 4;
/** However short an entry is, it takes memory and time to reapply. So it counts as at least this many bytes of log. */
const ENTRY_BYTES_MIN = 256;
/** A checkpoint pays once a restart would reapply this many changes for each page that the checkpoint has to write. */
const CHANGES_PER_PAGE = 12;
/** Whatever a checkpoint costs, it is due when the changed pages add up to this multiple of `checkpointBytes`. */
const RECOVERY_FACTOR_MAX = 48;

/** What has been applied since a checkpoint or snapshot. */
export interface Backlog {
  readonly entries: number;
  readonly logBytes: number;
  /** Size of the changed pages, counted once for each entry. The time of a recovery depends on it in any log format. */
  readonly changedBytes: number;
  /** Size of the distinct changed pages. */
  readonly dirtyBytes: number;
}

export interface StorageFacts {
  readonly thresholds: SnapshotThresholds;
  /** Without the missed log, which is removed before anything else needs its space. */
  readonly files: DirectoryUsage;
  /** Size of the log before the usual tail, which is kept for members that have missed it (N11). */
  readonly missedLogBytes: number;
  /** Size of the node's files plus the free space of its disk; Infinity = not measured. */
  readonly capacityBytes: number;
  readonly dataBytes: number;
  /** Size of the data at the last snapshot, and the largest size since. */
  readonly snapshotDataBytes: number;
  readonly peakDataBytes: number;
  /** Size of dirty pages from which a checkpoint must free their memory; Infinity = memory is not short. */
  readonly dirtyBytesMax: number;
  readonly sinceCheckpoint: Backlog;
  readonly sinceSnapshot: Backlog;
}

/** Large data needs working space in proportion, or a constant amount of log would cause all of it to be rewritten. */
function workingBytes({ thresholds, capacityBytes }: StorageFacts, dataBytes: number): number {
  const configured = 4 * Math.max(thresholds.logBytes, thresholds.trailingBytes);
  return Math.min(capacityBytes / 5, Math.max(configured, dataBytes / 4));
}

/** The size within which the directory is kept. */
function budgetBytes(facts: StorageFacts): number {
  const { dataBytes, files, capacityBytes } = facts;
  const besides = workingBytes(facts, dataBytes) + FIXED_SEGMENTS * files.segmentBytes;
  return Math.min(capacityBytes, 3 * dataBytes + besides);
}

/**
 * The most data for which the disk has the whole budget (N10). `savedBytes` is what compression has saved in the last
 * snapshot; further data is assumed not to compress. Two of the three copies are compressed on a node that `isAlone`.
 * Any other may receive a snapshot, and then has the old and the new pages in its page file. It needs the working
 * space at the same time, because the leader's log arrives before a checkpoint has freed the old pages.
 */
export function dataLimit(facts: StorageFacts, savedBytes: number, isAlone = false): DataLimit {
  const { capacityBytes, files, dataBytes, snapshotDataBytes } = facts;
  const working = workingBytes(facts, capacityBytes / 3.25);
  // The data that was deleted since may be the part that compressed well.
  const saved = Math.max(0, savedBytes - Math.max(0, snapshotDataBytes - dataBytes));
  const fixed = working + FIXED_SEGMENTS * files.segmentBytes;
  const forCopies = capacityBytes - fixed + (isAlone ? 2 : 1) * saved;
  // On a tiny disk, a snapshot borrows the space of the prepared segments.
  const limit = Math.max(forCopies / 3, capacityBytes / 16);
  return {
    dataPages: Math.floor(limit / PAGE_SIZE_BYTES),
    workingPages: Math.floor(working / PAGE_SIZE_BYTES),
  };
}

/** Assumes that nothing in the log since the last snapshot can be compressed. */
function nextSnapshotBytes({ dataBytes, files, sinceSnapshot }: StorageFacts): number {
  return Math.min(dataBytes, files.snapshotBytes + sinceSnapshot.logBytes);
}

/** A quarter of the working space. It has a minimum, so that a node on a disk that is too small still makes progress. */
export function shareBytes(facts: StorageFacts): number {
  const { dataBytes, files } = facts;
  const needed = dataBytes + 2 * nextSnapshotBytes(facts) + FIXED_SEGMENTS * files.segmentBytes;
  return Math.max(budgetBytes(facts) - needed, files.segmentBytes, dataBytes / 8) / 4;
}

/** What would be left of the budget if a checkpoint and a snapshot were written now. May be negative. */
export function spareBytes(facts: StorageFacts): number {
  const { files, sinceCheckpoint } = facts;
  const pageBytes = Math.max(files.pageFileBytes, files.pageBytes + sinceCheckpoint.dirtyBytes);
  return budgetBytes(facts) - files.logBytes - pageBytes - nextSnapshotBytes(facts);
}

/** What would be left of the disk itself, once the whole log is applied and another segment is prepared. */
export function diskSpareBytes(facts: StorageFacts): number {
  const { capacityBytes, files } = facts;
  // Pages that spill to a temporary file, and writes that are under way, are not counted anywhere else.
  const reserved = files.unappliedBytes + files.segmentBytes + shareBytes(facts) / 2;
  return capacityBytes - budgetBytes(facts) + spareBytes(facts) - reserved;
}

/** By how much the page file is larger than the data. */
export function outdatedBytes({ files, dataBytes }: StorageFacts): number {
  return files.pageFileBytes - dataBytes;
}

/** Whether a restart would take noticeably longer than it does right after a checkpoint. */
export function isRecoveryLong({ thresholds, files, sinceCheckpoint }: StorageFacts): boolean {
  return sinceCheckpoint.changedBytes >= Math.max(thresholds.checkpointBytes, files.tableBytes);
}

export function isCheckpointDue(facts: StorageFacts, isTakingSnapshot: boolean): boolean {
  const { logBytes, changedBytes, dirtyBytes } = facts.sinceCheckpoint;
  const { checkpointBytes } = facts.thresholds;
  // Each checkpoint writes the whole page table.
  const { tableBytes } = facts.files;
  if (dirtyBytes >= Math.max(facts.dirtyBytesMax, tableBytes)) return true;
  // If only one of them fits, the snapshot goes first, because it frees space.
  if (isTakingSnapshot && spareBytes(facts) < 0) return false;
  if (logBytes >= Math.max(checkpointBytes, tableBytes)) return true;
  // The page file holds both versions of each dirty page for a while.
  if (dirtyBytes >= shareBytes(facts)) return true;
  const paysAt = Math.min(CHANGES_PER_PAGE * dirtyBytes, RECOVERY_FACTOR_MAX * checkpointBytes);
  return isRecoveryLong(facts) && changedBytes >= paysAt + CHANGES_PER_PAGE * tableBytes;
}

/**
 * While a follower receives the snapshot, only the disk limits the log, and not the budget. Otherwise the follower
 * would find the next entries gone each time, and never catch up.
 */
export function isSnapshotDue(facts: StorageFacts, isSending = false): boolean {
  const { thresholds, snapshotDataBytes } = facts;
  const { entries, logBytes, changedBytes } = facts.sinceSnapshot;
  if (entries >= thresholds.entries) return true;
  const share = shareBytes(facts);
  const onDisk = diskSpareBytes(facts);
  const spare = isSending ? onDisk : Math.min(spareBytes(facts), onDisk);
  // After a catch-up or a large transaction, the snapshot fits only once the page file has been shortened.
  if (spare < 0 && outdatedBytes(facts) > Math.max(2 * share, logBytes)) return false;
  const weight = Math.max(logBytes, entries * ENTRY_BYTES_MIN);
  if (weight >= Math.max(thresholds.logBytes, snapshotDataBytes)) return true;
  // Data that compresses well has short deltas, so the log does not show how much of it has been added.
  if (changedBytes >= share / 2 && mayRaiseLimit(facts)) return true;
  return logBytes >= share / 2 && spare < share;
}

/** Whether the data nears its limit, and only a snapshot can show how well its new part compresses. */
function mayRaiseLimit(facts: StorageFacts): boolean {
  const { dataBytes, snapshotDataBytes, files } = facts;
  if (dataBytes < 1.25 * snapshotDataBytes || !Number.isFinite(facts.capacityBytes)) return false;
  const { dataPages } = dataLimit(facts, snapshotDataBytes - files.snapshotBytes);
  return dataBytes > 0.7 * dataPages * PAGE_SIZE_BYTES;
}

/** Whether so much data is gone that it pays to write the rest again, only to give disk space back. */
export function hasShrunk(facts: StorageFacts): boolean {
  const { dataBytes, peakDataBytes, files } = facts;
  const worthwhile = Math.min(shareBytes(facts), Math.max(files.segmentBytes, dataBytes / 8));
  return peakDataBytes - dataBytes >= Math.max(worthwhile, 256 * PAGE_SIZE_BYTES);
}

/** Size of the log that stays before a new snapshot, for followers that lag. */
export function trailingBytes(facts: StorageFacts): number {
  const share = shareBytes(facts);
  const beyondBudget = facts.capacityBytes - budgetBytes(facts);
  return Math.min(facts.thresholds.trailingBytes, share, share / 2 + beyondBudget);
}

/** Only a node that has measured its disk knows whether it has space for a longer log. */
export function keepsMissedLog({
  thresholds,
  capacityBytes,
}: Pick<StorageFacts, 'thresholds' | 'capacityBytes'>): boolean {
  return thresholds.missedEntries > 0 && Number.isFinite(capacityBytes);
}

/**
 * Most log that stays before a snapshot for members that have missed it: half of what the disk has beyond the budget.
 * The other half is for large transactions and other programs, which may take it before the next measurement.
 */
export function missedLogBytesMax(facts: StorageFacts): number {
  if (!keepsMissedLog(facts)) return 0;
  return Math.min(facts.capacityBytes - budgetBytes(facts), diskSpareBytes(facts)) / 2;
}

/** Whether the current snapshot is small enough to stay beside its successor. */
export function keepsPreviousSnapshot(facts: StorageFacts): boolean {
  return !hasShrunk(facts) && facts.files.snapshotBytes <= shareBytes(facts) / 4;
}

/**
 * Size of the log that may be appended while a snapshot is written, which began with the facts `before`. It is half of
 * the spare space, since the same changes also reach the page file.
 */
export function appendableBytes(before: StorageFacts, now: StorageFacts): number {
  const gained = Math.max(0, budgetBytes(now) - budgetBytes(before));
  return (Math.max(spareBytes(before), shareBytes(before)) + gained) / 2;
}

/** Whether a leader's snapshot of this size fits twice beside the files that it replaces: as a file, and as pages. */
export function fitsTwice(facts: StorageFacts, contentBytes: number): boolean {
  const { logBytes, pageFileBytes } = facts.files;
  const dataBytes = Math.max(facts.dataBytes, contentBytes);
  return logBytes + pageFileBytes + 2 * contentBytes <= budgetBytes({ ...facts, dataBytes });
}
