import { setTimeout as sleep } from 'node:timers/promises';
import type { WorkerProcess } from './worker-process.ts';

const SECONDS_MAX = 30;
const EXISTS = "select 1 from sqlite_schema where name = 'sqlite_stat1'";
const MISSING = `select 1 from sqlite_schema where type = 'table' and name not glob 'sqlite_*'
  and name not in (select tbl from sqlite_stat1)`;

/** Waits until the leader has analyzed every table by itself. A release that never does so is measured without statistics. */
export async function awaitStatistics(node: WorkerProcess): Promise<void> {
  for (let second = 0; second < SECONDS_MAX; second++) {
    if ((await node.query(EXISTS)).length > 0 && (await node.query(MISSING)).length === 0) return;
    await sleep(1_000);
  }
}
