import { readFile, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { type Member, QuorateError, settingsText, shellCommand } from '../../common/base/index.ts';
import { checkAborted, openDisk, openNetwork } from '../../common/platform/index.ts';
import {
  missingText,
  newestSurvivor,
  rebuildCluster,
  refused,
  type Survivor,
} from '../../core/offline/index.ts';
import { clearFlag, LockedDisk, restoreOwnership, writeIdentity } from '../../host/index.ts';
import { writeMembers } from '../start/membership-file.ts';
import { whyUnreachable } from '../start/unreachable-servers.ts';
import { type BackupChoices, compareWithArchive } from './compare-archive.ts';
import { type InspectedDirectory, inspectDirectory } from './inspect.ts';
import { withScratchSpace } from './scratch-space.ts';
import type { ReadProgress } from './stored-directory.ts';

/** Matches a member's last log entry as `quorate inspect` prints it: TERM:INDEX, or with a name, "n3=7:4120". */
const POSITION = /^(?:([^=]+)=)?(\d{1,15}):(\d{1,15})$/;

export interface RecoveryChoices {
  /** Skips the check that no member still runs. */
  readonly isOffline: boolean;
  /** Accepts that the entries after a damaged part of the log are lost. */
  readonly untilDamage: boolean;
  /** The backups to compare with; undefined = accepts that writes which only they have are lost. */
  readonly backups?: BackupChoices | undefined;
}

export interface RecoveryPlan {
  readonly survivors: readonly Survivor[];
  /** The data directory from which the cluster is recovered. */
  readonly chosen: InspectedDirectory;
  /** The node from whose data directory the cluster is recovered. It becomes the only member. */
  readonly member: Omit<Member, 'role'>;
  /** Members that are no longer in the cluster. */
  readonly outside: readonly Member[];
  /** The result of the comparison with the backups; undefined = they were ignored. */
  readonly comparison: string | undefined;
  readonly encryptionKey: string | undefined;
}

/**
 * Plans the recovery of a cluster that has lost a majority of its voters: compares the surviving members and selects
 * the one with the newest log, unless the backups may reach further. Changes nothing. Throws
 * RECOVERY_REFUSED with the reason, and the errors of `inspectDirectory`.
 */
export async function planRecovery(
  named: readonly string[],
  { isOffline, untilDamage, backups }: RecoveryChoices,
  progress?: ReadProgress,
  encryptionKey?: string,
): Promise<RecoveryPlan> {
  const survivors: Survivor[] = [];
  for (const name of named) survivors.push(await readSurvivor(name, progress, encryptionKey));
  const { dir, name } = newestSurvivor(survivors);
  const chosen = await inspectDirectory(dir, undefined, encryptionKey);
  const { owner, members, usedBy } = chosen;
  if (usedBy !== undefined)
    throw refused(`${name} is in use by ${usedBy}: stop that process first`);
  if (owner === undefined) {
    const known = members.map(({ id, address }) => `${id} at ${address}`).join(', ');
    throw refused(
      `${name} has no info.yaml, or a damaged one, so it is not known which member it belongs to. Create that file with the three lines "Address: HOST:PORT", "ID: NUMBER" and ` +
        `"Role: 0". The members are ${known}: use the address and id of the member that owned this directory`,
    );
  }
  checkLoss(name, chosen, untilDamage);
  const outside = members.filter(({ id }) => id !== owner.id);
  if (!isOffline) await checkNoMemberListens(name, owner.address, outside);
  const member = { id: owner.id, address: owner.address };
  const comparison = backups && (await compareWithArchive(chosen, member, backups, encryptionKey));
  return { survivors, chosen, member, outside, comparison, encryptionKey };
}

/** A recovery removes the damaged files, so it gives up their entries only if the operator has asked for that. */
function checkLoss(name: string, chosen: InspectedDirectory, untilDamage: boolean): void {
  const { isDamaged, missing, lastIndex, problems } = chosen;
  if (!isDamaged) return;
  if (lastIndex === 0)
    throw refused(`${problems[0]} No data in ${name} is readable, so there is nothing to recover`);
  if (missing === undefined || untilDamage) return;
  throw refused(
    `${problems[0]} A recovery would keep all data up to log entry ${lastIndex}, and lose ${missingText(missing)} for good. ` +
      `To accept that, make a copy of ${name} and add --until-damage`,
  );
}

/**
 * Reads what is left of a member, as named by the operator: its data directory, a file with the output of `quorate
 * inspect --json`, or the end of its log as TERM:INDEX. Throws OPTIONS for anything else, and the errors of
 * `inspectDirectory`.
 */
async function readSurvivor(
  name: string,
  progress?: ReadProgress,
  encryptionKey?: string,
): Promise<Survivor> {
  const found = await stat(name).catch(() => undefined);
  if (found?.isFile() === true) return survivorInFile(name, await readFile(name));
  const position = POSITION.exec(name);
  if (found === undefined && position !== null) {
    const [, given = name, lastTerm, lastIndex] = position;
    const end = { lastTerm: Number(lastTerm), lastIndex: Number(lastIndex) };
    const unknown = { dir: undefined, id: undefined, cluster: '', members: [] };
    return { name: given, ...end, ...unknown, ok: true, isDamaged: false };
  }
  const report = await inspectDirectory(name, progress, encryptionKey);
  return { ...report, name, dir: name, id: report.owner?.id };
}

function survivorInFile(name: string, bytes: Uint8Array): Survivor {
  try {
    const text = settingsText(bytes);
    const { id, cluster, lastTerm, lastIndex, members, ok, isDamaged } = JSON.parse(text);
    if (!Number.isSafeInteger(lastTerm) || !Number.isSafeInteger(lastIndex)) throw new Error();
    return {
      name,
      dir: undefined,
      id: id === undefined ? undefined : BigInt(id),
      cluster: String(cluster),
      lastTerm,
      lastIndex,
      members: members.map((member: { id: string }) => ({ ...member, id: BigInt(member.id) })),
      ok: ok === true,
      isDamaged: isDamaged === true,
    };
  } catch (cause) {
    throw new QuorateError(
      'OPTIONS',
      `${name} does not contain the output of "quorate inspect DIR --json"; pass a file with that output, a data directory, or the node's last log entry as TERM:INDEX`,
      { cause },
    );
  }
}

/**
 * Throws RECOVERY_REFUSED if a process listens at any member's address. If another member runs, the cluster may be
 * alive and have newer data. If this node runs, the unused directory given for recovery must be a copy of its real one.
 */
async function checkNoMemberListens(
  name: string,
  own: string,
  others: readonly Member[],
): Promise<void> {
  const network = openNetwork(undefined);
  const reasons = await Promise.all(others.map(({ address }) => whyUnreachable(network, address)));
  const listening = others.find((_, i) => reasons[i] === undefined)?.address;
  if (listening !== undefined) {
    throw refused(
      `a process is listening at ${listening}, the address of another member, so the cluster may still be running: check with "${shellCommand`quorate status -s ${listening}`}" first. To recover anyway, ` +
        'stop that node and pass its data directory too, unless it is a new node that is only waiting to join. If the process is not a node, add --offline',
    );
  }
  if ((await whyUnreachable(network, own)) !== undefined) return;
  throw refused(
    `a process is listening at ${own}, the address of this node, but is not using ${name}, so that directory is probably a copy or an old one. Stop the node, and pass the ` +
      'data directory that it uses. If the process is not a node, add --offline',
  );
}

/**
 * Carries out a plan: the node becomes the only member of a new cluster, which begins with everything in its log. If
 * this is interrupted at any moment, the directory is either the old or the new one. Throws RECOVERY_REFUSED,
 * DIRECTORY_LOCKED, DISK_FULL, DISK_FAILED, ABORTED.
 */
export async function recoverCluster(
  { chosen, member, encryptionKey }: RecoveryPlan,
  signal: AbortSignal,
  progress: (donePages: number, totalPages: number) => void,
): Promise<void> {
  const options = { existing: true, encryptionKey };
  const disk = await LockedDisk.hold(await openDisk(resolve(chosen.directory), options));
  try {
    // Clear the flags that a crash while joining a cluster may have left, or the recovered node would join again.
    await clearFlag(disk, 'joining');
    await clearFlag(disk, 'fresh');
    // Repair `info.yaml` first, because the recovery removes the only other file that names the owner.
    await writeIdentity(disk, member);
    const { lastTerm, lastIndex } = chosen;
    await withScratchSpace({ dir: disk.path, encryptionKey }, (scratch) =>
      rebuildCluster(disk, {
        scratch,
        member,
        lastTerm,
        lastIndex,
        // Continue at a much higher log index. A client session waits until a node has reached the highest index that the
        // session has seen, and it may have seen entries that are now lost.
        index: Date.now(),
        progress: (done, total) => {
          checkAborted(signal, 'the recovery');
          progress(done, total);
        },
      }),
    );
    await writeMembers(disk, [{ ...member, role: 'voter' }]);
  } catch (error) {
    if (!(error instanceof QuorateError && error.code === 'DISK_FULL')) throw error;
    const text = `${error.message}. The directory is unchanged; run this again when there is space for one more copy of its databases`;
    throw new QuorateError('DISK_FULL', text, { cause: error });
  } finally {
    await restoreOwnership(disk.path).finally(() => disk.release());
  }
}
