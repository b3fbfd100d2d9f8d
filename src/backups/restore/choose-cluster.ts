import {
  must,
  namesText,
  parseBackupName,
  parseLine,
  QuorateError,
} from '../../common/base/index.ts';
import {
  type BackupSource,
  foldersOfCluster,
  isMadeBy,
  type RestoreTarget,
} from '../storage/catalogue.ts';
import { decisionsAbout } from '../storage/decisions.ts';
import { describeBackups, describeLine } from '../storage/line-description.ts';
import { linesWithBackups, listLines } from '../storage/line-listing.ts';
import { type Parting, partingOf, partingText } from '../storage/line-parting.ts';
import { isRetired, judgeLines, type LineVerdict, linesIn } from '../storage/line-verdict.ts';
import { linesOf, selectorOf } from '../storage/lines.ts';
import { hostReader } from '../storage/log-entries.ts';
import { MANIFEST } from '../storage/manifest.ts';
import type { BackupFolder } from '../storage/storage.ts';

const REVERTED =
  'the backups have several lines, because the cluster was reverted to an earlier state or could not rule that out';

const FORKED =
  'the backups have several lines that may all be in use, as when a copy of a disk is started with the same backup destination';
const SETTLE = 'To settle that for good, name the line to keep with quorate lines keep';
const SHARED_PAST =
  "An earlier line shares the current line's past only up to the time when they parted. After that, it has another cluster's writes, or those that a revert has undone";
const RETIRED = 'the backups have several lines, of which quorate lines keep has chosen one';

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
  const names = linesWithBackups(all).sort();
  if (names.length === 0) return { folders: all, notes: [], isAbandoned: false };
  const refusal = async (why: string): Promise<QuorateError> => {
    const rows = await Promise.all(names.map((each) => describe(source, all, each, signal)));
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
  const verdict = judgeLines(await listLines(hostReader(source.storage), all, origin, signal));
  const inUse = linesIn(verdict, 'current', 'contested');
  // A running cluster knows which of the contested lines is its own.
  const implied = inUse.length === 1 ? inUse[0] : inUse.find((line) => line === ownCluster);
  const chosen = isLineSelected ? lines.find((line) => selectorOf(line) === cluster) : implied;
  if (lines.length === 0 || (chosen === undefined && isLineSelected))
    throw await refusal(`${from} has no backup of the cluster ${cluster}`);
  const why = whySeveral(verdict);
  if (chosen === undefined) throw await refusal(inUse.length > 1 ? `${why}. ${SETTLE}` : why);
  if (!isLineSelected && !reachesBack(chosen) && lines.some(reachesBack))
    throw await refusal(
      `${why}, and the current line begins after the requested point. ${SHARED_PAST}`,
    );
  if (!isLineSelected && chosen !== ownCluster && verdict.has(ownCluster ?? '')) {
    const which = why === RETIRED ? 'that line' : 'the newest line';
    throw await refusal(`${why}, and the running cluster is not on ${which}`);
  }
  const isAbandoned =
    linesIn(verdict, 'abandoned', 'retired').includes(chosen) ||
    (source.isReverted === true && chosen === ownCluster);
  if (isAbandoned && !isLineSelected && !source.isOne) {
    throw new QuorateError(
      'BACKUP_NOT_FOUND',
      `the cluster was reverted to an earlier state, and has no backup of its current data yet. Try again when quorate status is OK. To restore the ABANDONED data from before the revert, pass --cluster ${selectorOf(chosen)}`,
    );
  }
  const folders = all.filter((folder) => (clusterOf(folder) ?? chosen) === chosen);
  // Whoever selects an earlier line may be looking for the past of the current one, or of any that may be current.
  const following = lines.slice(lines.indexOf(chosen) + 1);
  const later = chosen === implied ? undefined : following.findLast((line) => inUse.includes(line));
  const parting =
    later && (await partingOf(hostReader(source.storage), all, { earlier: chosen, later }, signal));
  return {
    folders,
    isAbandoned,
    notes: [
      ...clusterNotes(source, clusters, origin),
      ...lineNotes(verdict, chosen),
      ...(parting ? [partingNote(parting, at)] : []),
    ],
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

function whySeveral(verdict: LineVerdict): string {
  if (linesIn(verdict, 'contested').length > 0) return FORKED;
  return linesIn(verdict, 'retired', 'retired but in use').length > 0 ? RETIRED : REVERTED;
}

function lineNotes(verdict: LineVerdict, chosen: string): string[] {
  const others = [...verdict.keys()]
    .filter((line) => line !== chosen)
    .map((line) => `--cluster ${selectorOf(line)}`);
  if (others.length === 0) return [];
  const which = {
    current: 'the current line',
    contested: selectorOf(chosen),
    abandoned: 'an ABANDONED line',
    retired: 'a RETIRED line',
    'retired but in use': 'a RETIRED line',
  }[must(verdict.get(chosen)).state];
  return [
    `${whySeveral(verdict)}. This restore uses ${which}; for another one, pass ${others.join(' or ')}`,
  ];
}

function partingNote(parting: Parting, at: RestoreTarget | undefined): string {
  const { later, latest, electedAt = latest } = parting;
  const parted = partingText(parting);
  if (typeof at === 'number' && at < electedAt) return parted;
  return `warning: ${parted}. Any writes from after that are not the past of ${selectorOf(later)}: they are another cluster's writes, or a revert has undone them. To leave them out, choose a time before ${new Date(electedAt).toISOString()}`;
}

function clusterOf({ name }: BackupFolder): string | undefined {
  return parseBackupName(name)?.cluster;
}

/** Returns a line by which an operator can recognise a cluster. */
async function describe(
  { storage, ownCluster }: ChosenSource,
  folders: readonly BackupFolder[],
  cluster: string,
  signal: AbortSignal | undefined,
): Promise<string> {
  const decision = decisionsAbout(folders, cluster).at(-1);
  const hasLines = linesOf(linesWithBackups(folders), cluster).length > 1 || decision !== undefined;
  const name = hasLines ? selectorOf(cluster) : cluster;
  const describer = hasLines ? describeLine : describeBackups;
  const description = await describer(hostReader(storage), folders, cluster, signal);
  const own = cluster === ownCluster ? ' (this cluster)' : '';
  const retired = isRetired(cluster, decision) ? ' (retired)' : '';
  return `  --cluster ${name}${own}${retired}: ${description}`;
}
