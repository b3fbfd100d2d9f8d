/**
 * Large responses are written in pieces of this size. Node reports a write only when all of it has been sent, so small
 * pieces show whether a slow client makes progress.
 */
const PIECE_BYTES = 64 * 1024;

export function piecesOf(content: string | Uint8Array): readonly (string | Uint8Array)[] {
  if (content.length <= PIECE_BYTES) return [content];
  const bytes = typeof content === 'string' ? Buffer.from(content) : content;
  return Array.from({ length: Math.ceil(bytes.length / PIECE_BYTES) }, (_, i) =>
    bytes.subarray(i * PIECE_BYTES, (i + 1) * PIECE_BYTES),
  );
}
