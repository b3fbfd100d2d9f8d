import type { Database } from '../../../src/client/index.ts';
import { codeOf } from '../../../src/common/base/index.ts';
import { eventually } from '../waiting.ts';
import type { Fault } from './fault.ts';

/** Faults of the network go on meanwhile, so each step may have to be repeated. */
const STEP_LIMIT_MS = 60_000;
const FILL_LIMIT_MS = 180_000;
const CREATE = 'CREATE TABLE IF NOT EXISTS ballast (x)';
const INSERT = 'INSERT INTO ballast VALUES (randomblob(300000))';

/** Writes incompressible data until the cluster refuses it. Deleting it again must be all that the cluster needs. */
export const outgrow: Fault = async ({ fleet, note }) => {
  if (fleet.machines.some(({ disk, kind }) => disk === undefined || kind === 'c')) return undefined;
  const { client, close } = fleet.client('ballast');
  const database = client.database('ballast');
  note('the data grows until it fills the disks');
  await eventually('SQLITE_FULL', FILL_LIMIT_MS, () => fill(database));
  note('the data has filled the disks');
  return async () => {
    const steps = [
      'SELECT count(*) FROM ballast',
      'DELETE FROM ballast WHERE rowid < 4',
      'DROP TABLE IF EXISTS ballast',
      'VACUUM',
      CREATE,
      INSERT,
    ];
    for (const sql of steps) {
      await eventually(`${sql} on full disks`, STEP_LIMIT_MS, () =>
        database.execute(sql).then(() => true),
      );
    }
    await close();
    note('the data is deleted, and writes work');
  };
};

async function fill(database: Database): Promise<boolean> {
  await database.execute(CREATE);
  try {
    for (;;) await database.execute(INSERT);
  } catch (error) {
    if (codeOf(error) !== 'SQLITE_FULL') throw error;
    return true;
  }
}
