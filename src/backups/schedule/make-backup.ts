import { type Client, databaseHandleOf, type FileLocation } from '../../client/index.ts';
import {
  CLAIMS_DATABASE,
  type Disk,
  type Logger,
  QuorateError,
  utf8,
} from '../../common/base/index.ts';
import type { NodeReport } from '../../common/metrics/index.ts';
import { inParallel, sleep, unlessAborted } from '../../common/platform/index.ts';
import type {
  LogEvidence,
  LogPiece,
  NodeStatus,
  ProgramReport,
  Upload,
} from '../../core/node/index.ts';
import { backupFilesIn, keyIdsOf } from '../storage/encrypted-files.ts';
import {
  type Branch,
  fileNames,
  MANIFEST,
  type Manifest,
  manifestText,
} from '../storage/manifest.ts';
import type { BackupPlatform } from './backup-platform.ts';
import type { ClaimResult } from './claims.ts';
import type { LogSupervisor } from './log-supervisor.ts';
import type { TimetableContext } from './timetable.ts';

/** Number of databases copied in parallel. Copying a small one mostly waits for the disk. */
const PARALLEL = 8;
/** Time limit for a member that lags behind to learn which databases there are. */
const BEHIND_MS = 10_000;
const BEHIND_POLL_MS = 100;
const PROBLEM_CHARACTERS = 200;

/** The node whose databases and log are backed up. */
export interface BackedUpNode {
  readonly id: bigint;
  readonly address: string;
  status(): Promise<NodeStatus>;
  /** Returns the node's measurements. May never resolve when the node is stuck. */
  report(): Promise<NodeReport>;
  /** See `readCommittedLog` in `src/core/node`. May never resolve when the node is stuck or closed. */
  readLog(after: number | undefined): Promise<LogPiece | undefined>;
  /** See `readLogEvidence` in `src/core/node`. Like `readLog`, it may never resolve. */
  logEvidence(upTo: number): Promise<LogEvidence>;
  /** See `recordArchived` in `src/core/node`. */
  recordArchived(upload: Upload): Promise<void>;
  /** Merges `report` into the node's status. Fields that the report omits keep their values. */
  updateReport(report: ProgramReport): void;
}

/** Everything that scheduled backups need, such as the node with the databases and the destination. */
export interface BackupContext extends TimetableContext {
  /** A database client that is used only for backups. `BackupTask` owns and closes it. */
  readonly client: Client;
  readonly platform: BackupPlatform;
  readonly node: BackedUpNode;
  readonly log: Logger;
}

/** A backup that this node has reserved in the cluster and is now to make. */
export interface BackupJob extends ClaimResult {
  /** See `Manifest.isExtra`. */
  readonly isExtra: boolean;
  /** How the backup's line began. The first backup adds its own anchor. */
  readonly branch: Branch | undefined;
  /** Copies later Raft entries into the backup, for point-in-time restores; undefined = that is switched off. */
  readonly supervisor: LogSupervisor | undefined;
  /** Called just before the finished backup becomes visible. Throws if another member has taken the backup over. */
  confirm(): Promise<void>;
}

/**
 * Copies all databases from this node, checks each copy, and publishes them together as one backup. Resolves to its
 * manifest. The backup has all databases that existed at `job.index`, each as a consistent snapshot. A database that
 * is deleted before it is copied is left out, and the manifest names it. A copy that fails its check is
 * kept and marked, since one damaged database must not leave all others without a backup. A failed backup leaves
 * nothing behind.
 */
