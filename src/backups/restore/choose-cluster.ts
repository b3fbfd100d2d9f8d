import { namesText, parseBackupName, parseLine, QuorateError } from '../../common/base/index.ts';
import { liveParentsOf } from '../storage/branches.ts';
import {
  type BackupSource,
  clustersIn,
  foldersOfCluster,
  isMadeBy,
  type RestoreTarget,
} from '../storage/catalogue.ts';
import { linesBefore, linesOf, selectorOf } from '../storage/lines.ts';
import { hostReader } from '../storage/log-entries.ts';
import { logFilesIn } from '../storage/log-files.ts';
import { MANIFEST } from '../storage/manifest.ts';
import { type BackupFolder, readManifest } from '../storage/storage.ts';

const REVERTED =
  'the backups have several lines, because the cluster was reverted to an earlier state or could not rule that out';

const FORKED =
  'the backups have several lines that may all be in use, because a copy of the cluster was started with the same backup destination';

/** Which cluster's backups a restore takes, if the destination has those of several. */
export interface ClusterChoice {
  /** The cluster that the user has selected, or one of its lines. */
  readonly cluster?: string | undefined;
  /** The running cluster into which the restore writes, if it has taken a backup. */
  readonly ownCluster?: string | undefined;
  /** True if that cluster has abandoned the line `ownCluster`, and has no backup in a new one yet. */
  readonly isReverted?: boolean | undefined;
}

/** A destination in which the backups of one cluster are selected. */
export type ChosenSource = BackupSource & ClusterChoice;

export interface ClusterFolders {
  /** The folders of the selected cluster, and those that belong to no cluster. */
  readonly folders: readonly BackupFolder[];
  readonly notes: readonly string[];
  /** True if the selected line gets no more writes. */
  readonly isAbandoned: boolean;
}

/**
 * Lists the folders of the cluster whose backups are restored: the selected one, else the only one, else the running
 * cluster itself. Time never decides, since the newest backups may be those of staging, or of an empty cluster that
 * wiped hosts have just created. Of the cluster's lines it takes the current one, unless another is selected. Throws
 * OPTIONS with a list of the clusters if nothing decides.
 */
export async function chooseCluster(
  source: ChosenSource,
  at: RestoreTarget | undefined,
  signal: AbortSignal | undefined,
): Promise<ClusterFolders> {
  const { from, cluster, ownCluster } = source;
  const all = await source.folders(signal, at);
  // A folder that this user cannot read may well be a backup, and the one that is meant.
  const backups = all.filter(({ files, isForbidden }) => files.has(MANIFEST) || isForbidden);
  const names = clustersIn(backups).sort();
  if (names.length === 0) return { folders: all, notes: [], isAbandoned: false };
  const refusal = async (why: string): Promise<QuorateError> => {
    const rows = await Promise.all(names.map((each) => describe(source, backups, each, signal)));
    const remedy = 'Select the cluster to restore with the option cluster (--cluster)';
    return new QuorateError('OPTIONS', `${why}. ${remedy}:\n${rows.join('\n')}`);
  };
  const reachesBack = (line: string): boolean =>
    foldersOfCluster(backups, line).some((backup) => isMadeBy(backup, at));
  const clusters = [...new Set(names.map((name) => parseLine(name).origin))];
  const own = linesOf(names, ownCluster ?? '');
  const meant = cluster ?? (clusters.length === 1 ? clusters[0] : own.find(reachesBack));
  if (meant === undefined) {
    const late = own.length > 0 ? ', and those of this cluster begin after the requested time' : '';
    throw await refusal(`${from} holds the backups of ${clusters.length} clusters${late}`);
  }
  const { origin } = parseLine(meant);
  const lines = linesOf(names, origin);
  const isLineSelected = cluster !== undefined && cluster !== origin;
  const chosen = isLineSelected ? lines.find((line) => selectorOf(line) === cluster) : lines.at(-1);
  if (chosen === undefined) throw await refusal(`${from} has no backup of the cluster ${cluster}`);
  const newestLine = lines[lines.length - 1];
  const live = (await liveParentsOf(hostReader(source.storage), all, newestLine, signal)) ?? [];
  if (!isLineSelected && live.length > 0 && chosen !== ownCluster) throw await refusal(FORKED);
  if (!isLineSelected && !reachesBack(chosen) && lines.some(reachesBack))
    throw await refusal(`${REVERTED}, and the current line begins after the requested point`);
  if (!isLineSelected && linesBefore(lines, chosen).some((line) => line === ownCluster))
    throw await refusal(`${REVERTED}, and the running cluster is not on the newest line`);
  const isAbandoned =
    ![...live, newestLine].includes(chosen) ||
    (source.isReverted === true && chosen === ownCluster);
  if (isAbandoned && !isLineSelected && !source.isOne) {
    throw new QuorateError(
      'BACKUP_NOT_FOUND',
      `the cluster was reverted to an earlier state, and has no backup of its current data yet. Try again when quorate status is OK. To restore the ABANDONED data from before the revert, pass --cluster ${selectorOf(chosen)}`,
    );
  }
  const folders = all.filter((folder) => (clusterOf(folder) ?? chosen) === chosen);
  return {
    folders,
    isAbandoned,
    notes: [...clusterNotes(source, clusters, origin), ...lineNotes(lines, live, chosen)],
  };
}

