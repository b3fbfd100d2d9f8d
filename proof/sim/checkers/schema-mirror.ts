import { type LogIndex, SeededRandom } from '../../../src/common/base/index.ts';
import {
  CHANGE_PREFIX,
  digestOf,
  type ManifestEntry,
  parseManifest,
} from '../../../src/common/migration-rules/index.ts';
import { canonicalSchema, quoteIdentifier } from '../../../src/common/sql/index.ts';
import type { FramesCommand } from '../../../src/common/wire/index.ts';
import { type Connection, Engine } from '../../../src/core/engine/index.ts';
import { PageStore, SlotArena, sizeAfterUpdate } from '../../../src/core/pages/index.ts';
import { type Cell, EMPTY_VIEW, type SchemaView, type ViewState } from './schema-view.ts';

const CLOCK = { wallMs: () => 0 };
const HAS_TABLES = "select 1 from sqlite_schema where name = '__quorate_schema_fence'";

/** A separate replica that applies committed entries and is examined after each. */
export class SchemaMirror {
  readonly #store = new PageStore(new SlotArena());
  readonly #database: string;
  readonly #connection: Connection;
  readonly #manifests = new Map<string, readonly ManifestEntry[]>();

  constructor(module: WebAssembly.Module, database: string) {
    this.#database = database;
    const engine = new Engine(module, { clock: CLOCK, random: new SeededRandom(1) });
    this.#connection = engine.open(this.#store, { readOnly: true });
  }

  /**
   * Must be called in the order of indexes, once for each. Returns false if the entry does not concern the database.
   */
  apply(index: LogIndex, command: FramesCommand): boolean {
    if (command.database !== this.#database) return false;
    const { pages } = sizeAfterUpdate(command, this.#store.published.pages);
    this.#store.apply(command, pages, index);
    return true;
  }

  /**
   * Returns the content of the database. The names of the application's tables are those of the workload `upgrades`.
   */
  view(): SchemaView {
    const { index } = this.#store.published;
    const tables = this.#tables();
    const person = tables.get('person');
    const filling = person?.includes('touched') === true;
    const shown = {
      ...EMPTY_VIEW,
      index,
      ...this.#schema(),
      counts: this.#counts([...tables.keys()]),
      danglingReferences: this.#rows('pragma foreign_key_check').length,
      trail: tables.has('trail')
        ? this.#rows('select release from trail order by id').map(([release]) => String(release))
        : [],
      touched: new Map(
        (filling ? this.#rows('select id, touched from person') : []).map(([id, touched]) => [
          Number(id),
          Number(touched),
        ]),
      ),
      unfilled: filling ? this.#count('select count(*) from person where name is null') : 0,
      totals: this.#totals(),
    };
    if (this.#rows(HAS_TABLES).length === 0) return shown;
    return { ...shown, ...this.#migrations() };
  }

  #tables(): Map<string, string> {
    const rows = this.#rows(
      "select name, sql from sqlite_schema where type = 'table' and name not like 'sqlite%' and name not like '\\_\\_quorate%' escape '\\'",
    );
    const own = rows.filter(([name]) => !String(name).startsWith(CHANGE_PREFIX));
    return new Map(own.map(([name, sql]) => [String(name), String(sql)]));
  }

  /** While a column change still has its table of stale rows, the new column is not complete. */
  #totals(): Map<string, number> {
    const columns = this.#rows("select name from pragma_table_info('product')").flat();
    const isFilling =
      this.#count(`select 1 from sqlite_schema where name glob '${CHANGE_PREFIX}*_stale'`) > 0;
    const totals = new Map<string, number>();
    if (columns.includes('price'))
      totals.set('price', this.#count('select sum(price * 100) from product'));
    if (columns.includes('cents') && !isFilling)
      totals.set('cents', this.#count('select sum(cents) from product'));
    return totals;
  }

  #counts(tables: readonly string[]): Map<string, number> {
    return new Map(
      tables.map((name) => [name, this.#count(`select count(*) from ${quoteIdentifier(name)}`)]),
    );
  }

  #schema(): Pick<SchemaView, 'schema' | 'fingerprint'> {
    const connection = this.#connection;
    return {
      schema: schemaIn(connection, CHANGE_PREFIX),
      fingerprint: digestOf(schemaIn(connection)),
    };
  }

  #migrations() {
    const members = this.#rows(
      "select id, kind, manifest, state, release from __quorate_schema_member where ns = 'app'",
    );
    const jobs = this.#rows(
      "select name, attempts, after_key from __quorate_schema_job where ns = 'app'",
    );
    const policy = this.#rows(
      "select value from __quorate_schema_control where ns = '' and key = 'undeclared'",
    );
    const history = this.#rows(
      "select version, name, kind, checksum, chain, run_id from __quorate_schema_history where ns = 'app' order by seq",
    );
    return {
      state: this.#state(),
      history: history.map(([version, name, kind, checksum, chain, run]) => ({
        version: Number(version),
        name: String(name),
        kind: String(kind),
        checksum: String(checksum),
        chain: String(chain),
        run: String(run),
      })),
      members: members.map(([id, kind, manifest, state, release]) => ({
        id: String(id),
        kind: String(kind),
        manifest: String(manifest),
        state: String(state),
        release: String(release),
      })),
      manifests: this.#knowledge(),
      jobs: jobs.map(([name, attempts, after]) => ({
        name: String(name),
        attempts: Number(attempts),
        after,
      })),
      undeclared: String(policy[0]?.[0] ?? 'allow'),
    };
  }

  #state(): ViewState | undefined {
    const row = this.#rows(
      "select version, floor, chain, fingerprint, gen, phase, x from __quorate_schema_state where ns = 'app'",
    )[0];
    if (row === undefined) return undefined;
    const [version, floor, chain, fingerprint, generation, phase, x] = row;
    return {
      version: Number(version),
      floor: floorIn(Number(floor), String(x)),
      chain: String(chain),
      fingerprint: String(fingerprint),
      generation: Number(generation),
      phase: String(phase),
      contracts: contractsIn(String(x)),
    };
  }

  /** The content of a digest never changes. */
  #knowledge(): ReadonlyMap<string, readonly ManifestEntry[]> {
    for (const [digest, body] of this.#rows('select digest, body from __quorate_schema_manifest')) {
      const key = String(digest);
      if (this.#manifests.has(key)) continue;
      this.#manifests.set(key, parseManifest(String(body)).manifest.entries);
    }
    return this.#manifests;
  }

  #count(sql: string): number {
    return Number(this.#rows(sql)[0]?.[0] ?? 0);
  }

  #rows(sql: string): Cell[][] {
    return rowsOf(this.#connection, sql);
  }
}

