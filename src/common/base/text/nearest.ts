/** A name is suggested as a correction only if it differs from the typed name in at most this many letters. */
const DISTANCE_MAX = 2;

/** Returns the name that is most like a mistyped one; undefined if each needs more than `editsMax` changes. */
export function nearest(
  typed: string,
  names: readonly string[],
  editsMax: number = DISTANCE_MAX,
): string | undefined {
  const [best] = names
    .map((name) => ({ name, edits: distance(typed, name) }))
    .sort((a, b) => a.edits - b.edits);
  return best !== undefined && best.edits <= editsMax ? best.name : undefined;
}

/** Returns the number of letters to change, add or remove to turn one text into the other (Levenshtein). */
function distance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const change = row[j - 1] + (a[i - 1] === b[j - 1] ? 0 : 1);
      next.push(Math.min(change, row[j] + 1, next[j - 1] + 1));
    }
    row = next;
  }
  return row[b.length];
}
