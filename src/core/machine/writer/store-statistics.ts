import { assert, isBytes } from '../../../common/base/index.ts';
import { markNewStatistics } from '../../pages/index.ts';
import type { Analysis } from '../statistics/analysis.ts';
import { statisticsSql, storeAnalysis } from '../statistics/store.ts';
import type { StatisticsSql } from '../statistics/tables.ts';
import type { MachineDatabase } from './machine-database.ts';
import { write } from './migrations/schema-work.ts';
import type { MachineParts } from './parts.ts';
import type { WriterJob } from './writer-session.ts';

/**
 * Stores what a reader has analyzed, in one short transaction that keeps the schema cookie (M41). Always returns false.
 */
export function storeStatistics(
  state: MachineParts,
  job: WriterJob,
  database: MachineDatabase,
  json: string,
): boolean {
  if (!state.queue.admitWhenFree(database, job)) return false;
  const { pages, schema } = database.store.head;
  // The database may have been deleted, or a member may have joined, while the request waited.
  if (pages === 0 || !state.members.allowStatistics) return state.finish(job);
  const analysis: Analysis = JSON.parse(json);
  const connection = database.openPrivate();
  const store = (): void => {
    const sql = statisticsSql(connection);
    if (storeAnalysis(sql, analysis)) announce(sql, schema);
  };
  try {
    write({ state, job, database, connection }, () => connection.withWritableShadowTables(store));
  } finally {
    connection.close();
  }
  return state.finish(job);
}

/** Makes every connection load the statistics. `schema` is the `Version.schema` from before the transaction. */
function announce(sql: StatisticsSql, schema: number): void {
  const [[pageOne]] = sql.rows("select data from sqlite_dbpage('main') where pgno = 1");
  assert(isBytes(pageOne), 'the database has no page 1');
  markNewStatistics(pageOne, schema);
  sql.execute(`UPDATE sqlite_dbpage SET data = x'${pageOne.toHex()}' WHERE pgno = 1`);
}
