import { splitTrigger } from './definition-parts.ts';
import { insertTarget } from './insert-target.ts';
import { foldCase, ROWID_NAMES } from './names.ts';
import { isAt, wordsOf } from './words.ts';

/** Returns the tables into which a trigger inserts `new.rowid`, folded. The authorizer does not say where a value goes. */
export function tablesGivenRowids(trigger: string): string[] {
  return splitTrigger(trigger).statements.flatMap((statement) => {
    const words = wordsOf(statement);
    const hasRowid = words.some(
      ({ written }, at) =>
        isAt(words, at - 2, 'new', '.') && ROWID_NAMES.includes(foldCase(written)),
    );
    return hasRowid ? (insertTarget(statement)?.table ?? []) : [];
  });
}
