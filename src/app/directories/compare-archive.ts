import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  type BackupSchedule,
  findArchiveEnd,
  type RecordedBackups,
  recordedBackups,
} from '../../backups/index.ts';
import { CLAIMS_DATABASE, type Member, messageOf, shellCommand } from '../../common/base/index.ts';
import { furtherOf, unknownArchiveText } from '../../common/cluster/index.ts';
import { timeLimit } from '../../common/platform/index.ts';
import { refused } from '../../core/offline/index.ts';
import { dumpDatabase } from './dump-database.ts';
import type { InspectedDirectory } from './inspect.ts';

const SEARCH_MS = 60_000;
const NAME_DESTINATION = 'To compare them, pass --backup-to';
const MAKE_READABLE =
  'To compare them, make them readable on this host, and pass --backup-to, --backup-key-file or the S3 credentials as needed';

/** Where a recovery looks for backups. Whatever is missing comes from the survivor's data. */
export interface BackupChoices extends Pick<BackupSchedule, 's3' | 'encryptionKey'> {
  readonly to: string | undefined;
  /** The flags that name the key files, for the suggested restore. */
  readonly keyFlags: readonly string[];
  /** Backups that cannot be compared then give a warning, so that the operator still sees the plan. */
  readonly isDryRun: boolean;
}

/**
 * Compares a survivor with the backups of its cluster, and returns a sentence with the result. Throws RECOVERY_REFUSED
 * if the backups have more, or if that is unknown.
 */
export async function compareWithArchive(
  survivor: InspectedDirectory,
  member: Omit<Member, 'role'>,
  given: BackupChoices,
  encryptionKey: string | undefined,
): Promise<string> {
  const { directory, lastIndex, lastTerm, committed } = survivor;
  let recorded: RecordedBackups | undefined;
  try {
    recorded = await readRecorded(survivor, member.id, encryptionKey);
  } catch (error) {
    if (given.to === undefined)
      return refuseUnknown(
        `it is UNKNOWN whether the backups have later writes (${messageOf(error)}). ${NAME_DESTINATION}`,
        given,
      );
  }
  const { cluster, destination } = recorded ?? {};
  const to = given.to ?? destination?.to;
  if (to === undefined) {
    return recorded === undefined
      ? `This node knows of no scheduled backups. If there are any, they may have later writes. ${NAME_DESTINATION}.`
      : refuseUnknown(
          `it is UNKNOWN whether the backups have later writes, because ${directory} does not say where they are. ${NAME_DESTINATION}`,
          given,
        );
  }
  const known = to === destination?.to ? destination.s3 : undefined;
  const endpoint = given.s3?.endpoint ?? known?.endpoint;
  const region = given.s3?.region ?? known?.region;
  const source = { ...given, to, s3: { endpoint, region } };
  const archive = await findArchiveEnd(source, cluster, timeLimit(SEARCH_MS));
  const further = furtherOf(archive, { lastIndex, lastTerm, commit: committed });
  const lacksKey = archive.end?.isEncrypted === true && given.encryptionKey === undefined;
  if (archive.end === undefined || (further === 'unknown' && lacksKey))
    return refuseUnknown(`${unknownArchiveText(archive)}. ${MAKE_READABLE}`, given);
  const { index, time } = archive.end;
  if (further === 'unknown') {
    const doubt = `They end at log entry ${index}. This node's log reaches ${lastIndex}, but may have other entries if it was cut off from the cluster before ${new Date(time).toISOString()}`;
    return refuseUnknown(`${unknownArchiveText(archive)}. ${doubt}`, given);
  }
  if (further === 'survivor')
    return `The backups in ${to} end at log entry ${index}, and have nothing that this node lacks.`;
  const flags = Object.entries({
    '--address': member.address,
    '--cluster': archive.end.cluster,
    '--backup-key-file': lacksKey ? 'BACKUP-KEY-FILE' : undefined,
    '--s3-endpoint': endpoint,
    '--s3-region': region,
  }).flatMap(([flag, value]) => (value === undefined ? [] : [flag, value]));
  const dir = `${directory}-restored`;
  throw refused(
    `the backups have writes that ${directory} lacks: they reach log entry ${index} (${new Date(time).toISOString()}), and its log ends at ${lastTerm}:${lastIndex}. ` +
      'To give up those writes, add --ignore-backups. To keep them, restore the backups instead, and then start this node with the new directory, and the others with empty ones: ' +
      shellCommand`"quorate restore --dir ${dir} ${flags} ${given.keyFlags} ${to}"`,
  );
}

/** Throws RECOVERY_REFUSED. In a dry run, returns a warning of that refusal. */
function refuseUnknown(why: string, { isDryRun }: BackupChoices): string {
  const text = `${why}. To recover without the writes that only the backups may have, add --ignore-backups`;
  if (isDryRun) return `Warning: the recovery would be refused, since ${text}.`;
  throw refused(text);
}

/** Returns undefined if no member had scheduled backups, as far as the survivor knows. */
async function readRecorded(
  { directory: dir, databases }: InspectedDirectory,
  id: bigint,
  encryptionKey: string | undefined,
): Promise<RecordedBackups | undefined> {
  if (!databases.some(({ name }) => name === CLAIMS_DATABASE)) return undefined;
  const temporary = await mkdtemp(join(tmpdir(), 'quorate-recover-'));
  try {
    const file = join(temporary, 'claims.sqlite');
    await dumpDatabase({ dir, encryptionKey, database: CLAIMS_DATABASE, file, untilDamage: true });
    return await recordedBackups(file, id);
  } finally {
    await rm(temporary, { recursive: true, force: true });
  }
}
