import type { Cluster } from '../../client/public.ts';
import {
  type BackupReport,
  CLAIMS_DATABASE,
  newestBackup,
  parseBackupName,
} from '../../common/base/index.ts';
import { checkAborted, sleep, systemClock } from '../../common/platform/index.ts';
import type { ClusterChoice } from './choose-cluster.ts';

const STATUS_MS = 5_000;
/** A restore waits this long for members that have just started to compare the backups with their log. */
const COMPARING_MS = 30_000;
const POLL_MS = 250;

/** What the members of a running cluster say about its scheduled backups. */
export interface ClusterBackups {
  /** The reports of the members that answer and take part in backups. */
  readonly reports: readonly BackupReport[];
  /** Name of the newest backup; '' = none. */
  readonly newest: string;
  /** The cluster's name in the names of its backups; undefined = it has none yet. */
  readonly name: string | undefined;
  /** True if a member is about to compare the backups with its log, and none has done so yet. */
  readonly isComparing: boolean;
}

/** Asks all members of a running cluster. Throws TIMEOUT if it has no leader, and ABORTED. */
export async function clusterBackups(
  cluster: Pick<Cluster, 'members' | 'status'>,
  signal?: AbortSignal,
): Promise<ClusterBackups> {
  const members = await cluster.members({ signal });
  const asking = members.map(({ address }) =>
    cluster.status(address, { timeoutMs: STATUS_MS, signal }).catch(() => undefined),
  );
  const states = (await Promise.all(asking)).filter((state) => state !== undefined);
  const reports = states.flatMap(({ backup }) => backup ?? []);
  const histories = states
    .filter(({ memberRole, quarantined }) => memberRole !== 'spare' && !quarantined)
    .filter(({ databases }) => databases.some((name) => name !== CLAIMS_DATABASE))
    .flatMap(({ backup }) => backup?.history ?? []);
  const isComparing = histories.length > 0 && histories.every((each) => each === 'pending');
  const newest = newestBackup(reports.map(({ last }) => last));
  return { reports, newest, name: parseBackupName(newest)?.cluster, isComparing };
}

/** Finds out which backups are those of a running cluster, for a restore into it. Throws like `clusterBackups`. */
export async function ownBackups(
  cluster: Pick<Cluster, 'members' | 'status'>,
  signal?: AbortSignal,
): Promise<Pick<ClusterChoice, 'ownCluster' | 'isReverted'>> {
  const deadline = systemClock.now() + COMPARING_MS;
  for (;;) {
    const { reports, newest, name, isComparing } = await clusterBackups(cluster, signal);
    const isReverted = reports.some(
      ({ last, history }) => last === newest && history === 'foreign',
    );
    if (!isComparing || systemClock.now() > deadline) return { ownCluster: name, isReverted };
    await sleep(systemClock, POLL_MS, signal).catch(() => checkAborted(signal, 'the restore'));
  }
}
