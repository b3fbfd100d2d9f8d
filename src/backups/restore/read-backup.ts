import { rm } from 'node:fs/promises';
import { FileReader } from '../files/file-reader.ts';
import {
  type RestoreSource,
  type RestoreSourceOptions,
  withRestoreSource,
} from './restore-source.ts';

/** Which state of which database to take from backups. */
export interface BackupChoice
  extends Pick<
    RestoreSourceOptions,
    'at' | 'cluster' | 'backupKey' | 's3' | 'signal' | 'buildProgress'
  > {
  readonly database: string;
}

/**
 * Calls `use` with a read-only connection to a database as a restore would build it, or to a SQLite file. No integrity
 * check is run, since that takes longest, and a damaged database is worth a look too. Throws the errors of `withRestoreSource`.
 */
export function withBackupReader<T>(
  from: string,
  { database, ...choice }: BackupChoice,
  use: (reader: FileReader, source: RestoreSource) => Promise<T>,
): Promise<T> {
  const options = { ...choice, only: [database], skipsCheck: true };
  return withRestoreSource(from, options, async (source) => {
    const reader = await FileReader.open(source.databases[database]);
    try {
      // An open file needs no name, so no decrypted data stays behind however the process ends. Windows may refuse this.
      if (source.temporary !== undefined)
        await rm(source.temporary, { recursive: true }).catch(() => undefined);
      return await use(reader, source);
    } finally {
      await reader.close();
    }
  });
}
