import { filePages } from '../../core/pages/index.ts';
import { withEngine } from '../../host/index.ts';
import { openDatabaseFile } from '../files/database-file.ts';
import { textRows } from '../files/text-rows.ts';
import { CLUSTER_NAME } from '../schedule/claims.ts';
import type { StorageOptions } from '../storage/storage.ts';

/** What a cluster has recorded about its scheduled backups. */
export interface RecordedBackups {
  /** The cluster's name in the names of its backups. */
  readonly cluster: string | undefined;
  /** Undefined if only releases up to 0.2.0 have made backups. */
  readonly destination: Pick<StorageOptions, 'to' | 's3'> | undefined;
}

/**
 * Reads a dump of the claims database; undefined = it has been used only for other purposes. Prefers the destination of
 * the member `id`, whose host this is.
 */
export async function recordedBackups(
  path: string,
  id: bigint,
): Promise<RecordedBackups | undefined> {
  const file = await openDatabaseFile('claims', path, () => undefined);
  try {
    return withEngine((engine) => {
      const connection = engine.open(filePages(file.pages, file.readPage), { readOnly: true });
      const firstRow = (sql: string): (string | undefined)[] => textRows(connection, sql)[0] ?? [];
      const tables = textRows(connection, 'select name from sqlite_schema').flat();
      if (!tables.includes('cluster')) return undefined;
      const [cluster] = firstRow(CLUSTER_NAME);
      const sql = `select place, ifnull(endpoint, ''), ifnull(region, '') from destination order by node = '${id}' desc, rowid desc`;
      const [to, endpoint, region] = tables.includes('destination') ? firstRow(sql) : [];
      const s3 = { endpoint: endpoint || undefined, region: region || undefined };
      return { cluster, destination: to === undefined ? undefined : { to, s3 } };
    });
  } finally {
    await file.close();
  }
}
