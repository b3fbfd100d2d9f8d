import type { ConnectionCounters } from '../../../client/index.ts';
import { classify, findOutside, partsOf, type Word, wordsOf } from '../../../common/sql/index.ts';
import { countersLost } from '../../connection/index.ts';

/* Serves C dqlite: its nodes take no counters with a statement. */

/** A statement in which calls have been replaced by their values. */
export interface Substituted {
  readonly sql: string;
  /** Returns the name that a result column of `sql` has in the original statement. */
  originalName(column: string): string;
}

/**
 * Replaces the calls of `last_insert_rowid()` and `changes()`. Throws SESSION_STATE for the former in an INSERT of several
 * rows, where it changes from row to row.
 */
export function substituteCounters(sql: string, counters: ConnectionCounters): Substituted {
  const statement = classify(sql);
  const all = wordsOf(sql);
  // In RETURNING, the calls tell of the statement itself.
  const words = statement.hasReturning() ? all.slice(0, findOutside(all, ['returning'])) : all;
  const mayChangeRowid = statement.kind === 'insert' && !insertsOneRow(words);
  const values = new Map<string, bigint>([
    ['last_insert_rowid', counters.lastInsertRowid],
    ['changes', counters.changes],
  ]);
  const calls = new Map<string, string>();
  let text = '';
  let copied = 0;
  for (const [at, word] of words.entries()) {
    const value = values.get(word.text);
    if (value === undefined || words[at + 1]?.text !== '(' || words[at + 2]?.text !== ')') continue;
    if (mayChangeRowid && word.text === 'last_insert_rowid') throw countersLost();
    const { end } = words[at + 2];
    // As an expression, the number cannot be taken for the position of a column in ORDER BY.
    const replacement = `(${value} + 0 /*${at}*/)`;
    calls.set(replacement, sql.slice(word.start, end));
    text += sql.slice(copied, word.start) + replacement;
    copied = end;
  }
  return {
    sql: text + sql.slice(copied),
    originalName: (column) =>
      column.replace(/\(-?\d+ \+ 0 \/\*\d+\*\/\)/g, (call) => calls.get(call) ?? call),
  };
}

function insertsOneRow(words: readonly Word[]): boolean {
  const values = findOutside(words, ['values']);
  if (values < 0) return findOutside(words, ['from', 'union']) < 0;
  const isQuery = findOutside(words, ['select', 'union']) >= 0;
  return !isQuery && partsOf(words.slice(values + 1)).length === 1;
}
