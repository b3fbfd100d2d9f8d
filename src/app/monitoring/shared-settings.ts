import { DEFAULT_KEEP } from '../../backups/index.ts';
import { durationText, effectiveLimits, LIMITS, limitFlag } from '../../common/base/index.ts';
import { timersOf } from '../../core/node/index.ts';
import { wantedRoles } from '../members/wanted-roles.ts';
import type { StartOptions } from '../options.ts';

type Settings = Readonly<Record<string, string | number | boolean>>;

/** The limits that decide whether a statement or transaction succeeds. The others adapt a node to its host. */
const SHARED_LIMITS = [
  'databasePages',
  'databaseNameBytes',
  'transactionBytes',
  'singleEntryBytes',
  'clientMessageBytes',
  'bufferedResultBytes',
  'statementMemoryBytes',
  'temporaryBytes',
  'transactionIdleMs',
  'transactionTotalMs',
  'writeQueueMs',
  'writeQueue',
] as const;

/**
 * Returns the settings in which members must agree, by their flags of `quorate start`: those with which the cluster
 * would behave differently after a failover. Defaults are filled in, and a setting that does not apply is left out.
 * Members of different releases compare these strings, so the form of a value must never change.
 */
export function sharedSettingsOf(options: StartOptions): Readonly<Record<string, string>> {
  const { electionTimeoutMs, heartbeatMs } = timersOf(options);
  // The node logs the limits that it ignores when it starts.
  const limits = { ...LIMITS, ...effectiveLimits(options.limits ?? {}, () => undefined) };
  const settings: Settings = {
    '--accept-tokens': options.acceptTokens ?? false,
    ...roleSettings(options),
    '--election-timeout': electionTimeoutMs,
    '--heartbeat': heartbeatMs,
    '--dqlite-reads': options.dqliteReads ?? 'linearizable',
    ...Object.fromEntries(SHARED_LIMITS.map((name) => [limitFlag(name), limits[name]])),
    ...backupSettings(options),
  };
  return Object.fromEntries(Object.entries(settings).map(([flag, value]) => [flag, textOf(value)]));
}

function textOf(value: Settings[string]): string {
  if (typeof value === 'boolean') return value ? 'on' : 'off';
  return `${value}`;
}

function roleSettings({ roles }: StartOptions): Settings {
  const wanted = wantedRoles(roles);
  if (wanted === undefined) return { '--roles': 'manual' };
  return { '--roles': 'auto', '--voters': wanted.voters, '--standbys': wanted.standbys };
}

/** Not every member has to make backups. The destination is left out, since hosts may mount it at different paths. */
function backupSettings({ backup }: StartOptions): Settings {
  if (backup === undefined) return {};
  return {
    '--backup-every': durationText(backup.everyMs),
    '--backup-log': backup.log ?? true,
    '--keep': backup.keep ?? DEFAULT_KEEP,
    '--backup-key-file': backup.encryptionKey !== undefined,
  };
}
