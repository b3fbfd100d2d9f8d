const SHOWN = 5;

/** Formats names for a message: the first few names, then a count of the rest. */
export function namesText(names: readonly string[]): string {
  const rest = names.length - SHOWN;
  // If only one name would be left out, show it: it is no longer than "and 1 more".
  if (rest <= 1) return names.join(', ');
  return `${names.slice(0, SHOWN).join(', ')} and ${rest} more`;
}

/** Joins the first `shown` items for a message, and counts the rest. */
export function firstFew<T>(
  items: readonly T[],
  shown: number,
  format: (item: T) => string = String,
): string {
  const more = items.length > shown ? `; and ${items.length - shown} more` : '';
  return items.slice(0, shown).map(format).join('; ') + more;
}
