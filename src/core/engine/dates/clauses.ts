import { isAt, placeholdersOf, type Word } from '../../../common/sql/index.ts';

/* The outline of SQL that SQLite has already compiled. Nothing here checks syntax. */

/** A word, a parameter, or all that stands in parentheses or between CASE and END. */
export type Part = Word | Parameter | Group;

export interface Parameter {
  readonly kind: 'numbered';
  /** As SQLite counts, from 1. */
  readonly number: number;
}

interface Group {
  readonly kind: 'group';
  readonly parts: readonly Part[];
}

export interface Clause {
  /** '' for what precedes the first keyword, such as the arguments of a function. */
  readonly keyword: string;
  readonly parts: Part[];
}

const CLAUSES: ReadonlySet<string> = new Set(
  (
    'with select values into update from join on where group having window partition order limit set returning ' +
    'union except intersect'
  ).split(' '),
);
const BETWEEN_TERMS: ReadonlySet<string> = new Set(', and or when then else'.split(' '));
/** What is nested deeper becomes a part of its surroundings, so that no statement can exhaust the stack. */
const DEPTH_MAX = 64;

/** Returns the number of each parameter among the words of `sql`, by its position. */
export function parameterNumbers(sql: string, words: readonly Word[]): Map<number, number> {
  const named = new Map(Array.from(placeholdersOf(sql).names, ([number, name]) => [name, number]));
  const numbers = new Map<number, number>();
  let greatest = 0;
  for (const [at, { kind, text }] of words.entries()) {
    if (kind !== 'parameter') continue;
    const number = text === '?' ? greatest + 1 : (named.get(text) ?? Number(text.slice(1)));
    greatest = Math.max(greatest, number);
    numbers.set(at, number);
  }
  return numbers;
}

/** Nests words. `numbers` is the result of `parameterNumbers`. */
export function outlineOf(words: readonly Word[], numbers?: ReadonlyMap<number, number>): Part[] {
  const outline: Part[] = [];
  const open = [{ closing: '', parts: outline }];
  for (const [at, word] of words.entries()) {
    // A column that is named `end` may have closed a CASE, but no parenthesis stays open for a CASE.
    while (isAt(words, at, ')') && open.at(-1)?.closing === 'end') open.pop();
    const { closing, parts } = open[open.length - 1];
    const number = numbers?.get(at);
    if (isAt(words, at, '(') || isAt(words, at, 'case')) {
      const inner = open.length > DEPTH_MAX ? parts : [];
      if (inner !== parts) parts.push({ kind: 'group', parts: inner });
      open.push({ closing: word.text === '(' ? ')' : 'end', parts: inner });
    } else if (isAt(words, at, closing)) open.pop();
    else parts.push(number === undefined ? word : { kind: 'numbered', number });
  }
  return outline;
}

/** Returns a keyword or an operator in lower case; '' for any other part. */
export function keywordOf(part: Part | undefined): string {
  return part?.kind === 'word' || part?.kind === 'operator' ? part.text : '';
}

/** Returns a name in lower case; undefined for a part that cannot be one. */
export function nameOf(part: Part | undefined): string | undefined {
  return part?.kind === 'word' || part?.kind === 'quoted' ? part.text : undefined;
}

/** Returns the content of parentheses; nothing for any other part. */
export function inside(part: Part | undefined): readonly Part[] {
  return part?.kind === 'group' ? part.parts : [];
}

/** Whether the content of parentheses is a subquery. */
export function isQuery(parts: readonly Part[]): boolean {
  return ['select', 'values', 'with'].includes(keywordOf(parts[0]));
}

export function clausesOf(parts: readonly Part[]): Clause[] {
  const clauses: Clause[] = [{ keyword: '', parts: [] }];
  for (const [at, part] of parts.entries()) {
    const keyword = keywordOf(part);
    // The FROM of IS DISTINCT FROM begins no clause.
    const begins = CLAUSES.has(keyword) && !['distinct', '.'].includes(keywordOf(parts[at - 1]));
    const present = clauses[clauses.length - 1];
    if (begins) clauses.push({ keyword, parts: [] });
    else if (keyword === ',' && present.keyword === 'on')
      clauses.push({ keyword: 'join', parts: [] });
    else present.parts.push(part);
  }
  return clauses.filter((clause) => clause.parts.length > 0 || clause.keyword !== '');
}

/** Splits a list at its commas. */
export function itemsOf(parts: readonly Part[]): Part[][] {
  return split(parts, (keyword) => keyword === ',');
}

/** Splits a list of conditions or values into pieces that have no AND or OR, except for that of BETWEEN. */
export function termsOf(parts: readonly Part[]): Part[][] {
  let isInBetween = false;
  return split(parts, (keyword) => {
    const separates = BETWEEN_TERMS.has(keyword) && !isInBetween;
    if (keyword === 'between' || keyword === 'and') isInBetween = keyword === 'between';
    return separates;
  });
}

function split(parts: readonly Part[], separates: (keyword: string) => boolean): Part[][] {
  const pieces: Part[][] = [[]];
  for (const part of parts) {
    if (separates(keywordOf(part))) pieces.push([]);
    else pieces[pieces.length - 1].push(part);
  }
  return pieces.filter((piece) => piece.length > 0);
}
