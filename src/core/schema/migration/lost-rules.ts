import type { Word } from '../../../common/sql/index.ts';
import type { Catalog, Table, UniqueKey } from './catalog.ts';
import { namesInExpression, spelling } from './generated-columns.ts';
import { checksOf } from './judgement/checks.ts';
import { collationOf } from './judgement/definitions.ts';

/**
 * Describes what a table has lost of the things that people add to an ORM's SQL by hand, and that its next rebuild therefore
 * leaves out. A rule that is replaced with another one, or whose column is gone, is not lost.
 */
export function lostRules(table: string, before: Catalog, after: Catalog): string[] {
  const [old, now] = [before, after].map(({ tables }) => tables.get(table));
  const [was, is] = [before, after].map(({ userTables }) => userTables.get(table)?.definition);
  if (!old || !now || !was || !is) return [];
  const collations = [...lostColumnCollations(old, now), ...lostKeyCollations(old, now)];
  return [...new Set(collations), ...lostChecks(was, is, old, now), ...lostConditions(old, now)];
}

function collationText(collation: string, column: string | undefined): string {
  return `COLLATE ${collation.toUpperCase()} of ${column}`;
}

function lostColumnCollations(old: Table, now: Table): string[] {
  return [...old.columns].flatMap(([name, column]) => {
    const successor = now.columns.get(name);
    const collation = collationOf(column);
    const isLost = collation !== 'binary' && successor && collationOf(successor) === 'binary';
    return isLost ? collationText(collation, column.written) : [];
  });
}

function lostKeyCollations(old: Table, now: Table): string[] {
  return old.keys.flatMap((key) => {
    const successors = keysLike(key, now);
    return [...key.collations].flatMap(([column, collation]) => {
      const isBinary = ({ collations }: UniqueKey): boolean => collations.get(column) === 'BINARY';
      const isLost = !isBinary(key) && successors.length > 0 && successors.every(isBinary);
      return isLost ? collationText(collation, old.columns.get(column)?.written) : [];
    });
  });
}

function lostConditions(old: Table, now: Table): string[] {
  const isFull = ({ condition }: UniqueKey): boolean => condition === '1';
  return old.keys.flatMap((key) => {
    const isLost = !keysLike(key, old).some(isFull) && keysLike(key, now).some(isFull);
    return isLost ? `the condition WHERE ${key.condition} of a unique index` : [];
  });
}

/** Returns a table's unique keys with the same columns and as many expressions as `key`. */
function keysLike(key: UniqueKey, { keys }: Table): UniqueKey[] {
  return keys.filter(
    ({ plainColumns, terms }) =>
      String(plainColumns) === String(key.plainColumns) && terms.length === key.terms.length,
  );
}

function lostChecks(was: string, is: string, old: Table, now: Table): string[] {
  const [earlier, later] = [was, is].map(checksOf);
  const columnsIn = (check: readonly Word[]): string[] =>
    namesInExpression(check).filter((name) => old.columns.has(name));
  const added = missingIn(earlier, later).flatMap(columnsIn);
  return missingIn(later, earlier).flatMap((check) => {
    const columns = columnsIn(check);
    const isReplaced = columns.some((name) => added.includes(name) || !now.columns.has(name));
    return isReplaced ? [] : `CHECK (${was.slice(check[0].start, check.at(-1)?.end)})`;
  });
}

type Checks = readonly (readonly Word[])[];

/** Returns those of the `checks` that `list` lacks. */
function missingIn(list: Checks, checks: Checks): Checks {
  const spellings = list.map(spelling);
  return checks.filter((check) => !spellings.includes(spelling(check)));
}