function clusterNotes(
  { from, cluster, ownCluster }: ChosenSource,
  clusters: readonly string[],
  chosen: string,
): string[] {
  if (cluster !== undefined) return [];
  const others = clusters.filter((each) => each !== chosen);
  if (others.length > 0) {
    return [
      `using this cluster's own backups. ${from} also holds backups of ${namesText(others)}; to restore those, select their cluster with --cluster`,
    ];
  }
  if (ownCluster === undefined || parseLine(ownCluster).origin === chosen) return [];
  return [`these are the backups of another cluster (${chosen}), not of this one (${ownCluster})`];
}

function lineNotes(lines: readonly string[], live: readonly string[], chosen: string): string[] {
  const others = lines
    .filter((line) => line !== chosen)
    .map((line) => `--cluster ${selectorOf(line)}`);
  if (others.length === 0) return [];
  const advice = `for another one, pass ${others.join(' or ')}`;
  if (live.length > 0) return [`${FORKED}. This restore uses ${selectorOf(chosen)}; ${advice}`];
  const which = chosen === lines.at(-1) ? 'the current line' : 'an ABANDONED line';
  return [`${REVERTED}. This restore uses ${which}; ${advice}`];
}

function clusterOf({ name }: BackupFolder): string | undefined {
  return parseBackupName(name)?.cluster;
}

/** Returns a line by which an operator can recognise a cluster. */
async function describe(
  { storage, ownCluster }: ChosenSource,
  backups: readonly BackupFolder[],
  cluster: string,
  signal: AbortSignal | undefined,
): Promise<string> {
  const own = foldersOfCluster(backups, cluster);
  const [oldest, newest] = [own[0], own[own.length - 1]];
  const [first, last] = [oldest, newest].map(({ time }) => new Date(time).toISOString());
  const period =
    own.length === 1 ? `1 backup at ${last}` : `${own.length} backups from ${first} to ${last}`;
  const content = await readManifest(storage, newest.name, signal).then(
    ({ node, databases }) => {
      const bytes = databases.reduce((sum, each) => sum + each.bytes, 0);
      const names = namesText(databases.map(({ name }) => name));
      return `was taken by ${node} and has ${bytes.toLocaleString('en-US')} bytes in ${names}`;
    },
    () => 'cannot be read',
  );
  const hasLines = linesOf(clustersIn(backups), cluster).length > 1;
  const end = logFilesIn(newest)
    .toSorted((one, other) => one.last - other.last)
    .at(-1);
  const log =
    hasLines && end
      ? `; its log ends at entry ${end.last} (${new Date(end.time).toISOString()})`
      : '';
  return `  --cluster ${hasLines ? selectorOf(cluster) : cluster}${cluster === ownCluster ? ' (this cluster)' : ''}: ${period}; the newest ${content}${log}`;
}
