import { type Random, randomBelow } from '../../src/common/base/index.ts';

/* Patterns and texts for REGEXP, and JavaScript's answer for them. */

const CHARACTERS = [...'aAbkK\u212as\u017f1_ -.\n\u00a0éÉσςΣßẞ😀'];
const ATOMS = String.raw`a A b k s 1 é Σ ß 😀 . \. \d \D \w \W \s \S \n \x41 \u00e9 \u{1F600} [ab] [^a] [a-k] [^\W1] [\s\-] [.a-] [α-ω] [^😀]`;
const ANCHORS = ['^', '$', '\\b', '\\B'];
const REPETITIONS = [
  '',
  '',
  '',
  '',
  '*',
  '+',
  '?',
  '*?',
  '{2}',
  '{0,2}',
  '{1,}',
  '{0}',
  '{1,2}?',
  '{3}',
  '{2,4}',
  '{3,}',
];

function pick<T>(random: Random, items: readonly T[]): T {
  return items[randomBelow(random, items.length)];
}

function choice(random: Random, depth: number): string {
  const term = (): string => {
    const kind = randomBelow(random, 8);
    if (kind === 0) return pick(random, ANCHORS);
    const group = (): string => `${pick(random, ['(', '(?:'])}${choice(random, depth + 1)})`;
    const atom = kind === 1 && depth < 2 ? group() : pick(random, ATOMS.split(' '));
    return atom + pick(random, REPETITIONS);
  };
  const sequence = (): string => Array.from({ length: randomBelow(random, 5) }, term).join('');
  return Array.from({ length: pick(random, [1, 1, 1, 2, 3]) }, sequence).join('|');
}

export function randomPattern(random: Random): string {
  const pattern = choice(random, 0);
  return pick(random, ['', '', '(?i)']) + pick(random, [pattern, `^(?:${pattern})$`]);
}

export function randomText(random: Random): string {
  return Array.from({ length: randomBelow(random, 6) }, () => pick(random, CHARACTERS)).join('');
}

/** Throws SyntaxError for a pattern that JavaScript refuses. */
export function matchesInJavaScript(pattern: string, text: string): boolean {
  const ignoresCase = pattern.startsWith('(?i)');
  const regexp = new RegExp(pattern.slice(ignoresCase ? 4 : 0), ignoresCase ? 'isuy' : 'suy');
  // V8's own search also tries the middle of a surrogate pair, where it finds \B.
  let at = 0;
  for (const character of [...text, '']) {
    regexp.lastIndex = at;
    if (regexp.test(text)) return true;
    at += character.length;
  }
  return false;
}
