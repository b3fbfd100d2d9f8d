import type { NodeStatusReport } from '../../client/index.ts';
import { isPeriod, type Member } from '../../common/base/index.ts';
import type { BackupSchedule } from '../options.ts';

export type KeepSetting = NonNullable<BackupSchedule['keep']>;

/**
 * Returns the settings of `keep` by which these members differ from `own` (AGREED). `recorded` has them by node id, so a
 * member counts while it is down, which is when another takes its backups over. A member that answers counts by what it
 * says, since a spare and a member that makes no backups any more do not update their records. `statusOf`
 * gives undefined for no answer.
 */
export async function differingKeeps(
  own: KeepSetting,
  members: readonly Member[],
  recorded: ReadonlyMap<string, string>,
  statusOf: (address: string) => Promise<Pick<NodeStatusReport, 'id' | 'profile'> | undefined>,
): Promise<KeepSetting[]> {
  const asked = members.map(async ({ id, address }) => {
    const record = recorded.get(String(id));
    if (record === String(own)) return [];
    const status = await statusOf(address);
    const settings = status?.id === id ? status.profile?.sharedSettings : undefined;
    const text = settings === undefined ? record : settings['--keep'];
    return text === undefined || text === String(own) ? [] : [keepIn(text)];
  });
  return (await Promise.all(asked)).flat();
}

/** A setting that only a later release understands keeps everything. */
function keepIn(text: string): KeepSetting {
  if (/^\d+$/.test(text)) return Number(text);
  return isPeriod(text) ? text : 'all';
}
