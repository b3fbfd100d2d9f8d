import type { AnyDatabase, CallOptions, Executor, PlainRow } from '../client/index.ts';
import { ignoreFailure } from '../common/base/index.ts';
import { MIGRATION_KINDS, TABLES_EXIST } from '../common/migration-rules/index.ts';
import type { Migrations, RecordedMigration } from './define.ts';

const HISTORY = `select seq, name, kind, version, checksum, chain, run_id as run,
  json_extract(x, '$.bare."' || checksum || '"') as bare
  from __quorate_schema_history where ns = ?1 and seq > ?2 order by seq`;
const TOKEN = 'select hex(token) as token from __quorate_schema_fence';
const TOKEN_MS = 1_000;

/** An applied migration. `chain` is the combined hash of all migrations up to it. */
export type HistoryRow = RecordedMigration & {
  readonly chain: string;
  readonly isBaseline?: boolean;
};

/** Reads a database's history of applied migrations incrementally. */
export class RecordedHistory {
  readonly #database: AnyDatabase;
  /** For each namespace, the sequence number (`seq`) of the newest row of the migration history read so far. */
  readonly #read = new Map<string, number>();

  constructor(database: AnyDatabase) {
    this.#database = database;
  }

  /**
   * Reads, from the nearest node, a token that changes whenever the migration bookkeeping tables change. An instance
   * that waits for a migration can poll it cheaply. Returns undefined if the read fails.
   */
  async token(): Promise<string | undefined> {
    const near = { consistency: 'local', timeoutMs: TOKEN_MS } as const;
    const row = await this.#database.first<{ token: string }>(TOKEN, [], near).catch(ignoreFailure);
    return row?.token;
  }

  /**
   * Updates `lists` in place with the kinds and checksums that the database stored for applied migrations, and returns
   * whether any changed. `rereadAll` rereads the whole history, in case old rows were edited. Throws QuorateError.
   */
  async syncLists(lists: Migrations[], rereadAll: boolean, call?: CallOptions): Promise<boolean> {
    let changed = false;
    for (const [i, each] of lists.entries()) {
      const after = rereadAll ? 0 : (this.#read.get(each.namespace) ?? 0);
      const rows = await historyOf(this.#database, each.namespace, after, call);
      this.#read.set(each.namespace, rows.at(-1)?.seq ?? after);
      lists[i] = each.asRecorded(rows);
      changed ||= lists[i] !== each;
    }
    return changed;
  }
}

/** Returns the applied migrations of a namespace whose `seq` is above `after`, in order. Throws QuorateError. */
export async function historyOf(
  database: Executor<PlainRow>,
  namespace: string,
  after = 0,
  call?: CallOptions,
): Promise<readonly (HistoryRow & { readonly seq: number })[]> {
  if (after === 0 && (await database.first(TABLES_EXIST, [], call)) === undefined) return [];
  const rows = await database.query(HISTORY, [namespace, after], call);
  return rows.map(({ seq, name, kind, version, checksum, chain, run, bare }) => ({
    seq: Number(seq),
    name: String(name),
    kind: MIGRATION_KINDS.find((each) => each === kind) ?? 'breaking',
    version: Number(version),
    checksum: String(checksum),
    chain: String(chain),
    isBaseline: run === 'baseline',
    bare: bare === null ? undefined : String(bare),
  }));
}
