import { classify } from './classify.ts';
import { firstKeyword, splitStatements } from './statements.ts';
import { find, findOutside, isAt, type Word, wordsOf } from './words.ts';

/**
 * Returns statements that compile only if everything that a definition refers to exists: a view's query, or a trigger's
 * condition and statements. Needed because SQLite checks views and triggers only when they are used.
 */
export function definitionParts(sql: string): string[] {
  const words = wordsOf(sql);
  if (!isAt(words, 0, 'create')) return [];
  switch (classify(sql).target?.type) {
    case 'virtual table':
      return [];
    case 'view': {
      const as = find(words, ['as']);
      return as < 0 ? [] : [sql.slice(words[as].end)];
    }
    case 'trigger':
      return triggerParts(sql, words);
    default:
      return [sql];
  }
}

/** Whether a statement is CREATE TABLE … AS SELECT. */
export function createsFromQuery(sql: string): boolean {
  const { kind, target } = classify(sql);
  return kind === 'create' && target?.type === 'table' && findOutside(wordsOf(sql), ['as']) >= 0;
}

/** Returns the query of a CREATE TABLE … AS SELECT; undefined for any other statement. */
export function copiedQuery(sql: string): string | undefined {
  if (firstKeyword(sql) !== 'CREATE' || !createsFromQuery(sql)) return undefined;
  const words = wordsOf(sql);
  return sql.slice(words[findOutside(words, ['as'])].end);
}

/** Splits CREATE TRIGGER into its text up to and including BEGIN, and its statements, each with its semicolon. */
export function splitTrigger(sql: string): { head: string; statements: string[] } {
  const words = wordsOf(sql);
  const { end } = words[find(words, ['begin'], find(words, ['on']))];
  const statements = splitStatements(sql.slice(end)).filter((each) => firstKeyword(each) !== 'END');
  return { head: sql.slice(0, end), statements };
}

function triggerParts(sql: string, words: readonly Word[]): string[] {
  const on = find(words, ['on']);
  const name = isAt(words, on + 2, '.') ? on + 3 : on + 1;
  const table = sql.slice(words[on + 1].start, words[name].end);
  const begin = find(words, ['begin'], on);
  const when = find(words, ['when'], on);
  const parts = splitTrigger(sql).statements.map((statement) => compilable(statement, table));
  if (when < 0 || when > begin) return parts;
  const condition = sql.slice(words[when].end, words[begin].start);
  return [`SELECT ${compilable(condition, table)}`, ...parts];
}

/** Rewrites a part of a trigger so that it compiles outside the trigger, where there is no NEW, OLD or RAISE. */
function compilable(sql: string, table: string): string {
  const words = wordsOf(sql);
  const asWritten = ({ start, end }: Word): string => sql.slice(start, end);
  let text = '';
  for (let i = 0; i < words.length; i++) {
    if (/^(?:new|old)$/.test(words[i].text) && isAt(words, i + 1, '.')) {
      text += ` (SELECT ${asWritten(words[i + 2])} FROM ${table})`;
      i += 2;
    } else if (isAt(words, i, 'raise')) {
      text += ' NULL';
      const end = findOutside(words, [')'], i + 2);
      i = end < 0 ? words.length : end;
    } else text += ` ${asWritten(words[i])}`;
  }
  return text;
}
