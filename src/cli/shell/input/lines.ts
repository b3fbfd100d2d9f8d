import { isBlank, tokens } from '../../../common/sql/index.ts';
import { UndecodableFile } from '../../loading/encoding.ts';

/** Lines that arrived together, without their line endings. */
export interface LineGroup {
  readonly lines: readonly string[];
  /** Line number of the first line in this group. */
  readonly first: number;
}

/**
 * Splits a stream of text into lines. If the first line ends with CRLF, a CR before any LF is part of the line ending;
 * otherwise it is data. Throws UndecodableFile, with `name` in its message, if lines end with CR alone.
 */
export async function* linesOf(
  pieces: AsyncIterable<string>,
  name: string,
): AsyncGenerator<LineGroup, void, undefined> {
  let ending: string | undefined;
  let first = 1;
  /** Chunks of the current line, whose line break has not arrived yet. */
  let begun: string[] = [];
  const finished = (line: string): string =>
    ending === '\r\n' && line.endsWith('\r') ? line.slice(0, -1) : line;
  for await (const piece of pieces) {
    if (piece === '') continue;
    const lines = piece.split('\n');
    const rest = lines.pop() ?? '';
    if (lines.length > 0) {
      lines[0] = begun.join('') + lines[0];
      begun = [];
      ending ??= endingOf(lines[0], name);
      yield { lines: lines.map(finished), first };
      first += lines.length;
    }
    if (rest !== '') begun.push(rest);
  }
  if (begun.length === 0) return;
  const last = begun.join('');
  ending ??= endingOf(last, name);
  yield { lines: [finished(last)], first };
}

/**
 * Returns how the first line ends. A file whose lines end with CR alone is all one line, in which a comment would silently
 * hide the rest. So a CR within that line is refused, unless it is in quotes.
 */
function endingOf(line: string, name: string): string {
  const inner = line.trimEnd();
  for (const token of inner.includes('\r') ? tokens(inner) : []) {
    if (!isBlank(token) || !inner.slice(token.start, token.end).includes('\r')) continue;
    throw new UndecodableFile(
      `${name} has lines that end with CR alone; save the file with LF or CR LF as line ends`,
    );
  }
  return line.endsWith('\r') ? '\r\n' : '\n';
}

/** Joins a statement into one line. Drops `--` comments, which would otherwise hide the rest of the line. */
export function onOneLine(text: string): string {
  let line = '';
  for (const token of tokens(text)) {
    const piece = text.slice(token.start, token.end);
    line += isBlank(token) && piece.includes('\n') ? ' ' : piece;
  }
  return line;
}
