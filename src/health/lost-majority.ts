import type { StatusReport } from '../client/index.ts';
import { shellCommand } from '../common/base/index.ts';
import { furtherOf, unknownArchiveText } from '../common/cluster/index.ts';
import { flagsAmong, RESTORE_FLAGS, replacementFlags } from './replacement.ts';

/** Says how to go on if a majority is lost for good: from a survivor or from the backups, whichever has more. */
export function lostMajorityAdvice(states: readonly StatusReport[]): string {
  const flags = replacementFlags(states);
  const recovery = ['quorate recover DIRECTORY', ...flagsAmong(flags, ['--key-file'])].join(' ');
  const recover = `stop a surviving node and run on its host: ${recovery}`;
  if (states.every(({ backup }) => backup === undefined)) return recover;
  const [archive] = states
    .flatMap((state) => state.archive ?? [])
    .toSorted((one, other) => (other.end?.index ?? 0) - (one.end?.index ?? 0));
  const check = (finding: string): string =>
    `check the backups first: ${finding}. If they do, restore them. Otherwise ${recover}`;
  if (archive === undefined)
    return check('no node has found out yet whether they have later writes');
  const { end, place } = archive;
  const results = states.map((state) => furtherOf(archive, state));
  const best = states.find((_, i) => results[i] === 'survivor');
  if (best !== undefined)
    return `do not restore the backups, since ${best.address} has all that they have, but ${recover}`;
  if (end === undefined || results.includes('unknown')) return check(unknownArchiveText(archive));
  const { address } = states.find((state) => state.archive === archive) ?? states[0];
  const restore = [
    shellCommand`quorate restore --dir NEW-DIRECTORY --address ${address} --cluster ${end.cluster}`,
    ...flagsAmong(flags, ['--key-file', ...RESTORE_FLAGS]),
    shellCommand`${place}`,
  ].join(' ');
  return `restore the backups, which reach ${new Date(end.time).toISOString()} and have writes that the reachable nodes lack. Stop all nodes. Then run this on the host of ${address}, and start that node with the new directory, and the others with empty ones: ${restore}`;
}
