import { StatementReader } from './statement-reader.ts';
import { isBlank, statementStart, tokenAt, tokens } from './tokenizer.ts';

/** Whether the text has no unfinished statement, so that a shell need not wait for more lines. */
export function isComplete(text: string): boolean {
  const reader = new StatementReader();
  reader.add(text, 1);
  return reader.isBetween;
}

/** Splits a text into its statements. Each keeps its semicolon, but not the blanks and comments around it. */
export function splitStatements(text: string): string[] {
  const reader = new StatementReader();
  const statements = reader.add(text, 1).map(({ sql }) => sql);
  const last = reader.end()?.sql;
  if (last === undefined) return statements;
  // The last statement has no semicolon, so cut off any comments that follow its last token.
  let end = 0;
  for (const token of tokens(last)) if (!isBlank(token)) end = token.end;
  return [...statements, last.slice(0, end)];
}

/** Returns the first word of a text in capital letters; '' if it begins with something else. */
export function firstKeyword(text: string): string {
  const { kind, start, end } = tokenAt(text, statementStart(text));
  return kind === 'word' ? text.slice(start, end).toUpperCase() : '';
}