function rowsOf(connection: Connection, sql: string): Cell[][] {
  const statement = connection.prepare(sql);
  if (statement === undefined) return [];
  try {
    const rows: Cell[][] = [];
    while (statement.step()) {
      rows.push(Array.from({ length: statement.columnCount }, (_, i) => cell(statement.value(i))));
    }
    return rows;
  } finally {
    statement.release();
  }
}

/** Returns the canonical text of the schema without the engine's own tables, and without names that begin as `leftOut`. */
export function schemaIn(connection: Connection, ...leftOut: string[]): string {
  const prefixes = ['sqlite_', '__quorate_', ...leftOut];
  const rows = rowsOf(
    connection,
    'select type, name, tbl_name, sql from sqlite_schema where sql is not null',
  );
  return canonicalSchema(
    rows
      .map((row) => row.map(String))
      .map(([type, name, table, sql]) => [type, name, table, sql] as const)
      .filter(([, name]) => !prefixes.some((prefix) => name.startsWith(prefix))),
  );
}

function cell(value: unknown): Cell {
  if (typeof value === 'string' || typeof value === 'number' || typeof value === 'bigint') {
    return value;
  }
  return value instanceof Uint8Array ? value : null;
}

/** Returns the contracts in the column `x` of the state. */
export function contractsIn(x: string): Record<string, string> {
  const more: unknown = JSON.parse(x);
  if (typeof more !== 'object' || more === null || !('contracts' in more)) return {};
  const { contracts } = more;
  if (typeof contracts !== 'object' || contracts === null) return {};
  return Object.fromEntries(Object.entries(contracts).map(([name, sum]) => [name, String(sum)]));
}

/** Returns the floor for nodes that serve old names. The column has the one for nodes that do not. */
export function floorIn(column: number, x: string): number {
  const { renamed }: { renamed?: { version: number; floor: number } } = JSON.parse(x);
  return renamed?.version === column ? renamed.floor : column;
}
