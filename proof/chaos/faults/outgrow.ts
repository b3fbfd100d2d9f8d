import type { Database } from '../../../src/client/index.ts';
import { codeOf } from '../../../src/common/base/index.ts';
import { eventually } from '../waiting.ts';
import type { Fault } from './fault.ts';

export const BALLAST_DATABASE = 'ballast';
/** Faults of the network go on meanwhile, so each step may have to be repeated. */
const STEP_LIMIT_MS = 60_000;
const CREATE = 'CREATE TABLE IF NOT EXISTS ballast (x)';
const INSERT = 'INSERT INTO ballast VALUES (randomblob(300000))';
const REMEDY = [
  'SELECT count(*) FROM ballast',
  'DELETE FROM ballast WHERE rowid < 4',
  'DROP TABLE IF EXISTS ballast',
  'VACUUM',
  CREATE,
  INSERT,
];

/** Writes incompressible data until the cluster refuses it. Deleting it again must be all that the cluster needs. */
export const outgrow: Fault = async ({ fleet, note }) => {
  if (fleet.machines.some(({ disk, kind }) => disk === undefined || kind === 'c')) return undefined;
  const { client, close } = fleet.client('ballast');
  const database = client.database(BALLAST_DATABASE);
  const cure = async (): Promise<void> => {
    try {
      for (const sql of REMEDY) await step(database, sql);
    } finally {
      await close();
    }
    note('the data is deleted, and writes work');
  };
  note('the data grows until it fills the disks');
  try {
    await fill(database);
  } catch (error) {
    // Data that stayed would make every later check fail too, and hide this finding among theirs.
    await cure().catch(() => undefined);
    throw error;
  }
  note('the data has filled the disks');
  return cure;
};

function step(database: Database, sql: string): Promise<void> {
  return eventually(`"${sql}" to succeed`, STEP_LIMIT_MS, () =>
    database.execute(sql).then(() => true),
  );
}

/** Only each row has a time limit, since the time for all of them depends on the disks' size and the host's speed. */
async function fill(database: Database): Promise<void> {
  await step(database, CREATE);
  let isFull = false;
  while (!isFull) {
    await eventually('another row or SQLITE_FULL', STEP_LIMIT_MS, async () => {
      await database.execute(INSERT).catch((error: unknown) => {
        if (codeOf(error) !== 'SQLITE_FULL') throw error;
        isFull = true;
      });
      return true;
    });
  }
}
