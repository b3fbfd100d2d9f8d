import { find, isAt, type Word } from '../../common/sql/index.ts';

/**
 * Returns why ALTER TABLE ADD COLUMN with this definition fails on a table that has rows; undefined if it succeeds.
 * SQLite accepts some of these columns if the table is empty, so a test may not show the problem.
 */
export function whyCannotAdd(
  column: string,
  definition: readonly Word[],
  foreignKeysOff: boolean,
): string | undefined {
  const has = (...texts: string[]): boolean => find(definition, texts) >= 0;
  const constraint = definition.find((_, at) => {
    return isAt(definition, at, 'unique') || isAt(definition, at, 'primary', 'key');
  });
  if (constraint !== undefined)
    return `cannot be ${constraint.text.toUpperCase()} when it is added`;
  if (has('as', '(')) return has('stored') ? 'cannot be STORED when it is added' : undefined;
  const at = find(definition, ['default']);
  const value = at < 0 ? null : literalAt(definition, at + 1);
  if (value === undefined) return 'has a default that is not constant';
  if (value === null) return has('not', 'null') ? 'is NOT NULL and has no default' : undefined;
  if (has('references') && !foreignKeysOff) return 'has both a foreign key and a default';
  return defaultPassesCheck(column, definition) === false
    ? `has the default ${String(value)}, which its CHECK constraint rejects`
    : undefined;
}

/** Whether a column's non-NULL DEFAULT satisfies the column's CHECK constraint; undefined if lint cannot tell. */
export function defaultPassesCheck(
  column: string,
  definition: readonly Word[],
): boolean | undefined {
  const value = literalAt(definition, find(definition, ['default']) + 1);
  const check = find(definition, ['check', '(']);
  if (check < 0) return true;
  if (typeof value !== 'number' && typeof value !== 'string') return undefined;
  return evaluateCheck(definition, check + 1, column, value);
}

type Literal = number | string | null;
/** An operand of a comparison in a CHECK constraint; undefined if lint cannot evaluate it. */
type Operand = number | string | undefined;
/** Stands for a constant, non-NULL DEFAULT that lint does not evaluate, such as `x'00'` or `DEFAULT "abc"`. */
const UNKNOWN = Symbol('text');

/** Reads the literal at `start`; undefined = it is an expression. */
function literalAt(words: readonly Word[], start: number): Literal | typeof UNKNOWN | undefined {
  const at = isAt(words, start, '(') ? start + 1 : start;
  const sign = isAt(words, at, '-') ? -1 : 1;
  const word = words[isAt(words, at, '-') || isAt(words, at, '+') ? at + 1 : at];
  if (word === undefined) return undefined;
  if (at > start && !isAt(words, words.indexOf(word) + 1, ')')) return undefined;
  if (word.kind === 'number') return sign * Number(word.text);
  if (word.kind === 'text') return word.text.slice(1, -1);
  if (word.kind === 'quoted' || word.kind === 'blob') return UNKNOWN;
  if (word.text === 'null') return null;
  if (word.text === 'true' || word.text === 'false') return word.text === 'true' ? 1 : 0;
  return word.text.startsWith('current_') || at > start ? undefined : UNKNOWN;
}

/**
 * Evaluates a CHECK made of comparisons joined by AND, for one value of its only column. Returns undefined if a part is
 * not understood. `start`: position of the opening parenthesis.
 */
function evaluateCheck(
  words: readonly Word[],
  start: number,
  column: string,
  given: number | string,
): boolean | undefined {
  let at = start + 1;
  const take = (...texts: string[]): boolean => {
    const isNext = isAt(words, at, ...texts);
    if (isNext) at += texts.length;
    return isNext;
  };
  const operand = (): Operand => {
    const word = words[at];
    if (word?.kind === 'word' || word?.kind === 'quoted') {
      at++;
      return word.text === column ? given : undefined;
    }
    const value = literalAt(words, at);
    at += isAt(words, at, '-') ? 2 : 1;
    return value === UNKNOWN || value === null ? undefined : value;
  };
  const comparison = (): boolean | undefined => {
    const left = operand();
    const isNot = take('not');
    if (take('in', '(')) {
      const values: Operand[] = [];
      do values.push(operand());
      while (take(','));
      if (!take(')') || values.some((each) => typeof each !== typeof left)) return undefined;
      return values.includes(left) !== isNot;
    }
    if (take('between')) {
      const low = operand();
      if (!take('and')) return undefined;
      const ends = [compare(left, '>=', low), compare(left, '<=', operand())];
      return ends.includes(undefined) ? undefined : ends.every(Boolean) !== isNot;
    }
    const operator = words[at++]?.text ?? '';
    return isNot ? undefined : compare(left, operator, operand());
  };
  let result: boolean | undefined = true;
  do {
    const compared = comparison();
    if (compared === undefined) return undefined;
    result &&= compared;
  } while (take('and'));
  return take(')') ? result : undefined;
}

function compare(left: Operand, operator: string, right: Operand): boolean | undefined {
  // Do not evaluate mixed types, which depend on affinity, or `<` and `>` of texts, which SQLite does bytewise.
  if (left === undefined || right === undefined || typeof left !== typeof right) return undefined;
  if (operator === '=' || operator === '==') return left === right;
  if (operator === '!=' || operator === '<>') return left !== right;
  if (typeof left === 'string' || typeof right === 'string') return undefined;
  if (operator === '<') return left < right;
  if (operator === '<=') return left <= right;
  if (operator === '>') return left > right;
  return operator === '>=' ? left >= right : undefined;
}
