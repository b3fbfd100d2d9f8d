import { type Rename, sameName } from '../../common/sql/index.ts';
import type { CallOptions, Database } from '../types/index.ts';
import { isMissingInternalTable } from './internal-tables.ts';
import type { CoordinationDatabase } from './lease.ts';
import type { LoggedRow } from './row-reader.ts';

/**
 * The migrations whose old names are still served, the oldest first (`core/schema/migration/renames`). `known` is the
 * newest schema version of the declaration ?1, or NULL if that declares nothing for the namespace. `oldest` is that of
 * the oldest running release that lacks a rename.
 */
const RENAMES = `
  select json_extract(h.x, '$.renames') as renames, h.version, (
    select ifnull(json_extract(m.body, '$.base.version'), 0)
      + (select count(*) from json_each(m.body, '$.entries') where json_extract(value, '$.kind') <> 'contract')
    from __quorate_schema_declaration d, json_each(d.body) n, __quorate_schema_manifest m
    where d.id = ?1 and n.key = h.ns and m.digest = n.value
  ) as known, (
    select json_extract(n.value, '$[1][#-1]') from __quorate_schema_control c, json_each(c.value) n
    where c.ns = '' and c.key = 'older-releases' and json_extract(n.value, '$[0]') = h.ns
  ) as oldest
  from __quorate_schema_state s cross join __quorate_schema_history h
  where json_extract(s.x, '$.renamed.version') = s.floor and h.ns = s.ns
    and h.version > json_extract(s.x, '$.renamed.floor') and renames is not null order by h.seq`;

interface RenamesRow {
  readonly renames: string;
  readonly version: number;
  readonly known: number | null;
  readonly oldest: number | null;
}

/** A database whose changes are followed. */
export type WatchedDatabase = Database & Pick<CoordinationDatabase, 'declared'>;

/** Which names of a rename a listener has. One of an unknown release has both, while an older release runs. */
type Use = 'old' | 'both' | 'new';

/** A table or column, with all names that it has had and those that the listener uses. The newest are last. */
interface Named {
  all: readonly string[];
  used: readonly string[];
  /** The renamed columns of a table. */
  readonly columns: Named[];
}

/** Translates between the stored names, in which the database reports changes, and the names of a listener. */
export class FeedNames {
  readonly #tables: Named[] = [];

  /** Reads the names of a listener of `database`, through `reader`. */
  static async read(
    database: WatchedDatabase,
    reader: Pick<Database, 'query'>,
    call: CallOptions = {},
  ): Promise<FeedNames> {
    const declaration = database.declared?.declaration ?? '';
    const options = { ...call, rows: 'plain', integers: 'auto' } as const;
    const rows = await reader.query<RenamesRow>(RENAMES, [declaration], options).catch((error) => {
      // The database has no migrations.
      if (isMissingInternalTable(error)) return [];
      throw error;
    });
    const names = new FeedNames();
    for (const row of rows) {
      const renames: Rename[] = JSON.parse(row.renames);
      for (const rename of renames.reverse()) names.#add(rename, useOf(row));
    }
    return names;
  }

  #add({ table, from, to }: Rename, use: Use): void {
    const siblings = table === undefined ? this.#tables : findOrAdd(this.#tables, table).columns;
    const named = findOrAdd(siblings, from);
    named.all = [...named.all, to];
    if (use !== 'old') named.used = use === 'both' ? [...named.used, to] : [to];
  }

  /** Returns the stored name of a table that the listener names. */
  stored(table: string): string {
    return this.#tables.find(({ used }) => has(used, table))?.all.at(-1) ?? table;
  }

  /** Returns the listener's names for a stored table, the newest last. */
  namesOf(stored: string): readonly string[] {
    return this.#table(stored)?.used ?? [stored];
  }

  /** Finds a table by any of its names, since it may have been renamed after the listener has begun. */
  #table(name: string): Named | undefined {
    return this.#tables.find(({ all }) => has(all, name));
  }

  /** Returns the listener's name for a stored table: the one among `given`, or else the newest. */
  nameOf(stored: string, given: readonly string[]): string {
    const { all = [], used = [stored] } = this.#table(stored) ?? {};
    return all.find((name) => has(given, name)) ?? used[used.length - 1];
  }

  /** Returns a row of a stored table with the listener's names. The row may have been logged under earlier ones. */
  row(stored: string, row: LoggedRow | null): LoggedRow | null {
    const renamed = this.#table(stored)?.columns ?? [];
    if (row === null || renamed.length === 0) return row;
    // A row with two names of one column was logged while one of them belonged to another column.
    const keys = Object.keys(row);
    const columns = renamed.filter(({ all }) => keys.filter((key) => all.includes(key)).length < 2);
    const entries = Object.entries(row).flatMap(([column, value]) => {
      const names = columns.find(({ all }) => all.includes(column))?.used ?? [column];
      return names.map((name) => [name, value] as const);
    });
    return Object.fromEntries(entries);
  }
}

function useOf({ version, known, oldest }: RenamesRow): Use {
  if (known !== null) return known < version ? 'old' : 'new';
  return oldest !== null && oldest < version ? 'both' : 'new';
}

function has(names: readonly string[], name: string): boolean {
  return names.some((each) => sameName(each, name));
}

/** Returns the table or column whose newest name this is. */
function findOrAdd(list: Named[], name: string): Named {
  const known = list.find(({ all }) => has(all.slice(-1), name));
  if (known !== undefined) return known;
  const named = { all: [name], used: [name], columns: [] };
  list.push(named);
  return named;
}
