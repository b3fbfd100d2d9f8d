/**
 * Returns the rows that an INSERT has stored or skipped, in the order of its values. `stored` are the rows that it has
 * returned, which lack the skipped ones. `found` are those of a repetition that skips none, and was rolled back.
 *
 * That repetition has inserted a row anew if nothing in it is unique, as with NULL in a unique column. Such rows have got
 * the highest values in the generated column `id`, and are replaced by their stored counterparts.
 */
export function withStoredIds<R extends object>(
  found: readonly R[],
  stored: readonly R[],
  id: keyof R,
): R[] {
  const ids = new Set(found.map((row) => row[id]));
  const missed = stored.filter((row) => !ids.has(row[id]));
  const highest = [...ids].sort((a, b) => Number(a) - Number(b)).slice(ids.size - missed.length);
  const counterparts = new Map(highest.map((value, i) => [value, missed[i]]));
  return found.map((row) => counterparts.get(row[id]) ?? row);
}
