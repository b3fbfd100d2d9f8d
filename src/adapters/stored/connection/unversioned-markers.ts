import type { Transactional } from '../../../client/index.ts';
import { MARKER_TABLE, MARKER_VERSION } from '../../connection/marker.ts';

/* Serves stored data: databases of 0.1.0 build 6 keep its rules for binding numbers and for naming files. */

/** Whether the first recorded write to a database came from 0.1.0 build 6. */
export async function hasUnversionedMarkers(database: Transactional): Promise<boolean> {
  const query = 'select 1 from sqlite_schema where name = ? and instr(sql, ?) = 0';
  const found = await database.first(query, [MARKER_TABLE, MARKER_VERSION], {
    consistency: 'linearizable',
  });
  return found !== undefined;
}
