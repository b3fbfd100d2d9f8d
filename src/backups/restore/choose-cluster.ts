import { namesText, QuorateError } from '../../common/base/index.ts';
import {
  type BackupSource,
  foldersOfCluster,
  isMadeBy,
  type RestoreTarget,
} from '../storage/catalogue.ts';
import { MANIFEST, parseBackupName } from '../storage/manifest.ts';
import { type BackupFolder, readManifest } from '../storage/storage.ts';

/** Which cluster's backups a restore takes, if the destination has those of several. */
export interface ClusterChoice {
  /** The cluster that the user has selected. */
  readonly cluster?: string | undefined;
  /** The running cluster into which the restore writes, if it has taken a backup. */
  readonly ownCluster?: string | undefined;
}

/** A destination in which the backups of one cluster are selected. */
export type ChosenSource = BackupSource & ClusterChoice;

export interface ClusterFolders {
  /** The folders of the selected cluster, and those that belong to no cluster. */
  readonly folders: readonly BackupFolder[];
  readonly notes: readonly string[];
}

/**
 * Lists the folders of the cluster whose backups are restored: the selected one, else the only one, else the running
 * cluster itself. Time never decides, since the newest backups may be those of staging, or of an empty cluster that
 * wiped hosts have just created. Throws OPTIONS with a list of the clusters if nothing decides.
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
  const clusters = [...new Set(backups.flatMap((folder) => clusterOf(folder) ?? []))].sort();
  if (clusters.length === 0) return { folders: all, notes: [] };
  const own = foldersOfCluster(backups, ownCluster ?? '');
  const hasOwn = own.some((backup) => isMadeBy(backup, at));
  const chosen = cluster ?? (clusters.length === 1 ? clusters[0] : hasOwn ? ownCluster : undefined);
  if (chosen === undefined || !clusters.includes(chosen)) {
    const lines = await Promise.all(
      clusters.map((each) => describe(source, backups, each, signal)),
    );
    const why =
      cluster === undefined
        ? `${from} holds the backups of ${clusters.length} clusters${own.length > 0 ? ', and those of this cluster begin after the requested time' : ''}`
        : `${from} has no backup of the cluster ${cluster}`;
    throw new QuorateError(
      'OPTIONS',
      `${why}. Select the cluster to restore with the option cluster (--cluster):\n${lines.join('\n')}`,
    );
  }
  const folders = all.filter((folder) => (clusterOf(folder) ?? chosen) === chosen);
  if (cluster !== undefined) return { folders, notes: [] };
  const others = clusters.filter((each) => each !== chosen);
  if (others.length > 0) {
    const note = `using this cluster's own backups. ${from} also holds backups of ${namesText(others)}; to restore those, select their cluster with --cluster`;
    return { folders, notes: [note] };
  }
  const isForeign = ownCluster !== undefined && ownCluster !== chosen;
  const note = `these are the backups of another cluster (${chosen}), not of this one (${ownCluster})`;
  return { folders, notes: isForeign ? [note] : [] };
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
  const own = foldersOfCluster(backups, cluster).sort((one, other) => one.index - other.index);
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
  return `  --cluster ${cluster}${cluster === ownCluster ? ' (this cluster)' : ''}: ${period}; the newest ${content}`;
}
