import { MANIFEST } from '../../../src/backups/index.ts';
import { messageOf, must, parseBackupName } from '../../../src/common/base/index.ts';
import { Violation } from '../invariants/violation.ts';
import type { World } from '../world/world.ts';
import type { BackupCluster } from './backup-cluster.ts';

// What operators and appliances do to a healthy cluster.

const DAY_MS = 86_400_000;
const BACKUP_MS = 120_000;
/** Time in which a cluster notices a later line, and makes restores ask. */
const NOTICE_MS = 45_000;
/** Time limits of the backup task's own shutdown, of the final upload, and of the questions before it. */
const STOP_MS = 7_000 + 20_000 + 2_000;

/** Cuts the power of all hosts, and boots them with clocks that are `errorMs` ahead. */
function reboot({ members, promises }: BackupCluster, errorMs: number): void {
  promises.wasClockWrong ||= errorMs !== 0;
  for (const { machine } of members) {
    machine.stop(true);
    machine.clockErrorMs = errorMs;
  }
  for (const { machine } of members) void machine.start('resume');
}

/** NEWEST: a wrong clock brings a backup. Its maker dies before recording it, and all hosts boot with the right time. */
export async function leaveUnrecordedBackup(
  world: World,
  cluster: BackupCluster,
  errorMs: number,
): Promise<void> {
  const { bucket, members } = cluster;
  reboot(cluster, errorMs);
  let isKilled = false;
  bucket.fault = (host, { method, key }) => {
    if (method !== 'PUT' || !key?.endsWith(MANIFEST)) return undefined;
    isKilled = true;
    world.scheduler.after(0, () =>
      members.find(({ machine }) => machine.address === host)?.machine.stop(true),
    );
    return undefined;
  };
  // No backup is due if the clock has shown this period before.
  await cluster.until(() => isKilled, BACKUP_MS);
  bucket.fault = () => undefined;
  await cluster.advance(1_000);
  reboot(cluster, 0);
  cluster.isWriting = true;
  await cluster.expectSaved(BACKUP_MS, 'an unrecorded backup');
  await cluster.expectOneNewest(BACKUP_MS);
}

/** FINAL: all members stop just after a write, while the bucket is gone for `outageMs`. */
export async function stopGracefully(
  world: World,
  cluster: BackupCluster,
  outageMs: number,
): Promise<void> {
  const { bucket, members, promises } = cluster;
  const count = promises.writes.length;
  await cluster.until(() => promises.writes.length > count, BACKUP_MS);
  await cluster.pauseWrites();
  const backAt = world.scheduler.now() + outageMs;
  bucket.fault = () => (world.scheduler.now() < backAt ? 'gone' : undefined);
  const warnings: string[] = [];
  for (const member of members) {
    if (member.machine.node !== undefined)
      warnings.push(...(await world.drive(member.close(), STOP_MS, 'a graceful stop')));
    member.machine.stop(false);
  }
  await promises.check(members);
  const lost = promises.oldestUnsaved;
  // Simulated nodes compact their logs within seconds.
  const hasReason = warnings.some((warning) => outageMs > 5_000 || warning.includes('compacted'));
  if (lost !== undefined && !hasReason)
    throw new Violation(
      'FINAL',
      `a restore lacks the write at ${lost.index}: ${warnings[0] ?? 'nobody has warned'}`,
    );
  bucket.fault = () => undefined;
  cluster.isWriting = true;
}

/**
 * LINE: `copy`, which is in an earlier state of `cluster`, runs until it has stored a backup. Restores must then ask for a
 * line, until the operator has followed the remedy. The copy has a world of its own, so its objects arrive all at once.
 */
export async function startCopy(
  cluster: BackupCluster,
  copy: BackupCluster,
  isIdle: boolean,
): Promise<void> {
  const { bucket, promises } = cluster;
  const [line] = cluster.lines;
  if (isIdle) await cluster.pauseWrites();
  await cluster.advance(10_000);
  await copy.skip(cluster.abandon(), false);
  reboot(copy, 0);
  if (!(await copy.until(() => copy.promises.newest?.endsWith('line2') === true, BACKUP_MS)))
    throw new Violation('LINE', 'a copy has not begun a line of its own');
  promises.selectedLine = `${line}line1`;
  bucket.addAll([...copy.bucket.objects].filter(([key]) => key.includes('line2/')));
  await cluster.advance(NOTICE_MS);
  const outcome = await promises
    .restore(undefined, line)
    .then(({ backup }) => `takes ${backup}`, messageOf);
  if (!outcome.includes(`--cluster ${line}line1`))
    throw new Violation('LINE', `after a copy has run, a restore ${outcome}`);
  const [, suffix] = /move the folders \*(\S+)/.exec(cluster.problems.join()) ?? [];
  if (suffix === undefined) throw new Violation('LINE', 'no member reports the line of a copy');
  for (const key of bucket.objects.keys()) if (key.includes(`${suffix}/`)) bucket.erase(key);
  promises.selectedLine = undefined;
  cluster.isWriting = true;
}

/** Boots a cluster with daily backups once on each of these days, counted from today. Resolves to the days that are kept. */
export async function daysKeptAfter(
  world: World,
  cluster: BackupCluster,
  boots: readonly number[],
): Promise<number[]> {
  for (const day of boots) {
    reboot(cluster, day * DAY_MS);
    await cluster.advance(15_000);
    await cluster.expectSaved(BACKUP_MS, `a boot on day ${day}`);
  }
  const today = Math.floor(world.scheduler.wallMs() / DAY_MS);
  return [...cluster.folders.keys()].map(
    (name) => Math.floor(must(parseBackupName(name)).time / DAY_MS) - today,
  );
}
