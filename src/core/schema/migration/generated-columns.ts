import { findOutside, foldCase, isAt, partsIn, type Word } from '../../../common/sql/index.ts';

/** How SQLite computes a generated column. No pragma describes that. */
export interface Formula {
  /** Equal for two columns if their expressions, and those of the generated columns in them, are spelled alike. */
  readonly spelling: string;
  /** The names in these expressions, in lower case. They include each column that the value depends on. */
  readonly names: ReadonlySet<string>;
}

/** Returns the formula of a generated column. `definitions` has the tokens of each column of its table. */
export function formulaOf(
  column: string,
  definitions: ReadonlyMap<string, readonly Word[]>,
): Formula {
  const expressions: (readonly Word[])[] = [];
  const names = new Set([column]);
  // The iteration also visits the names that it adds.
  for (const name of names) {
    const definition = definitions.get(name) ?? [];
    const as = findOutside(definition, ['as']);
    const [expression = []] = as < 0 ? [] : partsIn(definition, as + 1);
    expressions.push(expression);
    for (const each of namesInExpression(expression)) names.add(each);
  }
  return { spelling: spelling(expressions.flat()), names };
}

/** Returns the tokens of an expression that may name a column, in lower case. A string does so only after a dot. */
export function namesInExpression(expression: readonly Word[]): string[] {
  return expression
    .filter(({ kind }, at) => kind !== 'text' || isAt(expression, at - 1, '.'))
    .map(({ written }) => foldCase(written));
}

/** Returns a string that is equal for two lists of tokens if they differ only in quotes, case and white space. */
export function spelling(words: readonly Word[]): string {
  return JSON.stringify(
    words.map(({ kind, written }) => (kind === 'text' ? [written] : foldCase(written))),
  );
}
