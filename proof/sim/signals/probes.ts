import type { Database } from '../../../src/client/index.ts';
import { QuorateError } from '../../../src/common/base/index.ts';
import { Violation } from '../invariants/violation.ts';

/** Probes have a database of their own, because some workloads keep the write lock for long on purpose. */
export const PROBED_DATABASE = 'probed';

export const PROBED_TABLE = 'CREATE TABLE IF NOT EXISTS probes (id INTEGER PRIMARY KEY, v)';
export const WRITE = 'INSERT INTO probes VALUES (0, 0) ON CONFLICT DO UPDATE SET v = v + 1';

/** Enough for an election, but not for the promotion of a stand-by, which would hide a wrong count of voters. */
const PROBE_MS = 8_000;
/** An election and a write make this many disk calls one after another at most, with those of a new segment. */
const DISK_CALLS = 16;

/** Returns how long a probe may take if each call of a disk takes up to `diskCallMs`. */
export function probeMs(diskCallMs = 0): number {
  return PROBE_MS + DISK_CALLS * diskCallMs;
}

/** Something that the product says or promises, and the rule that is broken if it is untrue. */
export interface Claim {
  readonly rule: string;
  readonly text: string;
}

export function expectRead(database: Database, claim: Claim, timeoutMs: number): Promise<void> {
  return expectSuccess(
    database.query('SELECT v FROM probes WHERE id = 0', [], { timeoutMs }),
    'read',
    claim,
  );
}

export function expectWrite(database: Database, claim: Claim, timeoutMs: number): Promise<void> {
  return expectSuccess(database.execute(WRITE, [], { timeoutMs }), 'write', claim);
}

/** Writes a value that no replica has had before. */
export async function writeMarker(database: Database, marker: number): Promise<void> {
  await database.execute('INSERT OR REPLACE INTO probes VALUES (-1, ?)', [marker]);
}

/** Reads the marker at each level, in new sessions, both with a single statement and in a transaction. */
export async function expectMarker(
  database: Database,
  marker: number,
  claim: Claim,
): Promise<void> {
  const sql = 'SELECT v FROM probes WHERE id = -1';
  for (const consistency of ['linearizable', 'lease', 'session', 'local'] as const) {
    const options = { timeoutMs: PROBE_MS, consistency };
    const read = async (): Promise<void> => {
      const single = await database.session().execute(sql, [], options);
      const batch = await database.session().batch([sql], 'read', options);
      const found = [single, ...batch].map(({ rows }) => rows[0]?.v ?? 'nothing');
      if (found.every((value) => value === marker)) return;
      const failure = `${consistency} reads return ${found.join(' and ')} instead of ${marker}`;
      throw new Violation(claim.rule, `${claim.text}, but ${failure}`);
    };
    await expectSuccess(read(), `${consistency} read`, claim);
  }
}

async function expectSuccess(call: Promise<unknown>, what: string, claim: Claim): Promise<void> {
  try {
    await call;
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    const failure = `a ${what} fails with ${error.code}: ${error.message}`;
    throw new Violation(claim.rule, `${claim.text}, but ${failure}`);
  }
}
