import { expect } from 'vitest';
import { BALANCED, LedgerLoad } from '../ledger-load.ts';
import { SOON } from '../processes/replicas.ts';
import type { Application } from './application.ts';

/** Resolves when more writes have been acknowledged. */
export type WritesGoOn = () => Promise<void>;

/**
 * Runs `disturb` while an application writes, with single statements and with transactions. Then expects that its
 * writes go on, and that the table agrees with every outcome that it was told. A write that was executed twice would
 * violate the primary key, and so be reported as rolled back although its row is there.
 */
export async function underLoad(
  application: Application,
  disturb: (writesGoOn: WritesGoOn) => Promise<void>,
): Promise<void> {
  const tables = await application.query("select 1 from sqlite_schema where name = 'ledger'");
  if (tables.length > 0) await application.execute('delete from ledger');
  let writes = 0;
  const load = await LedgerLoad.start({
    query: (sql) => application.query(sql),
    execute: (sql, args) =>
      ++writes % 2 === 0 ? application.transaction(sql, args) : application.execute(sql, args),
  });
  const acknowledged = () => load.mark().acknowledged.length;
  const writesGoOn = () => expect.poll(acknowledged, SOON).toBeGreaterThan(acknowledged() + 10);
  try {
    await writesGoOn();
    await disturb(writesGoOn);
    await writesGoOn();
  } finally {
    await load.stop();
  }
  expect(await load.audit()).toEqual(BALANCED);
}
