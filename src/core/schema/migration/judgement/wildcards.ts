import { findOutside, isAt, partsOf, type Word, wordsOf } from '../../../../common/sql/index.ts';
import { addedColumns } from '../catalog.ts';
import type { Comparison, SchemaChange } from './comparison.ts';
import type { Compiled } from './compile.ts';

/*
 * A `*` also selects new columns. That matters where whole rows are compared, or where columns count by position.
 * SQLite reports that a statement reads a new column, but not through which `*`, so each one is a suspect.
 */

const SET_OPERATORS = ['union', 'intersect', 'except'];
/** WINDOW is left out, because it is also a valid name. */
const AFTER_FROM = ['where', 'group', 'order', 'limit', 'returning', ...SET_OPERATORS];
/** SQLite also takes `(3)` and `+3` for the position of a column. */
const BEFORE_ORDINAL = ['(', '+', '-'];

/** A table or view that may have gained columns. */
interface Widened {
  readonly name: string;
  /** Whether its old columns tell all rows apart. */
  readonly hasKey: boolean;
  /** Whether all new columns come after the old ones. */
  readonly isAppended: boolean;
}

/** A SELECT that has a `*` among its results. */
interface Wildcard {
  readonly isDistinct: boolean;
  /** Whether a UNION without ALL, an INTERSECT or an EXCEPT compares its rows. */
  readonly isInSet: boolean;
  /** Whether its query has a number as a term of ORDER BY or GROUP BY. */
  readonly hasOrdinal: boolean;
  /** Whether other results, or the columns of a joined table, follow those of the first table. */
  readonly isFollowed: boolean;
}

/** Describes how the new columns in a `*` may change what a statement does. */
export function changedWildcard(
  { texts, words, before, after }: Comparison,
  change: SchemaChange,
): string | undefined {
  const wildcards = texts.flatMap((text) => (text.includes('*') ? wildcardsIn(wordsOf(text)) : []));
  if (wildcards.length === 0) return undefined;
  const tables = [...words].flatMap((name) => widened(name, after, change) ?? []);
  if (tables.length === 0) return undefined;
  const has = (trait: keyof Wildcard): boolean => wildcards.some((each) => each[trait]);
  const subject = `the statement's * may include new columns of ${tables.map(({ name }) => name).join(', ')}`;
  const areSeveral = tables.length > 1;
  const lacksKey = tables.some(({ hasKey }) => !hasKey);
  if ((has('isDistinct') && lacksKey) || (has('isInSet') && (lacksKey || areSeveral))) {
    return `${subject}, and it compares whole rows`;
  }
  const shifts = has('isFollowed') || tables.some(({ isAppended }) => !isAppended);
  // If only one side of an INSERT or UNION ALL has grown, the statement no longer compiles.
  const isCompound = SET_OPERATORS.some((each) => words.has(each));
  const pairsColumns = areSeveral
    ? before.inserts.size > 0 || isCompound
    : isCompound && wildcards.length > 1;
  return shifts && (has('hasOrdinal') || pairsColumns)
    ? `${subject}, and it uses later columns by their position`
    : undefined;
}

function widened(
  name: string,
  { reads, inserts }: Compiled,
  { before, after }: SchemaChange,
): Widened | undefined {
  const [old, now] = [before, after].map(({ tables }) => tables.get(name));
  if (old === undefined || now === undefined) {
    const [was, view] = [before, after].map((each) => each.find({ type: 'view', name }));
    const isChanged = was !== undefined && was.definition !== view?.definition;
    return isChanged ? { name, hasKey: false, isAppended: false } : undefined;
  }
  const [added] = addedColumns(name, before, after);
  if (added === undefined) return undefined;
  if (inserts.size === 0 && !reads.has(`${name}.${added}`)) return undefined;
  const isRequired = (column: string): boolean => old.columns.get(column)?.isNotNull === true;
  const hasKey =
    old.rowid !== 'hidden' ||
    old.keys.some(({ isPlain, columns }) => isPlain && columns.every(isRequired));
  return { name, hasKey, isAppended: [...now.columns.keys()].indexOf(added) === old.columns.size };
}

/** Finds the wildcards of a statement or definition, at any depth. */
function wildcardsIn(words: readonly Word[]): Wildcard[] {
  const wildcards: Wildcard[] = [];
  const starts = [0];
  for (let at = 0; at < words.length; at++) {
    if (isAt(words, at, '(')) starts.push(at + 1);
    else if (isAt(words, at, ')')) starts.pop();
    else if (isAt(words, at, 'select')) {
      const start = starts.at(-1) ?? 0;
      const query = upTo(words.slice(start), [')']);
      const usesResults = comparesRows(query) || findOutside(query, ['group', 'limit']) >= 0;
      const isIgnored = isAt(words, start - 2, 'exists') && !usesResults;
      const wildcard = isIgnored ? undefined : wildcardOf(query, at - start);
      if (wildcard !== undefined) wildcards.push(wildcard);
    }
  }
  return wildcards;
}

/** Describes the SELECT at position `at` of a query, which may be a compound one. */
function wildcardOf(query: readonly Word[], at: number): Wildcard | undefined {
  const select = upTo(query.slice(at), AFTER_FROM);
  const star = positionsOutside(select, ['*']).find((each) => {
    return isAt(select, each + 1, ',') || isAt(select, each + 1, 'from');
  });
  if (star === undefined) return undefined;
  const isOfOneTable = isAt(select, star - 1, '.');
  const joins = findOutside(select, [',', 'join', '('], star) >= 0;
  const terms = positionsOutside(query, ['by']).flatMap((by) => {
    return partsOf(upTo(query.slice(by + 1), ['having', ...AFTER_FROM]));
  });
  return {
    isDistinct: isAt(select, 1, 'distinct'),
    isInSet: comparesRows(query),
    hasOrdinal: terms.some(
      (term) => term.find(({ text }) => !BEFORE_ORDINAL.includes(text))?.kind === 'number',
    ),
    isFollowed: isAt(select, star + 1, ',') || (joins && !isOfOneTable),
  };
}

function comparesRows(query: readonly Word[]): boolean {
  return positionsOutside(query, SET_OPERATORS).some((at) => !isAt(query, at + 1, 'all'));
}

/** Returns the tokens before the first of `ends` that is outside parentheses. */
function upTo(words: readonly Word[], ends: readonly string[]): readonly Word[] {
  const end = findOutside(words, ends);
  return end < 0 ? words : words.slice(0, end);
}

function positionsOutside(words: readonly Word[], texts: readonly string[]): number[] {
  const positions: number[] = [];
  for (let at = findOutside(words, texts); at >= 0; at = findOutside(words, texts, at + 1)) {
    positions.push(at);
  }
  return positions;
}
