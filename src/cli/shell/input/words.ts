import { classify } from '../../../common/sql/index.ts';

const ESCAPES: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r', '0': '\0' };

/**
 * Splits a dot command into words. A quoted word may contain spaces. In double quotes, escapes such as `\t` are
 * replaced, and every other backslash is kept, so that a NULL marker such as `\N` survives.
 */
export function wordsOf(line: string): string[] {
  const words: string[] = [];
  for (const match of line.matchAll(/'((?:[^'])*)'?|"((?:[^"\\]|\\.)*)"?|([^\s'"][^\s]*)/g)) {
    const [, single, double, plain] = match;
    const escaped = double?.replace(/\\([tnr0"'\\])/g, (_, char: string) => ESCAPES[char] ?? char);
    words.push(single ?? escaped ?? plain);
  }
  return words;
}

/**
 * Groups command-line arguments into the dot commands and SQL texts to run, in order. A dot command may come before
 * SQL. Each may be one quoted argument or several unquoted ones.
 */
export function textsOf(args: readonly string[]): string[] {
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
