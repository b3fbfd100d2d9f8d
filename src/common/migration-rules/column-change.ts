import { QuorateError } from '../base/index.ts';
import {
  find,
  findOutside,
  foldCase,
  isAt,
  partsOf,
  sameName,
  type Word,
  wordsOf,
} from '../sql/index.ts';

/** A column definition, split into the parts that a column change applies at different times. */
export interface ColumnDefinition {
  readonly name: string;
  /** The type and the constraints as written, without NOT NULL, UNIQUE and INDEXED. */
  readonly sql: string;
  readonly isRequired: boolean;
  readonly index: 'unique index' | 'index' | undefined;
  readonly hasCheck: boolean;
  readonly hasConflictClause: boolean;
}

/** A parsed column change, such as `item.price to cents integer set cents = …, price = …`. */
export interface ColumnChange {
  /**
   * 'rename': one column gets another name. 'require': one column keeps its name and becomes NOT NULL. 'replace': new
   * columns take the place of old ones, as in a type change, a split or a merge.
   */
  readonly kind: 'rename' | 'require' | 'replace';
  readonly table: string;
  readonly old: readonly string[];
  readonly fresh: readonly ColumnDefinition[];
  /** The SQL expressions of the change's `set` clause, keyed by the lower-case name of the column they compute. */
  readonly values: ReadonlyMap<string, string>;
}

/** Begins the names of the view, the tables and the triggers that exist while a column change is open. */
export const CHANGE_PREFIX = '_quorate_change_';

/** Returns the name of an open change's view, or with a `suffix` that of one of its tables or triggers. */
export function changeObjectName({ table, fresh }: ColumnChange, suffix?: string): string {
  const parts = [
    table,
    ...fresh.map(({ name }) => name),
    ...(suffix === undefined ? [] : [suffix]),
  ];
  return CHANGE_PREFIX + parts.join('_');
}

const FORM =
  'the change must have the form TABLE.COLUMN to NEW_COLUMN TYPE, as in "user.full_name to name text not null". ' +
  'If the values differ, add a "set" clause that computes each column from the other: ' +
  '"item.price to cents integer set cents = round(price * 100), price = cents / 100.0"';
const SAME_NAME =
  'a column that keeps its name can only become NOT NULL, ' +
  `as in "user.email to email text not null set email = ''". To change its type, give the column a new name, ` +
  'or rebuild the table (rebuildTable)';

/** Parses the line that describes a column change. Throws BAD_MIGRATIONS, with the name of `migration`. */
export function parseColumnChange(migration: string, line: string): ColumnChange {
  const bad = (what: string): QuorateError =>
    new QuorateError('BAD_MIGRATIONS', `${migration} has an invalid column change: ${what}`);
  const words = wordsOf(line);
  const to = find(words, ['to']);
  const set = setClauseAt(words);
  if (words[1]?.text !== '.' || to < 0) throw bad(FORM);
  const old = partsOf(words.slice(2, to)).map(([first, ...more]) => {
    if (first === undefined || more.length > 0) throw bad(FORM);
    return first.written;
  });
  const fresh = partsOf(words.slice(to + 1, set)).map((part) => {
    if (part.length === 0) throw bad(FORM);
    return columnDefinition(line, part);
  });
  if (old.length === 0 || fresh.length === 0) throw bad(FORM);
  const values = new Map<string, string>();
  for (const [column, equals, first, ...more] of partsOf(words.slice(set + 1))) {
    if (column === undefined || equals?.text !== '=' || first === undefined) throw bad(FORM);
    values.set(foldCase(column.written), line.slice(first.start, (more.at(-1) ?? first).end));
  }
  const parts = { table: words[0].written, old, fresh, values };
  const names = fresh.map(({ name }) => name);
  const keepsName = old.some((each) => names.some((name) => sameName(each, name)));
  const isOneForOne = old.length === 1 && fresh.length === 1;
  if (isOneForOne && !keepsName && set === words.length) return { ...parts, kind: 'rename' };
  const lacking = [...old, ...names].find((column) => !values.has(foldCase(column)));
  if (lacking !== undefined)
    throw bad(
      `the expression that computes ${lacking} is missing: add "${lacking} = EXPRESSION" to the "set" clause`,
    );
  if (!keepsName) return { ...parts, kind: 'replace' };
  if (!isOneForOne || values.size > 1 || !fresh[0].isRequired) throw bad(SAME_NAME);
  return { ...parts, kind: 'require' };
}

/** Returns the position of the word SET, skipping that of ON DELETE SET NULL and the like; if none, the length. */
function setClauseAt(words: readonly Word[]): number {
  const at = words.findIndex((_, i) => isAt(words, i, 'set') && !isAt(words, i - 2, 'on'));
  return at < 0 ? words.length : at;
}

/** Reads a column definition. `words` are its tokens in `text`, beginning with the column's name. */
export function columnDefinition(text: string, words: readonly Word[]): ColumnDefinition {
  const placeOf = (...keywords: string[]): number => {
    let at = findOutside(words, [keywords[0]], 1);
    while (at >= 0 && !isAt(words, at, ...keywords)) at = findOutside(words, [keywords[0]], at + 1);
    return at;
  };
  const [notNull, unique, indexed] = [
    placeOf('not', 'null'),
    placeOf('unique'),
    placeOf('indexed'),
  ];
  const leftOut = new Set([0, unique, indexed, ...(notNull < 0 ? [] : [notNull, notNull + 1])]);
  let sql = '';
  for (const [i, { start, end }] of words.entries()) {
    if (leftOut.has(i)) continue;
    // Tokens that touch, such as those of `>=`, must stay together. Any other gap, even a comment, becomes a space.
    sql += `${words[i - 1].end === start ? '' : ' '}${text.slice(start, end)}`;
  }
  return {
    name: words[0].written,
    sql: sql.trim(),
    isRequired: notNull >= 0,
    index: unique >= 0 ? 'unique index' : indexed >= 0 ? 'index' : undefined,
    hasCheck: placeOf('check') >= 0,
    hasConflictClause: placeOf('on', 'conflict') >= 0,
  };
}
