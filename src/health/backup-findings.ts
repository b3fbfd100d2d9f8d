import type { StatusReport } from '../client/index.ts';
import { durationText, namesText, type Terms } from '../common/base/index.ts';

type States = readonly Pick<StatusReport, 'backup'>[];

/** Returns the names of the backups whose key no member has, by the id of that key. */
function withoutKey(states: States): ReadonlyMap<string, ReadonlySet<string>> {
  const reports = states.flatMap(({ backup }) => backup ?? []);
  const known = new Set(reports.flatMap(({ keyIds = [] }) => keyIds));
  const found = new Map<string, Set<string>>();
  for (const { name, keyId } of reports.flatMap(({ locked = [] }) => locked)) {
    if (!known.has(keyId)) found.set(keyId, (found.get(keyId) ?? new Set<string>()).add(name));
  }
  return found;
}

/** Whether no member has the key of the backup `newest`, so that the current state may be impossible to restore. */
export function lacksNewestKey(states: States, newest: string): boolean {
  return [...withoutKey(states).values()].some((names) => names.has(newest));
}

/**
 * Returns warnings about slow backups, and what they cannot bring back. A damaged database is no failure of the cluster: one tenant
 * can cause it, and must not stop the procedures that wait for a healthy cluster.
 */
export function backupWarnings(states: States, newest: string, terms: Terms): readonly string[] {
  const warnings = [...withoutKey(states)].map(([keyId, names]) => {
    const which = names.has(newest) ? 'the NEWEST backup' : 'older backups';
    return `no reachable member has the encryption key ${keyId}, which is needed to restore ${which}: ${namesText([...names].sort().reverse())}. Add that key to the ${terms.setting('--backup-key-file')}, below the current key, or delete those backups`;
  });
  const current = states.filter(({ backup }) => backup?.last === newest);
  const abandoned = new Set(current.flatMap(({ backup }) => backup?.abandonedLines ?? []));
  for (const line of abandoned) {
    warnings.push(
      `the cluster was reverted to an earlier state, or could not rule that out, so its backups have begun a new line. The writes that a revert has undone can be restored with quorate restore --cluster ${line}, until newer backups replace those of that line`,
    );
  }
  for (const line of new Set(current.flatMap(({ backup }) => backup?.retiredLinesInUse ?? []))) {
    warnings.push(
      `the line ${line} of backups was retired, but a cluster may have written to it since, so its backups are not deleted. When that cluster has stopped, repeat quorate lines keep`,
    );
  }
  for (const { tookMs, intervalMs } of current.flatMap(({ backup }) => backup?.slow ?? [])) {
    warnings.push(
      `the newest backup took ${Math.ceil(tookMs / 1_000)} s, which is more than half of the ${durationText(intervalMs)} between two backups, so a member is busy with backups most of the time. Use a faster destination. If the interval is fixed, make it longer, or set ${terms.setting('--backup-every', 'auto')}: the archived log saves the writes in between`,
    );
  }
  const damaged = [...new Set(current.flatMap(({ backup }) => backup?.damaged ?? []))].sort();
  if (damaged.length === 0) return warnings;
  const text = `in the newest backup, pragma integrity_check fails for ${namesText(damaged)}. The backup keeps the damaged data, and other databases are not affected. Run the same pragma on the live database; then fix the problems that it reports, or restore an earlier state with quorate restore --only`;
  return [...warnings, text];
}