export async function makeBackup(
  parts: BackupContext,
  job: BackupJob,
  signal: AbortSignal,
): Promise<Manifest> {
  const { storage, node, platform } = parts;
  const { cluster, period, supervisor } = job;
  const { encryptionKey } = storage;
  const key = stagingKey(cluster, node);
  const staged = await storage.stage(key);
  try {
    // Start copying the Raft log before listing the databases. A database that is created too late for the list can
    // then be restored entirely from the copied entries.
    const start = await supervisor?.begin(staged, signal);
    // A database that has been deleted since may have entries in that log too, so the manifest must name it (BASE).
    const status = await statusAt(parts, job.index, signal);
    const listed = savedDatabases(status);
    const { checksums } = await unlessAborted(node.logEvidence(job.index), signal);
    const checksum = checksums.get(job.index);
    const anchor = checksum === undefined ? undefined : { index: job.index, checksum };
    const names = new Set([...listed, ...savedDatabases({ databases: start?.databases ?? [] })]);
    const named = [...fileNames([...names])];
    const { databases } = await node.report();
    const allBytes = databases.reduce((sum, { bytes }) => sum + bytes, 0);
    await platform.requireFreeSpace(staged, allBytes);
    const disk = await platform.open(staged);
    const fileOf = backupFilesIn(disk, encryptionKey);
    const copied = await inParallel(named, PARALLEL, ([name, file]) =>
      copyUnlessDeleted(parts, name, fileOf(file), signal),
    );
    const files = named.filter((_, i) => copied[i] !== undefined);
    const indexes = copied.filter((each) => each !== undefined);
    const deleted = named.filter((_, i) => copied[i] === undefined).map(([name]) => name);
    if (files.length === 0) {
      throw new QuorateError(
        'DATABASE_NOT_FOUND',
        'all databases were deleted while the backup was being made',
      );
    }
    const { applied, commitMs } = await unlessAborted(node.logEvidence(0), signal);
    const index = indexes.reduce((one, other) => Math.max(one, other), applied);
    // A backup's name has whole seconds. Round up, so that no data in the backup is newer than the time in its name.
    const time = Math.ceil(platform.clock.wallMs() / 1_000) * 1_000;
    const copies = files.map(([, file]) => file);
    const checked = await platform.check(staged, copies, signal);
    const manifest: Manifest = {
      time,
      index,
      cluster,
      period,
      node: node.address,
      databases: files.map(([name, file], i) => {
        const { bytes, sha256, problem } = checked[i];
        return {
          name,
          file,
          bytes,
          sha256,
          index: indexes[i],
          problem: problem && shownProblem(problem, encryptionKey),
        };
      }),
      logAfter: start?.last,
      commitMs: commitMs || undefined,
      anchor,
      branch: job.branch && { anchor, ...job.branch },
      deleted: deleted.length === 0 ? undefined : deleted,
      keyId: keyIdsOf(encryptionKey).at(0),
      isExtra: job.isExtra || undefined,
      isDataEncrypted: Boolean(status.profile?.encryptionKeyId),
    };
    await writeManifest(disk, manifest);
    const confirm = async (): Promise<void> => {
      await job.confirm();
      signal.throwIfAborted();
      await supervisor?.settle(index);
    };
    await storage.publish(staged, manifest, confirm, signal);
    await supervisor?.published(manifest);
    return manifest;
  } catch (error) {
    await supervisor?.drop();
    await storage.removeStaged(key).catch(() => undefined);
    throw error;
  }
}

/** Returns the key under which a member stages its backups. */
export function stagingKey(cluster: string, { id }: BackedUpNode): string {
  return `${cluster}-${id}`;
}

async function writeManifest(disk: Disk, manifest: Manifest): Promise<void> {
  const file = await disk.open(MANIFEST, 'create');
  await file.writeDurable(0, [utf8(manifestText(manifest))]).finally(() => file.close());
}

/**
 * Waits until this node has applied the entry `index`, and returns its status. A lagging member does not know the
 * newest databases, so its backup would lack them.
 */
async function statusAt(
  { node, platform: { clock } }: BackupContext,
  index: number,
  signal: AbortSignal,
): Promise<NodeStatus> {
  const start = clock.now();
  for (;;) {
    const status = await node.status();
    if (status.applied >= index) return status;
    if (clock.now() - start > BEHIND_MS) {
      const why = `this node is ${index - status.applied} log entries behind the leader, so it cannot make the backup`;
      throw new QuorateError('TIMEOUT', `${why}; another member may make it instead`);
    }
    await sleep(clock, BEHIND_POLL_MS, signal);
  }
}

export function hasData({
  memberRole,
  quarantined,
}: Pick<NodeStatus, 'memberRole' | 'quarantined'>): boolean {
  return (memberRole === 'voter' || memberRole === 'stand-by') && !quarantined;
}

export function savedDatabases({ databases }: Pick<NodeStatus, 'databases'>): readonly string[] {
  return databases.filter((name) => name !== CLAIMS_DATABASE);
}

/** Resolves to the last log entry that the copy contains; undefined = the database has been deleted meanwhile. */
async function copyUnlessDeleted(
  { client, node }: BackupContext,
  name: string,
  file: FileLocation,
  signal: AbortSignal,
): Promise<number | undefined> {
  const database = client.database(name);
  try {
    // Copy from this node only, since another node may be ahead of the log index that the manifest will record. No read
    // index is requested: this node has already applied the entry that began the backup, and C dqlite offers none.
    return await databaseHandleOf(database).copyFrom(node.address, file, signal);
  } catch (error) {
    if (error instanceof QuorateError && error.code === 'DATABASE_NOT_FOUND') return undefined;
    throw error;
  } finally {
    await database.close();
  }
}

/** Returns a finding for the manifest. That is never encrypted, and a finding names tables and indexes. */
function shownProblem(problem: string, encryptionKey: string | undefined): string {
  return encryptionKey === undefined
    ? problem.slice(0, PROBLEM_CHARACTERS)
    : 'integrity_check has failed';
}
