import { fromUtf8, QuorateError, SQLITE } from '../../../common/base/index.ts';
import { postgresAdvice } from '../../../common/sql/index.ts';

/** An error further into a statement gets no advice, since our tokenizer is much slower than SQLite's. */
const BYTES_BEFORE_MAX = 65_536;
const BYTES_AFTER = 256;

/** Adds the replacement to SQLite's error about PostgreSQL's SQL, for the statement at byte `start` of `text`. */
export function withPostgresAdvice(error: unknown, text: Uint8Array, start: number): unknown {
  if (!(error instanceof QuorateError) || error.rawCode !== SQLITE.ERROR) return error;
  const { code, message, rawCode, extendedCode, offset } = error;
  const at = offset ?? start;
  if (at - start > BYTES_BEFORE_MAX) return error;
  const before = fromUtf8(text.subarray(start, at));
  const after = offset === undefined ? '' : fromUtf8(text.subarray(at, at + BYTES_AFTER));
  const advice = postgresAdvice(message, before, after);
  if (advice === undefined) return error;
  return new QuorateError(code, `${message} - ${advice}`, { rawCode, extendedCode, offset });
}
