import { valueLines } from '../common/base/index.ts';
import { UsageError } from './command-input.ts';

/** Returns the one access token in the text of a file or variable. Throws UsageError, which never quotes the text. */
export function clientTokenIn(text: string, source: string): string {
  const lines = valueLines(text);
  if (lines.length === 1) return lines[0].value;
  throw new UsageError(`${source} must contain exactly one token`);
}

/** Throws UsageError if a token stands where the name of its file belongs, before another message can quote it. */
export function checkTokenPath(path: string, source: string): string {
  if (!/quorate_[0-9a-f]{16}_/.test(path)) return path;
  throw new UsageError(
    `${source} takes the name of a file, not the token itself: put the token into a file, or into QUORATE_TOKEN`,
  );
}
