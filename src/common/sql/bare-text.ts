import { piecesOf } from './tokenizer.ts';

/** Returns SQL without comments and with single spaces, so that texts with the same tokens become equal. */
export function bareText(text: string): string {
  const pieces = Array.from(piecesOf(text), (piece) => piece.text);
  while (pieces.at(-1) === ';') pieces.pop();
  return pieces.join(' ');
}
