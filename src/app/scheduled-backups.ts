import type { Client } from '../client/index.ts';
import type { Logger } from '../common/base/index.ts';
import { BackupTask } from './backups/backup-task.ts';
import { openPlace } from './backups/open-place.ts';
import { S3_URL, s3Settings } from './backups/s3-options.ts';
import { temporaryPlace } from './backups/temporary-place.ts';
import { refuseClear } from './check-options.ts';
import type { RunningServer } from './node-server/node-server.ts';
import type { BackupSchedule, StartOptions } from './options.ts';

/** Starts a node's scheduled backups. They get their own `client`, so as not to use up the program's limits. */
export type StartBackups = (client: Client, node: RunningServer) => BackupTask;

/** Prepares the scheduled backups before the node starts. Throws OPTIONS and INSECURE. */
export async function prepareBackups(
  schedule: BackupSchedule,
  { dir: dataDirectory, insecure }: StartOptions,
  log: Logger,
): Promise<StartBackups> {
  const { to, s3 } = schedule;
  if (S3_URL.test(to)) refuseClear(s3Settings(to, s3).endpoint, insecure);
  const place = await openPlace(schedule, temporaryPlace(dataDirectory));
  return (client, node) => new BackupTask({ schedule, place, dataDirectory, client, node, log });
}
