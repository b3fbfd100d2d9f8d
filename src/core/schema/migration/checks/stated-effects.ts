import {
  changeOf,
  foldCase,
  isAt,
  nameAt,
  splitStatements,
  type Word,
  wordsOf,
} from '../../../../common/sql/index.ts';
import { keyOf, type LaterMigration } from '../judgement/schema-steps.ts';

/**
 * The last thing that a migration does to each object, by `keyOf`, and to the parts of a table, by the keys of this file.
 * A table is 'created' by a rebuild too. An object is 'changed' if that may only follow from the rename of another one.
 */
export type Effects = ReadonlyMap<string, Effect>;
export type Effect = 'created' | 'altered' | 'changed' | 'dropped';

export function recordedEffects({ sql, step }: LaterMigration): Effects {
  const changes = Object.entries(step?.changes ?? {}).map(([key, [old]]): [string, Effect] => {
    return [key, old === null ? 'created' : 'changed'];
  });
  return new Map([...changes, ...effectsOf(splitStatements(sql ?? ''))]);
}

/**
 * The statements tell more than the schemas before and after them: IF NOT EXISTS may have had nothing to do. It counts as a
 * creation, except for one of the `oldTables` that is still in its place.
 */
export function effectsOf(
  statements: readonly string[],
  oldTables: Iterable<string> = [],
): Effects {
  const inPlace = new Set(oldTables);
  const effects = new Map<string, Effect>();
  const note = (type: string, name: string, effect: Effect): void => {
    const key = keyOf({ type, name });
    if (effect !== 'altered' || !effects.has(key)) effects.set(key, effect);
  };
  for (const words of statements.map(wordsOf)) {
    const change = changeOf(words);
    if (change.kind === 'create-table' && inPlace.has(change.table)) continue;
    if (change.kind === 'drop-table' || change.kind === 'rename-table')
      inPlace.delete(change.table);
    if (isAt(words, 0, 'drop')) note(words[1].text, nameAt(words, 2).name, 'dropped');
    else if (change.kind === 'create-table') note('table', change.table, 'created');
    else if (change.kind === 'rename-table') note('table', change.to, 'created');
    else if (change.kind === 'create-view') note('view', change.name, 'created');
    else if (change.kind === 'create-object')
      note(change.object === 'trigger' ? 'trigger' : 'index', change.name, 'created');
    else if (isAt(words, 0, 'alter')) note('table', nameAt(words, 2).name, 'altered');
    if (isAt(words, 0, 'alter'))
      for (const [key, effect] of alterationsOf(words)) effects.set(key, effect);
  }
  return effects;
}

export function columnKey(table: string, column: string): string {
  return `column ${table}.${column}`;
}

/** For any change other than adding, renaming or dropping a column. */
export function constraintsKey(table: string): string {
  return `constraints ${table}`;
}

/** For SET NOT NULL and DROP NOT NULL. */
export function notNullKey(table: string, column: string): string {
  return `not null ${table}.${column}`;
}

/** For each name in an added column or constraint. */
export function mentionKey(table: string, name: string): string {
  return `mention ${table}.${name}`;
}

/** Returns the keys of the named constraints that are added to a table, or dropped from it. */
export function constraintKeys(effects: Effects, table: string): string[] {
  return [...effects.keys()].filter((key) => key.startsWith(`constraint ${table}.`));
}

/** Returns the effects of an ALTER TABLE on the parts of its table. */
function alterationsOf(words: readonly Word[]): Effects {
  const change = changeOf(words);
  const { name: table, end } = nameAt(words, 2);
  const effects = new Map<string, Effect>();
  if (change.kind === 'add-column') effects.set(columnKey(table, change.column), 'created');
  else if (change.kind === 'rename-column') effects.set(columnKey(table, change.to), 'created');
  else if (change.kind === 'drop-column') effects.set(columnKey(table, change.column), 'dropped');
  else effects.set(constraintsKey(table), 'altered');
  if (change.kind === 'set-not-null' || change.kind === 'drop-not-null')
    effects.set(notNullKey(table, change.column), 'altered');
  for (let at = end + 1; at < words.length; at++) {
    const name = foldCase(words[at].written);
    if (isAt(words, end, 'add')) effects.set(mentionKey(table, name), 'created');
    if (isAt(words, at - 1, 'constraint')) effects.set(`constraint ${table}.${name}`, 'altered');
  }
  return effects;
}
