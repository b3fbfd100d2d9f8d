import { classify } from './classify.ts';
import { sameName } from './names.ts';
import { findOutside, nameAt, partsIn, type Word, wordsOf } from './words.ts';

/** The parts of a CREATE INDEX statement. */
export interface IndexDefinition {
  readonly name: string;
  readonly table: string;
  readonly keys: readonly (readonly Word[])[];
}

/** Returns undefined for any other statement. */
export function indexDefinition(sql: string): IndexDefinition | undefined {
  const { kind, target } = classify(sql);
  if (kind !== 'create' || target?.type !== 'index') return undefined;
  const words = wordsOf(sql);
  const on = findOutside(words, ['on']);
  const table = nameAt(words, on + 1);
  return {
    name: words[on - 1]?.written ?? '',
    table: table.written,
    keys: partsIn(words, table.end),
  };
}

/**
 * Returns the name in double quotes of a key that mentions none of its table's `columns`. If SQLite accepts such a key, it
 * takes the name for a string, and the key is the same in every row. No pragma tells that from a useful expression.
 */
export function missingKeyColumn(
  { keys }: IndexDefinition,
  columns: readonly string[],
): string | undefined {
  const isColumn = ({ written }: Word): boolean => columns.some((each) => sameName(each, written));
  const constants = keys.filter((key) => !key.some(isColumn));
  return constants.flat().find(({ doubleQuoted }) => doubleQuoted)?.written;
}
