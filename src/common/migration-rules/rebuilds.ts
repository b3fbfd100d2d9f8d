import { type Change, foldCase } from '../sql/index.ts';
import { listedNames, optionComments } from './file-options.ts';

/** `rebuildTable` appends this to the name of the new table. It is part of the SQL, and so of recorded checksums. */
export const REBUILT_SUFFIX = '__rebuilt';

/** A table that a script drops, and whose name it gives to another table. Positions are those of statements. */
export interface Rebuild {
  /** In lower case. */
  readonly table: string;
  /** Where the old table loses its name: at the DROP, or at a rename before it. */
  readonly vacated: number;
  readonly dropped: number;
  /** Whether the old table got its name in the script. If not, it may not exist, as with DROP TABLE IF EXISTS. */
  readonly isOwn: boolean;
}

/** Finds the rebuilds among the changes that a script's statements make to the schema, given by position. */
export function findRebuilds(changes: ReadonlyMap<number, Change>): Rebuild[] {
  /** Where each name was last given to a table. */
  const taken = new Map<string, number>();
  /** The earlier names of each renamed table, by its current name. */
  const former = new Map<string, Omit<Rebuild, 'dropped'>[]>();
  const drops: Rebuild[] = [];
  for (const [position, change] of changes) {
    if (change.kind === 'create-table') taken.set(change.table, position);
    if (change.kind !== 'drop-table' && change.kind !== 'rename-table') continue;
    const { table } = change;
    const last = { table, vacated: position, isOwn: taken.has(table) };
    const names = [...(former.get(table) ?? []), last];
    former.delete(table);
    if (change.kind === 'drop-table') {
      drops.push(...names.map((each) => ({ ...each, dropped: position })));
    } else {
      former.set(change.to, names);
      taken.set(change.to, position);
    }
  }
  return drops.filter(({ table, vacated }) => (taken.get(table) ?? -1) > vacated);
}

/** Returns the tables that the option `recreate` names, in lower case. It may also stand between statements. */
export function recreatedTables(
  sql: string,
  rebuilds: readonly Rebuild[],
  isLenient: boolean,
): Set<string> {
  const names = optionComments(sql).flatMap(({ key, value, start }) => {
    if (key !== 'recreate') return [];
    // `rebuildTable` does not quote the name, whatever characters it has.
    const named = rebuilds.filter(({ table }) => table === foldCase(value));
    if (!isLenient) return named.length > 0 ? value : listedNames(value);
    // In a lenient file no other form has an effect, since a later file of its history may create the same indexes.
    const beginsLine = start === 0 || sql[start - 1] === '\n';
    return beginsLine && named.some(({ vacated, dropped }) => vacated === dropped) ? value : [];
  });
  return new Set(names.map(foldCase));
}
