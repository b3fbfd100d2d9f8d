import { must } from '../../common/base/index.ts';
import type { Connection } from '../../core/engine/index.ts';
import { filePages } from '../../core/pages/index.ts';
import { withEngine } from '../../host/index.ts';
import { openDatabaseFile } from '../files/database-file.ts';
import { CLUSTER_NAME } from '../schedule/claims.ts';
import type { StorageOptions } from '../storage/storage.ts';

/** What a cluster has recorded about its scheduled backups. */
export interface RecordedBackups {
  /** The cluster's name in the names of its backups. */
  readonly cluster: string | undefined;
  /** Undefined if only releases up to c983f073 have made backups. */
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
      if (!hasTable(connection, 'cluster')) return undefined;
      const [cluster] = firstRow(connection, CLUSTER_NAME, 1);
      const sql = `select place, ifnull(endpoint, ''), ifnull(region, '') from destination order by node = '${id}' desc, rowid desc`;
      const [to, endpoint, region] = hasTable(connection, 'destination')
        ? firstRow(connection, sql, 3)
        : [];
      const s3 = { endpoint: endpoint || undefined, region: region || undefined };
      return { cluster, destination: to === undefined ? undefined : { to, s3 } };
    });
  } finally {
    await file.close();
  }
}

function hasTable(connection: Connection, name: string): boolean {
  return (
    firstRow(connection, `select name from sqlite_schema where name = '${name}'`, 1).length > 0
  );
}

function firstRow(connection: Connection, sql: string, columns: number): (string | undefined)[] {
  const statement = must(connection.prepare(sql));
  return statement.step() ? Array.from({ length: columns }, (_, i) => statement.text(i)) : [];
}
