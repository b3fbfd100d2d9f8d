import { classify } from '../../../common/sql/index.ts';

const ESCAPES: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r', '0': '\0' };

const ESCAPE = /\\([tnr0"'\\])/g;

/**
 * Splits a dot command into words. A quoted word may contain spaces. In double quotes, escapes such as `\t` are
 * replaced, and every other backslash is kept, so that a NULL marker such as `\N` survives. With `takesFile`, a
 * Windows path stays as it is.
 */
export function wordsOf(line: string, takesFile = false): string[] {
  const words: string[] = [];
  for (const match of line.matchAll(/'((?:[^'])*)'?|"((?:[^"\\]|\\.)*)"?|([^\s'"][^\s]*)/g)) {
    const [, single, double, plain] = match;
    if (double === undefined) words.push(single ?? plain);
    else if (takesFile && isWindowsPath(double)) words.push(double);
    else words.push(double.replace(ESCAPE, (_, char: string) => ESCAPES[char] ?? char));
  }
  return words;
}

/** Whether a word is more than escapes, and has a backslash that escapes neither a quote nor another backslash. */
function isWindowsPath(word: string): boolean {
  return word.replace(ESCAPE, '') !== '' && word.replace(/\\["'\\]/g, '').includes('\\');
}

/**
 * Groups command-line arguments into the dot commands and SQL texts to run, in order. A dot command may come before
 * SQL. Each may be one quoted argument or several unquoted ones.
 */
export function groupArguments(args: readonly string[]): string[] {
  const texts: string[] = [];
  let isOpen = false;
  for (const arg of args) {
    const isWhole = /\s/.test(arg.trim());
    const isCommand = arg.trimStart().startsWith('.');
    const { kind } = classify(arg);
    const begins = isCommand || (isWhole && kind !== 'invalid' && kind !== 'empty');
    if (isOpen && !begins) texts.push(`${texts.pop()} ${arg}`);
    else texts.push(arg);
    isOpen = !(isCommand && isWhole);
  }
  return texts;
}
