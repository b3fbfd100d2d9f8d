import { find, findOutside, isAt, nameAt, partsIn, type Word } from '../../common/sql/index.ts';
import { defaultPassesCheck, whyCannotAdd } from './added-column.ts';

/** Functions, and keywords before a parenthesis, that never fail whatever their arguments are. */
const NEVER_FAILING = new Set(
  'and as between cast check coalesce collate glob hex iif ifnull in instr is json_valid length like lower ltrim max min not nullif or replace round rtrim substr trim typeof unicode upper where'.split(
    ' ',
  ),
);
/** Functions and keywords whose result is NULL if the column is NULL. */
const KEEP_NULL = new Set('and between glob in length like lower not or trim upper'.split(' '));

/** Whether an expression may fail for some values in columns that older code writes, as JSON functions do. */
export function mayFail(expression: readonly Word[]): boolean {
  return expression.some(
    ({ kind, text }, at) =>
      text.startsWith('->') ||
      isAt(expression, at, '-', '>') ||
      (kind === 'word' && isAt(expression, at + 1, '(') && !NEVER_FAILING.has(text)),
  );
}

/** Returns why a newly added column may make inserts by older code, which omit it, fail; undefined if it cannot. */
export function addedColumnRisk(column: string, definition: readonly Word[]): string | undefined {
  const reason = whyCannotAdd(column, definition, false);
  if (reason !== undefined) return reason;
  const check = find(definition, ['check', '(']);
  const computed = find(definition, ['as', '(']);
  if (computed >= 0) {
    const isBound = check >= 0 || find(definition, ['not', 'null']) >= 0;
    return isBound || mayFail(definition.slice(computed + 1))
      ? 'is a generated column that may reject values that older code writes'
      : undefined;
  }
  if (check < 0) return undefined;
  const passes =
    find(definition, ['default']) < 0
      ? isNullWithColumn(column, definition, check + 2)
      : defaultPassesCheck(column, definition) === true;
  return passes ? undefined : 'has a CHECK constraint that may reject rows that older code inserts';
}

/** Whether the CHECK at `start` is NULL, and so passes, if its column is NULL. */
function isNullWithColumn(column: string, definition: readonly Word[], start: number): boolean {
  return definition
    .slice(start, findOutside(definition, [')'], start))
    .every(
      ({ kind, text }) =>
        (kind !== 'word' && kind !== 'quoted') ||
        text === column ||
        (kind === 'word' && KEEP_NULL.has(text)),
    );
}

/**
 * Returns how a foreign key of the table `child` may make older code's writes to the parent table fail, or undefined.
 * `parts` are the column and constraint definitions of `child`. `own` has the tables that older code does not know.
 */
export function foreignKeyRisk(
  child: string,
  parts: readonly (readonly Word[])[],
  own: ReadonlySet<string>,
): string | undefined {
  for (const part of parts) {
    const at = find(part, ['references']);
    const { name: parent, end } = nameAt(part, at + 1);
    if (at < 0 || parent === child || own.has(parent)) continue;
    const key = find(part, ['foreign', 'key']);
    const columns = key < 0 ? part.slice(0, 1) : partsIn(part, key + 2).flat();
    const isRequired = parts.some(
      (each) => columns.some(({ text }) => text === each[0]?.text) && mustBeSet(each),
    );
    const reason = deletion(part, at, isRequired) ?? naturalKey(parent, partsIn(part, end).flat());
    if (reason !== undefined) return `${child} refers to ${parent} ${reason}`;
  }
  return undefined;
}

function mustBeSet(column: readonly Word[]): boolean {
  return find(column, ['not', 'null']) >= 0 || find(column, ['primary', 'key']) >= 0;
}

function deletion(part: readonly Word[], at: number, isRequired: boolean): string | undefined {
  const action = find(part, ['on', 'delete'], at);
  const cannot = 'older code could no longer delete the referenced rows';
  if (action >= 0 && isAt(part, action + 2, 'cascade')) return undefined;
  if (action < 0 || !isAt(part, action + 2, 'set')) return `without ON DELETE: ${cannot}`;
  if (isAt(part, action + 3, 'default')) return `with ON DELETE SET DEFAULT: ${cannot}`;
  return isRequired
    ? `with ON DELETE SET NULL from a column that is NOT NULL: ${cannot}`
    : undefined;
}

/**
 * Returns why a foreign key may break older code's writes if it references a column whose name does not end in "id".
 * Columns named like an id are assumed to be unique and never to change.
 */
function naturalKey(parent: string, columns: readonly Word[]): string | undefined {
  const other = columns.find(({ text }) => !text.endsWith('id'))?.text;
  if (other === undefined) return undefined;
  return `by the column ${other}: older code's writes to ${parent} could fail if that column changes or is not unique`;
}
