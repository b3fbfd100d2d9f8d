import type { StatusReport } from '../client/index.ts';
import { printable, shellCommand } from '../common/base/index.ts';
import type { MismatchReport } from '../common/metrics/index.ts';
import { flagsAmong, RESTORE_FLAGS, replacementFlags } from './replacement.ts';

const CHECK_HOST = 'memory (ECC errors in the kernel log, or a memory test) and its disk';

/** A log entry, and the members whose data it did not fit. */
interface Mismatch extends MismatchReport {
  readonly replicas: readonly string[];
}

function mismatchesOf(states: readonly StatusReport[]): readonly Mismatch[] {
  const byIndex = new Map<number, Mismatch>();
  for (const { address, mismatch } of states) {
    if (mismatch === undefined) continue;
    const known = byIndex.get(mismatch.index);
    const replicas = [...(known?.replicas ?? []), address].sort();
    byIndex.set(mismatch.index, {
      ...mismatch,
      writer: mismatch.writer ?? known?.writer,
      replicas,
    });
  }
  return [...byIndex.values()];
}

/** Whether several nodes have contradicted an entry of the process that now reports `state`. */
function isToBlame({ address, profile }: StatusReport, mismatch: Mismatch): boolean {
  const uptimeMs = profile === undefined ? Infinity : profile.at - profile.startedAt;
  return mismatch.replicas.length > 1 && mismatch.writer === address && uptimeMs >= mismatch.ageMs;
}

/** Describes the entries of this member that several nodes have contradicted, until the member is restarted. */
export function contradictionProblems(
  state: StatusReport,
  states: readonly StatusReport[],
): readonly string[] {
  return mismatchesOf(states)
    .filter((mismatch) => isToBlame(state, mismatch))
    .map(
      (mismatch) =>
        `probably had CORRUPTED DATA as leader: ${findingOf(mismatch)}. Check this host's ${CHECK_HOST}, and then restart or replace the node, which ends this report. ${dataCheck(mismatch, states)}`,
    );
}

/** Reports the other mismatches. They are only warnings, since the nodes agree again. */
export function mismatchWarnings(states: readonly StatusReport[]): readonly string[] {
  return mismatchesOf(states)
    .filter((mismatch) => !states.some((state) => isToBlame(state, mismatch)))
    .map((mismatch) => {
      const { replicas, writer = 'the leader of that time' } = mismatch;
      const suspects = replicas.length > 1 ? writer : `${replicas[0]}, or else ${writer}`;
      return `${findingOf(mismatch)}. The likely cause is the host of ${suspects}: check its ${CHECK_HOST}. ${dataCheck(mismatch, states)}`;
    });
}

function findingOf({ index, database, replicas }: Mismatch): string {
  return `log entry ${index} did not fit the database ${printable(database)} on ${replicas.join(' and ')}, where the leader's data replaces it`;
}

function dataCheck({ index, database }: Mismatch, states: readonly StatusReport[]): string {
  const check = 'Run pragma integrity_check on that database';
  const archiver = states.find(({ backup }) => backup?.keepsLog === true);
  if (archiver?.backup?.place === undefined) return `${check}, and check its recent data`;
  const restore = [
    shellCommand`quorate restore -s ${archiver.address} --only ${database} --as ${`${database}-before`} --at-index ${index - 1}`,
    ...flagsAmong(replacementFlags(states), RESTORE_FLAGS),
    shellCommand`${archiver.backup.place}`,
  ].join(' ');
  return printable(`${check}, and compare it with its state before that entry: "${restore}"`);
}
