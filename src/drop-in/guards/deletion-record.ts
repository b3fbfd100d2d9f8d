import type { Database } from '../../client/index.ts';

/** The number in the name is the version of the format. */
const TABLE =
  'CREATE TABLE IF NOT EXISTS deletion_v1 (name TEXT PRIMARY KEY, id TEXT) WITHOUT ROWID';
const HAS_TABLE = "SELECT 1 FROM sqlite_schema WHERE name = 'deletion_v1'";
const FIND = 'SELECT id FROM deletion_v1 WHERE name = ?';
const BEGIN = 'INSERT OR REPLACE INTO deletion_v1 VALUES (?, ?)';
const END = 'UPDATE deletion_v1 SET id = NULL WHERE name = ? AND id = ?';

/** What the cluster remembers of the latest deletion of a database's file. Each call may be repeated. */
export class DeletionRecord {
  readonly #records: Database;
  readonly #name: string;
  readonly #options: { readonly timeoutMs: number };

  /** `records` is the database with the records of the files, and `name` that of the deleted file. */
  constructor(records: Database, name: string, timeoutMs: number) {
    this.#records = records;
    this.#name = name;
    this.#options = { timeoutMs };
  }

  /** Returns the deletion's id, null once the old rows are gone or wanted, and undefined if none was ever recorded. */
  async read(): Promise<string | null | undefined> {
    const options = { ...this.#options, consistency: 'linearizable' } as const;
    if ((await this.#records.first(HAS_TABLE, [], options)) === undefined) return undefined;
    return (await this.#records.first<{ id: string | null }>(FIND, [this.#name], options))?.id;
  }

  async begin(id: string): Promise<void> {
    await this.#records.batch([TABLE, [BEGIN, [this.#name, id]]], 'write', this.#options);
  }

  /** Leaves a later deletion as it is. */
  async end(id: string): Promise<void> {
    if ((await this.read()) === id)
      await this.#records.execute(END, [this.#name, id], this.#options);
  }
}
