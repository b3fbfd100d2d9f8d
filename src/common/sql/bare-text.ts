import { piecesOf } from './tokenizer.ts';

/** Returns an SQL text without comments and with single spaces: the same for texts that SQLite cannot tell apart. */
export function bareText(text: string): string {
  const pieces = Array.from(piecesOf(text), (piece) => piece.text);
  while (pieces.at(-1) === ';') pieces.pop();
  return pieces.join(' ');
}
