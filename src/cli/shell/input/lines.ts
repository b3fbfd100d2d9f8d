import { isBlank, tokens } from '../../../common/sql/index.ts';

/** Lines that arrived together, without their line endings. */
export interface LineGroup {
  readonly lines: readonly string[];
  /** Line number of the first line in this group. */
  readonly first: number;
}

/**
 * Splits a stream of text into lines. If the first line ends with CRLF, a CR before any LF is part of the line ending;
 * otherwise it is data.
 */
export async function* linesOf(
  pieces: AsyncIterable<string>,
): AsyncGenerator<LineGroup, void, undefined> {
  let newline = '\n';
  let ending: string | undefined;
  let first = 1;
  /** Chunks of the current line, whose line break has not arrived yet. */
  let begun: string[] = [];
  const finished = (line: string): string =>
    ending === '\r\n' && line.endsWith('\r') ? line.slice(0, -1) : line;
  for await (const piece of pieces) {
    if (piece === '') continue;
    if (first === 1 && begun.length === 0 && hasCrLineEndings(piece)) newline = '\r';
    const lines = piece.split(newline);
    const rest = lines.pop() ?? '';
    if (lines.length > 0) {
      lines[0] = begun.join('') + lines[0];
      begun = [];
      ending ??= lines[0].endsWith('\r') ? '\r\n' : newline;
      yield { lines: lines.map(finished), first };
      first += lines.length;
    }
    if (rest !== '') begun.push(rest);
  }
  if (begun.length > 0) yield { lines: [finished(begun.join(''))], first };
}

/** Whether lines end with a lone CR, as on classic Mac OS. False if the first CR is inside an SQL string literal. */
function hasCrLineEndings(text: string): boolean {
  const at = text.indexOf('\r');
  return (
    at >= 0 &&
    at < text.length - 1 &&
    !text.includes('\n') &&
    text.slice(0, at).split("'").length % 2 === 1
  );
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
