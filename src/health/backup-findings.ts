import type { NodeStatusReport } from '../client/index.ts';
import { namesText } from '../common/base/index.ts';

type States = readonly Pick<NodeStatusReport, 'backup'>[];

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
 * Returns warnings about what the backups cannot bring back. A damaged database is no failure of the cluster: one tenant
 * can cause it, and must not stop the procedures that wait for a healthy cluster.
 */
export function backupWarnings(states: States, newest: string): readonly string[] {
  const warnings = [...withoutKey(states)].map(([keyId, names]) => {
    const which = names.has(newest) ? 'the NEWEST backup' : 'older backups';
    return `no member that answers has the key ${keyId} of ${which}: ${namesText([...names].sort().reverse())}. They can be restored only with that key. Add it to --backup-key-file below the current one, or delete them`;
  });
  const current = states.filter(({ backup }) => backup?.last === newest);
  const damaged = [...new Set(current.flatMap(({ backup }) => backup?.damaged ?? []))].sort();
  if (damaged.length === 0) return warnings;
  const text = `in the newest backup, pragma integrity_check fails for ${namesText(damaged)}. The copies are kept, and other databases are not affected. Run that pragma in the cluster; then fix what it finds, or restore an earlier state with quorate restore --only`;
  return [...warnings, text];
}
