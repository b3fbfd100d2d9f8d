import type { Snapshot } from './snapshot.ts';

const PARENTS = 'select inhparent as parent, inhrelid as child from pg_inherits';

/** Where the rows are that a plain SELECT shows in a table. All numbers are OIDs of tables. */
export interface Family {
  /** The table itself, its partitions, and the inheriting tables whose rows are imported with it. */
  readonly parts: readonly number[];
  /** The inheriting tables whose rows go into another imported table. */
  readonly importedApart: readonly number[];
}

/** Which tables inherit from which. A row is imported into the nearest imported table that shows it, so none is lost. */
export class Inheritance {
  readonly #children: ReadonlyMap<number, readonly { readonly child: number }[]>;

  private constructor(links: readonly { parent: number; child: number }[]) {
    this.#children = Map.groupBy(links, ({ parent }) => parent);
  }

  static async read(snapshot: Snapshot): Promise<Inheritance> {
    return new Inheritance(await snapshot.rows(PARENTS));
  }

  familyOf(table: number, imported: ReadonlySet<number>): Family {
    const all = this.#withDescendants([table]);
    const apart = this.#withDescendants(
      [...all.intersection(imported)].filter((oid) => oid !== table),
    );
    return { parts: [...all.difference(apart)], importedApart: [...apart] };
  }

  #withDescendants(tables: readonly number[]): Set<number> {
    const found = new Set(tables);
    for (const oid of found)
      for (const { child } of this.#children.get(oid) ?? []) found.add(child);
    return found;
  }
}
