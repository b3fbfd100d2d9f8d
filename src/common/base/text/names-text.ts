const SHOWN = 5;

/** Formats names for a message: the first few names, then a count of the rest. */
export function namesText(names: readonly string[]): string {
  const rest = names.length - SHOWN;
  // If only one name would be left out, show it: it is no longer than "and 1 more".
  if (rest <= 1) return names.join(', ');
  return `${names.slice(0, SHOWN).join(', ')} and ${rest} more`;
}
