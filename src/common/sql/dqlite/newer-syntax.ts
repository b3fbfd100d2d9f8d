import { classify } from '../classify.ts';
import { foldCase } from '../names.ts';
import { piecesOf } from '../tokenizer.ts';

/* Serves C dqlite: its nodes may have an older SQLite, which must be able to read the cluster's schemas. */

/** Syntax that older releases of SQLite cannot read. */
export interface NewerSyntax {
  readonly name: string;
  /** First release of SQLite that understands this syntax. */
  readonly since: string;
}

const JSON_OPERATOR: NewerSyntax = { name: 'the operators -> and ->>', since: '3.38' };
const OUTER_JOIN: NewerSyntax = { name: 'RIGHT and FULL JOIN', since: '3.39' };
const DISTINCT_FROM: NewerSyntax = { name: 'IS DISTINCT FROM', since: '3.39' };
const ORDERED_AGGREGATE: NewerSyntax = { name: 'ORDER BY in an aggregate', since: '3.44' };
const DIGIT_GROUPS: NewerSyntax = { name: 'a number with _ between its digits', since: '3.46' };
const RAISED_EXPRESSION: NewerSyntax = { name: 'an expression in RAISE()', since: '3.47' };

/** Keywords that can precede an opening parenthesis without making it a function call. */
const NOT_A_CALL = new Set(['over', 'as', 'in', 'filter', 'exists', 'materialized', 'on']);
const OUTER = new Set(['right', 'full']);
const QUERY = new Set(['select', 'with', 'values']);

interface Parenthesis {
  /** Lower-case name of the function whose arguments the parentheses enclose; undefined = not a function call. */
  call: string | undefined;
  commas: number;
  /** Number of tokens since the last comma. */
  length: number;
}

/** Finds syntax in a CREATE statement that SQLite 3.37 lacks. That version would report the database as malformed. */
export function newerSyntax(definition: string): NewerSyntax | undefined {
  const open: Parenthesis[] = [];
  let last = '';
  let beforeLast = '';
  const isTable = classify(definition).target?.type === 'table';
  for (const token of piecesOf(definition)) {
    const text = token.kind === 'text' || token.kind === 'quoted' ? "'" : foldCase(token.text);
    // The query of CREATE TABLE … AS SELECT is not stored in the schema, so it may use any syntax.
    if (isTable && open.length === 0 && last === 'as' && text === 'select') return undefined;
    if (token.kind === 'number' && text.includes('_')) return DIGIT_GROUPS;
    if (token.kind === 'operator' && text.startsWith('->')) return JSON_OPERATOR;
    if (text === 'join' && OUTER.has(last === 'outer' ? beforeLast : last)) return OUTER_JOIN;
    if (last === 'distinct' && (beforeLast === 'is' || beforeLast === 'not')) return DISTINCT_FROM;
    const inside = open.at(-1);
    if (text === 'by' && last === 'order' && inside?.call !== undefined) return ORDERED_AGGREGATE;
    if (text === ')') open.pop();
    else if (inside !== undefined) {
      // Parentheses that start with a query are a subquery, not function arguments, so ORDER BY is allowed in them.
      if (inside.commas === 0 && inside.length === 0 && QUERY.has(text)) inside.call = undefined;
      if (text === ',') {
        inside.commas++;
        inside.length = 0;
      } else inside.length++;
      if (inside.call === 'raise' && inside.commas === 1 && inside.length > 1) {
        return RAISED_EXPRESSION;
      }
    }
    if (text === '(') open.push({ call: callOf(last), commas: 0, length: 0 });
    beforeLast = last;
    last = token.kind === 'quoted' ? '"' : text;
  }
  return undefined;
}

function callOf(last: string): string | undefined {
  const isName = last === '"' || /^[a-z_\u0080-\uffff]/.test(last);
  return isName && !NOT_A_CALL.has(last) ? last : undefined;
}
