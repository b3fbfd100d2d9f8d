import { isAt, partsIn, ROWID_NAMES, type Word, wordsOf } from '../../../../common/sql/index.ts';
import { addedColumns, hasNewFormula } from '../catalog.ts';
import { namesInExpression, spelling } from '../generated-columns.ts';
import type { ChangedRule, ChangedTable, SchemaChange } from './comparison.ts';
import { acceptsDefaults } from './default-values.ts';
import { IT_COPES } from './objection.ts';

/** Compares the CHECK constraints of a table in two schemas. */
export function checkRules(table: ChangedTable, change: SchemaChange): ChangedRule[] {
  return [...newChecks(table, change), ...droppedChecks(table)];
}

function droppedChecks({ object, was }: ChangedTable): ChangedRule[] {
  const kept = checksOf(object.definition);
  return checksOf(was.definition).flatMap((check) => {
    if (kept.some((each) => implies(each, check))) return [];
    const text = was.definition.slice(check[0].start, check.at(-1)?.end);
    const why = `it drops or relaxes CHECK (${text}) of ${object.written}, which the older release may rely on`;
    return { objection: { why, waivableIf: IT_COPES } };
  });
}

function newChecks({ object, was, now }: ChangedTable, change: SchemaChange): ChangedRule[] {
  const { name: table, written, definition } = object;
  const { before, after } = change;
  const added = addedColumns(table, before, after);
  const known = checksOf(was.definition);
  return checksOf(definition).flatMap((check) => {
    const used = namesInExpression(check).filter(
      (word) => now.columns.has(word) || ROWID_NAMES.includes(word),
    );
    const isRecomputed = used.some((column) => hasNewFormula(table, column, before, after));
    if (!isRecomputed && known.some((each) => implies(each, check))) return [];
    const text = definition.slice(check[0].start, check.at(-1)?.end);
    // Older code leaves a new column at its default.
    const isConstant = !isRecomputed && used.every((column) => added.includes(column));
    if (isConstant && acceptsDefaults(change, table, used, text)) return [];
    const why = `the new constraint CHECK (${text}) may reject what the older release writes to ${written}`;
    const effectOn: ChangedRule['effectOn'] = ({ inserts, updated, ignores }, { errors }) => {
      const isChecked = inserts || used.some((column) => updated.has(column));
      if (!isChecked || (errors === 'all' && !ignores)) return undefined;
      return `the new constraint CHECK (${text}) on ${table} may reject the statement`;
    };
    return { objection: { why, waivableIf: IT_COPES }, effectOn };
  });
}

/** Returns the expressions of a table's CHECK constraints. No pragma lists them. */
export function checksOf(definition: string): (readonly Word[])[] {
  const words = wordsOf(definition);
  return words.flatMap((_, at) => (isAt(words, at, 'check', '(') ? partsIn(words, at + 1) : []));
}

/** Whether the second CHECK evidently accepts all that the first does: it is the same, or `column IN (…)` with more values. */
function implies(old: readonly Word[], fresh: readonly Word[]): boolean {
  if (spelling(old) === spelling(fresh)) return true;
  const [few, many] = [old, fresh].map(listedValues);
  if (few === undefined || many === undefined) return false;
  return spelling([old[0]]) === spelling([fresh[0]]) && few.every((each) => many.includes(each));
}

/** Returns the values of an expression that is nothing but `column IN (…)`. */
function listedValues(check: readonly Word[]): string[] | undefined {
  const values = isAt(check, 1, 'in', '(') ? partsIn(check, 2) : [];
  // After the first three tokens, each value is followed by a comma or the closing parenthesis.
  const length = values.reduce((sum, value) => sum + value.length + 1, 3);
  return values.length > 0 && length === check.length ? values.map(spelling) : undefined;
}
