import type { StatusReport } from '../client/index.ts';
import { type LogLevel, sizeText } from '../common/base/index.ts';
import type { ProfileReport } from '../common/metrics/index.ts';

const DAY_MS = 86_400_000;
/** Warn this long before a certificate expires. For a short-lived one, warn only in the last third of its life. */
const EXPIRY_WARNING_MS = 30 * DAY_MS;
/**
 * A disk is short of space if less than `FREE_FRACTION` of it is free, and the free space is also below 1 GiB or below the
 * size of the log and snapshots.
 */
const FREE_FRACTION = 0.1;
const FREE_BYTES = 2 ** 30;
/** It is also short once less than this part of its limit on data is available. */
const AVAILABLE_FRACTION = 0.2;

/** A problem that stops a node now or soon. `text` is a sentence without its subject, such as "is low on disk space". */
export interface ResourceWarning {
  readonly level: LogLevel;
  readonly text: string;
  /** A figure that changes all the time. It is kept apart, so that the warning is not logged again for each value. */
  readonly amount?: string | undefined;
}

export function resourceWarnings({
  logBytes,
  profile,
  space,
}: Pick<StatusReport, 'logBytes' | 'profile' | 'space'>): readonly ResourceWarning[] {
  if (profile === undefined) return [];
  const certificate = [...certificateWarnings(profile), ...reloadWarnings(profile)];
  const { freeBytes = Number.POSITIVE_INFINITY, diskBytes = 0 } = profile;
  const isShort = freeBytes < Math.min(diskBytes * FREE_FRACTION, Math.max(FREE_BYTES, logBytes));
  const isNearLimit =
    space !== undefined && space.availableBytes < space.limitBytes * AVAILABLE_FRACTION;
  if (!isShort && !isNearLimit) return certificate;
  const text =
    'is low on disk space: delete some data and run VACUUM, free some space outside its data directory, or enlarge its volume';
  const amount = space && `space for ${sizeText(space.availableBytes)} of further data`;
  return [{ level: 'warn', text, amount }, ...certificate];
}

function reloadWarnings({ credentialsProblem }: ProfileReport): readonly ResourceWarning[] {
  if (credentialsProblem === undefined) return [];
  const text = `cannot reload a certificate or token file (${credentialsProblem}), and still uses the old one. Correct the file before the node restarts`;
  return [{ level: 'warn', text }];
}

function certificateWarnings({
  at,
  certificateBeginsAt = Number.NEGATIVE_INFINITY,
  certificateEndsAt = Number.POSITIVE_INFINITY,
}: ProfileReport): readonly ResourceWarning[] {
  const minute = (time: number): string => `${new Date(time).toISOString().slice(0, 16)}Z`;
  const end = 'so new TLS connections fail';
  if (at < certificateBeginsAt) {
    const text = `has a certificate that is not valid before ${minute(certificateBeginsAt)}, but its clock says ${minute(at)}, ${end}: correct the clock, or install a certificate that is valid now`;
    return [{ level: 'error', text }];
  }
  if (at >= certificateEndsAt) {
    const remedy = 'install a new certificate on all nodes. No data is lost';
    const text = `has a certificate that expired at ${minute(certificateEndsAt)}, ${end}: ${remedy}`;
    return [{ level: 'error', text }];
  }
  const aheadMs = Math.min(EXPIRY_WARNING_MS, (certificateEndsAt - certificateBeginsAt) / 3);
  if (at < certificateEndsAt - aheadMs) return [];
  const text = `has a certificate that expires at ${minute(certificateEndsAt)}: rotate it before then`;
  return [{ level: 'warn', text }];
}
