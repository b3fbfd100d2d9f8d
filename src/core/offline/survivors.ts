import { type NodeId, QuorateError } from '../../common/base/index.ts';
import type { DirectoryReport } from './report.ts';

/** The fields of a directory's report that are needed to choose the log for a recovery. */
type LogReport = Pick<
  DirectoryReport,
  'cluster' | 'lastTerm' | 'lastIndex' | 'members' | 'ok' | 'isDamaged'
>;

/** A surviving member: its directory on this host, or a report about its directory on another one. */
export interface Survivor extends LogReport {
  /** How the operator named this survivor on the command line, for use in messages. */
  readonly name: string;
  /** Path of the member's data directory; undefined = it is on another host. */
  readonly dir: string | undefined;
  readonly id: NodeId | undefined;
}

/**
 * Returns the survivor with the newest log, whose directory must be on this host. Throws RECOVERY_REFUSED if there
 * is nothing to recover, or if recovery would lose entries that another survivor has.
 */
export function newestSurvivor(
  survivors: readonly Survivor[],
): Survivor & { readonly dir: string } {
  checkSameCluster(survivors);
  const newest = survivors.reduce((best, each) => (isNewer(each, best) ? each : best));
  const { dir, name, id, lastIndex, isDamaged } = newest;
  const voters = votersOf(newest);
  if (lastIndex === 0 && !isDamaged) {
    const advice =
      id === undefined ? '. Pass the data directory that the node was started with' : '';
    throw refused(`${name} has no log, so there is nothing to recover${advice}`);
  }
  if (dir === undefined) {
    throw refused(
      `${name} has the newest log: run quorate recover on that host, with its data directory`,
    );
  }
  const intact = survivors.filter(({ id, ok }) => ok && id !== undefined && voters.includes(id));
  // Remote survivors of which only the last term and index are known. They are assumed to be voters.
  const remote = survivors.filter((each) => each.id === undefined && each.dir === undefined);
  const majority = Math.floor(voters.length / 2) + 1;
  const left = intact.length + remote.length;
  if (left >= majority) {
    const names = remote.map((each) => each.name).join(', ');
    const unless =
      names === ''
        ? ''
        : `. If one of ${names} is not a voter, pass a file with its output of quorate inspect --json instead`;
    throw refused(
      `${left} of ${voters.length} voters have survived, which is a majority, so no recovery is needed. ` +
        `Start them with their usual commands, and they will elect a leader${unless}`,
    );
  }
  const damaged = survivors.find((each) => each.isDamaged && each !== newest);
  if (damaged !== undefined) {
    throw refused(
      `${damaged.name} is damaged, but may have the newest log. ` +
        'Save its readable data first (quorate dump DIR DATABASE FILE --until-damage). ' +
        'To recover without it, leave it out of this command',
    );
  }
  return { ...newest, dir };
}

function votersOf({ members }: Survivor): readonly NodeId[] {
  return members.filter(({ role }) => role === 'voter').map(({ id }) => id);
}

function isNewer(one: Survivor, other: Survivor): boolean {
  if (one.lastTerm !== other.lastTerm) return one.lastTerm > other.lastTerm;
  if (one.lastIndex !== other.lastIndex) return one.lastIndex > other.lastIndex;
  // Of two equal logs, prefer the one on this host.
  return one.dir !== undefined && other.dir === undefined;
}

function checkSameCluster(survivors: readonly Survivor[]): void {
  const [first] = survivors;
  for (const one of survivors) {
    const same = survivors.find(
      (other) => other !== one && other.id !== undefined && other.id === one.id,
    );
    if (same !== undefined) {
      throw refused(
        `${one.name} and ${same.name} are data directories of the same node (${one.id}), so one of them is a copy. ` +
          'Pass only the one that the node used last',
      );
    }
    const isForeign = one.cluster !== '' && first.cluster !== '' && one.cluster !== first.cluster;
    const [voters, firstVoters] = [votersOf(one), votersOf(first)];
    const isStranger = one.id !== undefined && firstVoters.length > 0 && voters.length > 0;
    const isApart = isStranger && !voters.some((id) => firstVoters.includes(id));
    if (isForeign || isApart) {
      throw refused(
        `${one.name} and ${first.name} belong to different clusters. Pass only the survivors of one cluster`,
      );
    }
  }
}

export function refused(reason: string): QuorateError {
  return new QuorateError('RECOVERY_REFUSED', `${reason}. Nothing was changed`);
}
