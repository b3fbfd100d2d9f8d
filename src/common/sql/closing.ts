/** Maps the opening delimiter of a string, a quoted name or a comment to its closing delimiter. */
export const CLOSING: ReadonlyMap<string, string> = new Map([
  ["'", "'"],
  ['"', '"'],
  ['`', '`'],
  ['[', ']'],
  ['--', '\n'],
  ['/*', '*/'],
]);

/** Returns the index after the next delimiter `closing`, or −1. A doubled quote is an escape and is skipped. */
export function closingEnd(text: string, from: number, closing: string): number {
  const isQuote = CLOSING.get(closing) === closing;
  let end = text.indexOf(closing, from);
  while (isQuote && end >= 0 && text[end + 1] === closing) end = text.indexOf(closing, end + 2);
  return end < 0 ? -1 : end + closing.length;
}
