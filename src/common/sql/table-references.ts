import { isAt, type Word } from './words.ts';

/** Reserved words after which a comma no longer separates tables. */
const OTHER_CLAUSES = ['select', 'values', 'set', 'where', 'group', 'order', 'limit', 'returning'];

/**
 * Returns the tokens that name a table to read from: those in a FROM clause, and after IN. It may also return the name of
 * a window or of a common table expression, since WINDOW and WITH are not reserved.
 */
export function tableReferences(words: readonly Word[]): Word[] {
  const references: Word[] = [];
  /** For the statement and each open parenthesis, whether a list of tables is being read. */
  const listsTables = [false];
  let expectsTable = false;
  for (const [at, word] of words.entries()) {
    const is = (text: string): boolean => isAt(words, at, text);
    const depth = listsTables.length - 1;
    if (is('(')) listsTables.push(expectsTable);
    else if (is(')') && depth > 0) listsTables.pop();
    else if (is('from') && !isAt(words, at - 1, 'distinct')) {
      listsTables[depth] = true;
      expectsTable = true;
    } else if (OTHER_CLAUSES.some(is)) {
      listsTables[depth] = false;
      expectsTable = false;
    } else if (is(',') || is('join')) expectsTable = listsTables[depth];
    else if (is('in')) expectsTable = !isAt(words, at + 1, '(');
    else if (expectsTable && !is('.') && !isAt(words, at + 1, '.')) {
      references.push(word);
      expectsTable = false;
    }
  }
  return references;
}
