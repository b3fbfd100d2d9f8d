import { foldCase } from './names.ts';
import { firstKeyword } from './statements.ts';
import { piecesOf, type TokenKind } from './tokenizer.ts';

/** First words of statements that read or write rows. */
const ABOUT_ROWS = new Set(['SELECT', 'VALUES', 'WITH', 'INSERT', 'REPLACE', 'UPDATE', 'DELETE']);
/** Matches a run of identical rows in a VALUES list, once their literals have been replaced with dummy values. */
const SAME_ROWS = /(\((?:\?|1|''|null|, ?)+\))(?:, ?\1)+/gi;
const SAME_ELEMENTS = /\b(in ?\()(\?|1|'')(?:, ?\2)+\)/gi;

const WITHOUT_DATA: Partial<Record<TokenKind, string>> = {
  text: "''",
  blob: "x''",
  number: '1',
  parameter: '?',
};

/** Words that are followed by a name. After them, SQLite reads even a string literal as a name. */
const BEFORE_NAMES = new Set('into update from join as .'.split(' '));

/**
 * Replaces the literals of a query or DML statement with dummies (1 for numbers, '' for strings), and merges equal rows
 * of VALUES. The result compiles wherever the original does. Returns undefined for all other statements.
 */
export function statementShape(sql: string): string | undefined {
  if (!ABOUT_ROWS.has(firstKeyword(sql))) return undefined;
  let shape = '';
  let before = '';
  let endBefore = 0;
  for (const { kind, start, end, text } of piecesOf(sql)) {
    if (kind === 'semicolon') break;
    if (shape !== '' && start > endBefore) shape += ' ';
    endBefore = end;
    const isName = kind === 'text' && BEFORE_NAMES.has(before);
    shape += isName ? text : (WITHOUT_DATA[kind] ?? text);
    // The FROM of `IS DISTINCT FROM` is followed by a value, not a table name, so it must not count as a FROM clause.
    before = kind === 'text' || before === 'distinct' ? '' : foldCase(text);
  }
  return shape.replace(SAME_ROWS, '$1').replace(SAME_ELEMENTS, '$1$2)');
}
