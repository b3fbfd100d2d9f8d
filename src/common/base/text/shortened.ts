/** Returns the first `length` UTF-16 units of a text, or one less if the last would be half of a character. */
export function beginningOf(text: string, length: number): string {
  const splitsPair = (text.codePointAt(length - 1) ?? 0) > 0xffff;
  return text.slice(0, splitsPair ? length - 1 : length);
}

/** Returns at most `length` characters of a text, followed by an ellipsis if it has more. */
export function shortened(text: string, length: number): string {
  return text.length > length ? `${beginningOf(text, length)}…` : text;
}

/** Like `shortened`, on one line. It looks only at the beginning of the text, which may be very long. */
export function shortenedLine(text: string, length: number): string {
  const start = text.slice(0, 2 * length);
  return shortened(start.replace(/\s+/g, ' ').trim(), length);
}
