/*
 * Serves stored data: releases up to 0.1.0 build 4 made three migrations of a `change=` that only renames: NAME,
 * NAME.fill and NAME.drop. A database that has applied the first of them continues with these, and they keep their
 * places in its history.
 */

/** An entry of an instance's list. A rename has its three steps in `formerly`. */
interface Listed<E> {
  readonly name: string;
  readonly formerly?: readonly E[] | undefined;
}

/** Returns the renames of a list that an older version would have applied in three steps, in their order. */
export function formerRenames<E extends Listed<E>>(entries: readonly E[]): E[] {
  return entries.filter(({ formerly }) => formerly !== undefined);
}

/** Returns a list in which the renames with these names are replaced by their three steps. */
export function withThreeSteps<E extends Listed<E>>(
  entries: readonly E[],
  names: ReadonlySet<string>,
): E[] {
  const replaced = formerRenames(entries).filter(({ name }) => names.has(name));
  const byName = new Map(replaced.map(({ name, formerly = [] }) => [name, formerly]));
  const parts = new Set([...byName.values()].flat().map(({ name }) => name));
  return entries.flatMap((each) => byName.get(each.name) ?? (parts.has(each.name) ? [] : [each]));
}

/**
 * Returns a function that resolves the name of a migration, as `after` and `servesFrom` give it. The name of a step
 * that a rename no longer has stands for the rename.
 */
export function nameResolver<E extends Listed<E>>(entries: readonly E[]): (name: string) => string {
  const present = new Set(entries.map(({ name }) => name));
  const renames = new Map(
    formerRenames(entries).flatMap(({ name, formerly = [] }) => {
      return formerly.map((part) => [part.name, name] as const);
    }),
  );
  return (name) => (present.has(name) ? name : (renames.get(name) ?? name));
}
