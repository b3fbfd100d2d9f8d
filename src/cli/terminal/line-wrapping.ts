/** Help texts fit a terminal of this many columns. */
export const WIDTH = 80;

/** In a table, a longer term gets a line of its own, so that it does not narrow the explanations of all rows. */
const TERM_WIDTH_MAX = 27;

export type Row = readonly [term: string, explanation: string];

/** Fills lines with `words`. The first line begins with `first`, and the others with `rest`. */
function fill(words: readonly string[], first: string, rest: string, width = WIDTH): string[] {
  const lines = [`${first}${words[0] ?? ''}`];
  for (const word of words.slice(1)) {
    const last = lines.length - 1;
    if (lines[last].length + 1 + word.length <= width) lines[last] += ` ${word}`;
    else lines.push(`${rest}${word}`);
  }
  return lines;
}

function splitWords(text: string): string[] {
  return text.trim().split(/\s+/);
}

/** Wraps prose. An empty line separates paragraphs, and any other line break counts as a space. */
export function wrapText(text: string): string[] {
  return text
    .split('\n\n')
    .flatMap((paragraph) => ['', ...fill(splitWords(paragraph), '', '')])
    .slice(1);
}

/** Lays out terms and their explanations in two columns. Tables that are aligned with each other share `aligned`. */
export function wrapTable(rows: readonly Row[], aligned: readonly Row[] = rows): string[] {
  const lengths = aligned.map(([term]) => term.length);
  const width = Math.min(TERM_WIDTH_MAX, Math.max(...lengths));
  const indent = ' '.repeat(width + 4);
  return rows.flatMap(([term, explanation]) =>
    term.length > width
      ? [...wrapTerm(term), ...fill(splitWords(explanation), indent, indent)]
      : fill(splitWords(explanation), `  ${term.padEnd(width)}  `, indent),
  );
}

function wrapTerm(term: string): string[] {
  const indent = ' '.repeat(6);
  if (term.length + 2 <= WIDTH) return [`  ${term}`];
  return fill(splitArguments(term, WIDTH - indent.length), '  ', indent);
}

/** Wraps the usage of a command, which has one line for each form of the command. */
export function wrapUsage(usage: string): string[] {
  const indent = ' '.repeat(11);
  return usage
    .split('\n')
    .flatMap((form, i) =>
      fill(splitArguments(form, WIDTH - indent.length), i === 0 ? 'usage: ' : '       ', indent),
    );
}

/** Wraps a shell command with backslashes, so that it can still be pasted. */
export function wrapExample(example: string): string[] {
  if (example.length + 2 <= WIDTH) return [`  ${example}`];
  const [indent, width] = ['    ', WIDTH - ' \\'.length];
  const lines = fill(splitArguments(example, width - indent.length), '  ', indent, width);
  return lines.map((line, i) => (i < lines.length - 1 ? `${line} \\` : line));
}

/** A word of a command line. It may contain spaces inside quotes, brackets and parentheses. */
const ARGUMENT = /(?:'[^']*'|"[^"]*"|\[(?:[^[\]]|\[[^\]]*\])*\]|\([^)]*\)|\S)+/g;

/** Splits a command line where it may be broken. An option stays with its value if both fit into `width`. */
function splitArguments(line: string, width: number): string[] {
  const parts: string[] = [];
  for (const [word] of line.matchAll(ARGUMENT)) {
    const previous = parts.at(-1) ?? '';
    const isValue = /^-\S+$/.test(previous) && !/^[-[(]/.test(word);
    const pair = `${previous} ${word}`;
    if (isValue && pair.length <= width) parts[parts.length - 1] = pair;
    else parts.push(word);
  }
  return parts;
}
