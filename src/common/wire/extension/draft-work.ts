/* The requests of concurrent transactions (docs/spec/protocol-extension.md). Module `drafts` encodes their steps. */
import {
  type ByteReader,
  type ByteWriter,
  DecodeError,
  LIMITS,
  type LockReason,
} from '../../base/index.ts';
import { readBytes, readName, writeBytes, writeString } from './value.ts';

/** The protocol numbers these from 1. */
export const LOCK_REASONS: readonly LockReason[] = [
  'schema',
  'connection-state',
  'script',
  'size',
  'last-retry',
  'contention',
  'older-leader',
  'clock',
];

/** Returns the number of a reason in the protocol; 0 = none. */
export function lockReasonNumber(reason: LockReason | undefined): number {
  return reason === undefined ? 0 : LOCK_REASONS.indexOf(reason) + 1;
}

/** Returns undefined for 0, and for a reason that only a later release knows. */
export function lockReasonAt(number: number): LockReason | undefined {
  return number === 0 ? undefined : LOCK_REASONS.at(number - 1);
}

/** Long values make a draft's last step exceed its limit, which shows only when that step has run. */
const STEPS_BYTES_MAX = 4 * LIMITS.concurrentBytes;

interface Steps {
  /** The encoded statements. Those that have run before come first, with what they have shown. */
  readonly steps: Uint8Array;
  /** The beginning of the last statement's SQL, for lists of activity. */
  readonly label: string;
  /** Time since the transaction began. */
  readonly ageMs: number;
}

/** Runs steps on private pages, in a read-only session. The answer is one row with one blob. */
export interface DraftWork extends Steps {
  readonly action: 'draft';
  /** True if the steps begin a new draft. Otherwise they continue the session's draft. */
  readonly begins: boolean;
}

/** Runs the steps of a draft again with the write lock. The answer has one result for each step. */
export interface ReplayWork extends Steps {
  readonly action: 'replay';
  /** Log index of the version on which the draft began; 0 = it has read nothing. */
  readonly baseIndex: number;
  /** Number of the transaction's ticket; 0 = it has none. */
  readonly ticket: number;
  /** If set, the transaction stays open in the request's session. Otherwise it commits. */
  readonly lockReason: LockReason | undefined;
}

export function writeDraftWork(writer: ByteWriter, work: DraftWork | ReplayWork): void {
  writer.safe(work.ageMs);
  if (work.action === 'draft') writer.safe(work.begins ? 1 : 0);
  else writer.safe(lockReasonNumber(work.lockReason)).safe(work.baseIndex).safe(work.ticket);
  writeString(writer, work.label);
  writeBytes(writer, work.steps);
}

/** Throws DecodeError. The result shares no memory with the message. */
export function readDraftWork(
  action: 'draft' | 'replay',
  reader: ByteReader,
): DraftWork | ReplayWork {
  const ageMs = reader.safe();
  const purpose = reader.safe();
  if (purpose > (action === 'draft' ? 1 : LOCK_REASONS.length))
    throw new DecodeError(`the request has the unknown purpose ${purpose}`);
  const baseIndex = action === 'replay' ? reader.safe() : 0;
  const ticket = action === 'replay' ? reader.safe() : 0;
  const label = readName(reader);
  const bytes = readBytes(reader);
  if (bytes.length > STEPS_BYTES_MAX)
    throw new DecodeError(`the steps of a transaction exceed ${STEPS_BYTES_MAX} bytes`);
  const steps = new Uint8Array(bytes);
  if (action === 'draft') return { action, steps, label, ageMs, begins: purpose === 1 };
  return { action, steps, label, ageMs, baseIndex, ticket, lockReason: lockReasonAt(purpose) };
}
