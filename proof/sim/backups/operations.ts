import { MANIFEST } from '../../../src/backups/index.ts';
import { must, parseBackupName } from '../../../src/common/base/index.ts';
import { Violation } from '../invariants/violation.ts';
import type { World } from '../world/world.ts';
import type { BackupCluster } from './backup-cluster.ts';

// What operators and appliances do to a healthy cluster.

const DAY_MS = 86_400_000;
const BACKUP_MS = 120_000;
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

/** TIDY: a lifecycle rule moves the present backups to cold storage, each as soon as a later one is the newest. */
export function freezeBackups({ bucket, promises, folders }: BackupCluster): void {
  bucket.isCold = (key) => {
    const [folder] = key.split('/');
    return folders.has(folder) && folder !== promises.newest;
  };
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
