import { utf8 } from '../../../src/common/base/index.ts';
import { Matcher } from '../../../src/core/engine/functions/regexp-matcher.ts';
import { SqlError } from '../../../src/core/engine/nested-query.ts';
import { matchesInJavaScript, randomPattern, randomText } from '../../support/regexp-patterns.ts';
import type { Target } from '../target.ts';
import { randomOf, same } from './check.ts';

const OTHER_DIALECTS = ['(a)\\1', 'a(?=b)', '[[:alpha:]]', '\\p{L}', 'a++', '[]a]', 'a{,3}'];
const LARGE = ['((a{99}){99}){99}', '(|||){999}', `${'('.repeat(50)}a${')'.repeat(50)}`];
/** JavaScript backtracks, so it could take very long with a longer pattern. */
const COMPARED_LENGTH_MAX = 60;

const ignore = (): void => undefined;

/** A pattern is refused, or means what it does in JavaScript. */
export const regexpTarget: Target = {
  name: 'regexp',
  corpus(random) {
    const generated = Array.from({ length: 40 }, () => randomPattern(random));
    return [...generated, ...OTHER_DIALECTS, ...LARGE].map((pattern) => utf8(pattern));
  },
  run(bytes) {
    const pattern = Buffer.from(bytes).toString();
    const matcher = unlessRefused(SqlError, () => new Matcher(pattern, ignore));
    const random = randomOf(bytes);
    for (let i = 0; i < 5 && matcher !== undefined; i++) {
      const text = randomText(random);
      const matches = matcher.test(text, ignore);
      if (pattern.length > COMPARED_LENGTH_MAX || /\{\d*,?\d\d/.test(pattern)) continue;
      // JavaScript refuses some plain characters that other dialects allow, such as "]" and "\_".
      const expected = unlessRefused(SyntaxError, () => matchesInJavaScript(pattern, text));
      same(matches, expected ?? matches, `${pattern} on ${text}`);
    }
  },
};

function unlessRefused<T>(refusal: new (message: string) => Error, run: () => T): T | undefined {
  try {
    return run();
  } catch (error) {
    if (error instanceof refusal) return undefined;
    throw error;
  }
}
