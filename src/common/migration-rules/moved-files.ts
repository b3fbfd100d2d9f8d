/*
 * `drizzle-kit up` moves `0000_first.sql` to `20260101120000_first/migration.sql`: it replaces what stands before the
 * first underscore by the journal's time. A database keeps the names and the order that it has recorded, because its
 * hash chain depends on them, so the list follows the database. That also works in reverse, for a release from before
 * the move. Checksums are compared afterwards as always. The same goes for a file that has got another number in a merge.
 */

/** An entry of an instance's list. Only Drizzle's migrations have `origin.when`. */
interface Listed {
  readonly name: string;
  readonly after?: readonly string[] | undefined;
  readonly origin?:
    | { readonly source?: string | undefined; readonly when?: number | undefined }
    | undefined;
}

interface List<E> {
  readonly entries: readonly E[];
  readonly servesFrom?: string | undefined;
}

interface MovedList<E> extends List<E> {
  /** The recorded name of each moved file, by its name in the given list. */
  readonly names: ReadonlyMap<string, string>;
}

type History = readonly { readonly name: string; readonly version: number }[];

/**
 * Returns a list with Drizzle's migrations under the names that a database has recorded for them, and in its order;
 * undefined if no file was moved. `history` must be complete, or an applied migration would pass for a moved one.
 * `isRenumbered` says whether any other migration is the one that was recorded under a name with the same title.
 */
export function withRecordedNames<E extends Listed>(
  list: List<E>,
  history: History,
  isRenumbered: (entry: E, recorded: string) => boolean,
): MovedList<E> | undefined {
  const names = recordedNames(list.entries, history, isRenumbered);
  if (names.size === 0) return undefined;
  const renamed = (name: string): string => names.get(name) ?? name;
  const entries = list.entries.map((entry) => {
    return { ...entry, name: renamed(entry.name), after: entry.after?.map(renamed) };
  });
  const servesFrom = list.servesFrom && renamed(list.servesFrom);
  const moved = list.entries.flatMap(({ name, origin }) =>
    origin?.when === undefined ? [] : (names.get(name) ?? []),
  );
  return { entries: inRecordedOrder(entries, history, new Set(moved)), servesFrom, names };
}

/**
 * Lets the `moved` files swap places until they are in the order of the history. After a merge, the times in a journal
 * need not ascend. The steps of a column change come from one file, and stay together.
 */
function inRecordedOrder<E extends Listed>(
  entries: readonly E[],
  history: History,
  moved: ReadonlySet<string>,
): E[] {
  const files: E[][] = [];
  for (const [i, entry] of entries.entries()) {
    const source = entry.origin?.source;
    if (source === undefined || source !== entries[i - 1]?.origin?.source) files.push([]);
    files[files.length - 1].push(entry);
  }
  const versions = new Map(history.map(({ name, version }) => [name, version]));
  /** 0 for a file that keeps its place, as a `contract` does. */
  const versionOf = ([{ name }]: readonly Listed[]): number =>
    moved.has(name) ? (versions.get(name) ?? 0) : 0;
  const sorted = files.filter((file) => versionOf(file) > 0);
  sorted.sort((a, b) => versionOf(b) - versionOf(a));
  return files.flatMap((file) => (versionOf(file) > 0 ? sorted.pop() : undefined) ?? file);
}

/** Maps declared names that the history lacks to recorded names that the list lacks. Equal titles pair up in order. */
function recordedNames<E extends Listed>(
  entries: readonly E[],
  history: History,
  isRenumbered: (entry: E, recorded: string) => boolean,
): ReadonlyMap<string, string> {
  const declared = new Set(entries.map(({ name }) => name));
  const recorded = new Set(history.map(({ name }) => name));
  const unknown = [...recorded].filter((name) => !declared.has(name));
  const names = new Map<string, string>();
  for (const entry of entries) {
    if (recorded.has(entry.name)) continue;
    const at = unknown.findIndex((name) => {
      if (titleOf(name) !== titleOf(entry.name)) return false;
      return entry.origin?.when !== undefined || isRenumbered(entry, name);
    });
    if (at >= 0) names.set(entry.name, unknown.splice(at, 1)[0]);
  }
  return names;
}

function titleOf(name: string): string {
  return name.slice(name.indexOf('_') + 1);
}
