import { CHANGE_PREFIX, isInternalName } from '../../../../common/migration-rules/index.ts';
import { find, isAt, quoteIdentifier, sameName, wordsOf } from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import type { OpenChange } from './open-change.ts';
import { notSyncing, syncTriggers, type UniqueKey } from './sync-triggers.ts';

/**
 * Gives a table the triggers that the open `changes` need, and adds a condition to its own UPDATE triggers so that they
 * ignore what those changes write. For a table without an open change, this restores the original triggers. Does nothing
 * if the triggers are already right.
 */
export function arrangeTriggers(
  sql: InternalSql,
  table: string,
  changes: readonly OpenChange[],
): void {
  const open = changes.filter((change) => sameName(change.table, table));
  const present = sql.texts`select name, sql from sqlite_schema
    where type = 'trigger' and tbl_name = ${table} collate nocase order by rowid`.filter(
    ([name]) => !isInternalName(name),
  );
  const own = present
    .filter(([name]) => !name.startsWith(CHANGE_PREFIX))
    .map(([, definition]) => open.reduce(withCondition, withoutConditions(definition)));
  const added = open.map((change) => syncTriggers(change, uniqueKeys(sql, table)));
  // SQLite fires the newest trigger first. All are created again, which keeps the order among the table's own.
  const wanted = [
    ...added.flatMap(({ before }) => before),
    ...own,
    ...added.flatMap(({ after }) => after),
  ];
  const isRight = present.every(([, definition], i) => definition === wanted[i]);
  if (isRight && present.length === wanted.length) return;
  for (const [name] of present) sql.connection.execute(`drop trigger ${quoteIdentifier(name)}`);
  for (const definition of wanted) sql.connection.execute(definition, 'names-and-texts');
}

/** A part that is an expression has no name. */
function uniqueKeys(sql: InternalSql, table: string): UniqueKey[] {
  const indexes = sql.texts`select name from pragma_index_list(${table}) where "unique" order by name`;
  return indexes.map(([index]) => {
    const parts = sql.texts`select name, coll from pragma_index_xinfo(${index}) where key`;
    return parts.map(([column, collation]) => [column, collation] as const);
  });
}

/** Splits a stored CREATE TRIGGER statement at its WHEN clause. `condition` is undefined if it has none. */
function partsOfTrigger(definition: string) {
  const words = wordsOf(definition);
  const on = find(words, ['on']);
  let at = on + (isAt(words, on + 2, '.') ? 4 : 2);
  if (isAt(words, at, 'for', 'each', 'row')) at += 3;
  // BEGIN is also a valid name, so the body's BEGIN is recognised by the statement that follows it.
  let depth = 0;
  const begin = words.findIndex((_, i) => {
    if (isAt(words, i, '(')) depth++;
    else if (isAt(words, i, ')')) depth--;
    const isBegin = i >= at && depth === 0 && isAt(words, i, 'begin');
    return isBegin && FIRST_WORDS.some((first) => isAt(words, i + 1, first));
  });
  return {
    firesOnEveryUpdate: isAt(words, on - 1, 'update'),
    head: definition.slice(0, words[at].start),
    when: definition.slice(words[at].start, words[at].end),
    condition: at === begin ? undefined : definition.slice(words[at].end, words[begin].start),
    body: definition.slice(words[begin].start),
  };
}

const FIRST_WORDS = ['select', 'values', 'with', 'insert', 'replace', 'update', 'delete'];

/** A trigger with UPDATE OF needs no condition: it names no changed column, or the change would have been refused. */
function withCondition(definition: string, change: OpenChange): string {
  const { firesOnEveryUpdate, head, when, condition, body } = partsOfTrigger(definition);
  if (!firesOnEveryUpdate) return definition;
  return condition === undefined
    ? `${head}when ${notSyncing(change)} ${body}`
    : `${head}${when} ${notSyncing(change)} and (${condition}) ${body}`;
}

/** Undoes `withCondition`, down to the last character. */
function withoutConditions(definition: string): string {
  const { head, when, condition = '', body } = partsOfTrigger(definition);
  const words = wordsOf(condition);
  const isAdded =
    isAt(words, 0, 'not', 'exists', '(', 'select', '1', 'from') &&
    words[6].written.startsWith(CHANGE_PREFIX);
  if (!isAdded) return definition;
  // The added condition has eight tokens. After them comes `and (`, the original condition and `)`, if there was one.
  const [, open, ...rest] = words.slice(8);
  if (open === undefined) return head + body;
  return withoutConditions(head + when + condition.slice(open.end, rest.at(-1)?.start) + body);
}
