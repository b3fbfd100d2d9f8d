/** Returns at most `length` characters of a text, followed by an ellipsis if it has more. */
export function shortened(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length)}…` : text;
}

/** Like `shortened`, on one line. It looks only at the beginning of the text, which may be very long. */
export function shortenedLine(text: string, length: number): string {
  const start = text.slice(0, 2 * length);
  return shortened(start.replace(/\s+/g, ' ').trim(), length);
}
