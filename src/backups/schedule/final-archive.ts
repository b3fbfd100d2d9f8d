import type { Client } from '../../client/index.ts';
import {
  CLAIMS_DATABASE,
  type Logger,
  messageOf,
  parseBackupName,
} from '../../common/base/index.ts';
import type { NodeStatus } from '../../core/node/index.ts';
import { readRuns } from '../../core/offline/index.ts';
import { isWriteTo } from '../storage/log-entries.ts';
import { NONE_RECORDED } from './absent.ts';
import { LAST } from './claims.ts';
import { FinalUpload, UPLOAD_MS, type UploadContext } from './final-upload.ts';
import { type BackedUpNode, hasData } from './make-backup.ts';

/** Time limit for asking this node or another member. */
const ASK_MS = 1_000;

export interface FinalArchiveContext extends UploadContext {
  readonly node: UploadContext['node'] & Pick<BackedUpNode, 'status'>;
  readonly client: Client;
  readonly log: Logger;
}

/**
 * Completes the archive when a node stops gracefully, unless another member will (FINAL). Call this while the node still
 * serves clients, and the returned function once it no longer does. Neither rejects.
 *
 * It needs nothing from `BackupTask`, whose thread may be blocked in `process.exit`, or may not have found the newest
 * backup yet.
 */
export async function prepareFinalArchive(
  context: FinalArchiveContext,
): Promise<() => Promise<void>> {
  const { node, storage, log } = context;
  const recorded = await recordedBackup(context).catch(() => NONE_RECORDED);
  return async () => {
    try {
      const status = await node.status();
      if (!hasData(status) || status.databases.length === 0) return;
      if (!(await hasWritesAfter(context, await archivedIndex(context, status, recorded)))) return;
      if (await hasSuccessor(context, status)) return;
      log('info', `archiving the last writes to ${storage.url} before this node stops`, {
        limitMs: UPLOAD_MS,
      });
      await new FinalUpload(context, recorded, status.applied).run();
    } catch (error) {
      log(
        'warn',
        `this node is stopping, but its last writes are not in the backups in ${storage.url}: ${messageOf(error)}. Keep its data directory. To archive the writes, start the cluster again with the same options, and wait until quorate status shows "backup lag: none"`,
      );
    }
  };
}

/** Returns the name of the newest backup that this node knows of, or `NONE_RECORDED`. */
async function recordedBackup({ node, client }: FinalArchiveContext): Promise<string> {
  const status = await node.status();
  const reported = status.backup?.last ?? NONE_RECORDED;
  if (reported !== NONE_RECORDED || !hasData(status) || !status.databases.includes(CLAIMS_DATABASE))
    return reported;
  const options = { consistency: 'local', readFrom: status.address, timeoutMs: ASK_MS } as const;
  const row = await client.database(CLAIMS_DATABASE).first(LAST, [], options);
  return String(row?.name ?? NONE_RECORDED);
}

/** Returns how far the archive is known to reach, without asking a destination that may be down. */
async function archivedIndex(
  { node }: FinalArchiveContext,
  { backup }: NodeStatus,
  recorded: string,
): Promise<number> {
  const confirmed = backup?.archivedIndex ?? 0;
  // What this node once stored may be damaged or gone.
  if (backup?.problem) return confirmed;
  const { archived } = await node.logEvidence(0);
  return Math.max(confirmed, archived?.last ?? 0, parseBackupName(recorded)?.index ?? 0);
}

/** Elections and the claims of backups add entries too, but a restore lacks nothing without those. */
async function hasWritesAfter({ node }: FinalArchiveContext, index: number): Promise<boolean> {
  for (let after = index; ;) {
    const piece = await node.readLog(after);
    if (piece === undefined) return true;
    for (const { entries } of readRuns(piece.bytes))
      if (entries.some((entry) => isWriteTo(entry, () => true))) return true;
    if (piece.isAll) return false;
    after = piece.last;
  }
}

/**
 * Whether a running member has this node's writes, and archives the log. A member asks only after it has stopped
 * answering, so if all stop at once, the last one finds nobody.
 */
async function hasSuccessor(
  { client }: FinalArchiveContext,
  { id, members, applied }: NodeStatus,
): Promise<boolean> {
  const others = members.filter((member) => member.id !== id && member.role !== 'spare');
  const asking = others.map(async ({ address }) => {
    const other = await client.cluster.status(address, { timeoutMs: ASK_MS });
    if (!hasData(other) || other.backup?.keepsLog !== true || other.commit < applied)
      throw new Error(`${address} cannot continue the archive`);
  });
  return await Promise.any(asking).then(
    () => true,
    () => false,
  );
}
