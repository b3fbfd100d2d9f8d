/*
 * Two branches add a migration each, and two databases apply them in different orders. A database keeps its order,
 * because its hash chain depends on it, so the list follows the database. The leader and the fence then see nothing unusual.
 */

/** Two migrations of which the second was applied first, although it is listed later. */
export type Swap = readonly [overtaken: string, overtaking: string];

/** The start of the keys under which a database stores the other orders that it accepts. */
export const ACCEPTED_ORDER = 'accept-order ';

/**
 * Moves migrations forward until the numbered ones begin with `order`. Contracts and tasks are never moved forward, so
 * they still come after all that they wait for.
 */
export function inOrder<E extends { readonly name: string }>(
  entries: readonly E[],
  order: readonly string[],
  isNumbered: (entry: E) => boolean,
): E[] {
  const rest = [...entries];
  const sorted = order.flatMap((name) => {
    const at = rest.findIndex((each) => each.name === name);
    if (at < 0) return [];
    return at === rest.findIndex(isNumbered) ? rest.splice(0, at + 1) : rest.splice(at, 1);
  });
  return [...sorted, ...rest];
}

/** Returns the pairs of names that `applied` has in another order than `declared`. Both have the same names. */
export function swapsBetween(declared: readonly string[], applied: readonly string[]): Swap[] {
  const rest = [...declared];
  return applied.flatMap((name) => {
    const at = rest.indexOf(name);
    rest.splice(at, 1);
    return rest.slice(0, at).map((overtaken): Swap => [overtaken, name]);
  });
}
