import { QuorateError } from '../base/index.ts';
import { tokens } from './tokenizer.ts';

/**
 * Template tag for statements with parameters: sql`select * from t where id = ${id}` returns the SQL with `?` for each
 * argument, and the arguments in order. Throws QuorateError `INVALID_ARGUMENT` if an argument is inside a string or
 * comment, where it would not be a parameter, or if the SQL has placeholders of its own.
 * @example
 * const users = await db.query(sql`select * from user where name = ${name}`);
 */
export function sql<const T extends readonly unknown[]>(
  parts: TemplateStringsArray,
  ...args: T
): { sql: string; args: T } {
  const text = parts.join('?');
  const places = new Set<number>();
  let at = -1;
  for (const part of parts.slice(0, -1)) {
    at += part.length + 1;
    places.add(at);
  }
  let parameters = 0;
  for (const token of tokens(text)) {
    if (token.kind !== 'parameter') continue;
    parameters++;
    if (!places.has(token.start) || token.end !== token.start + 1) {
      const found = text.slice(token.start, token.end);
      throw new QuorateError(
        'INVALID_ARGUMENT',
        `the sql template contains the placeholder ${found}, which has no value: write \${value} in its place`,
      );
    }
  }
  if (parameters !== args.length) {
    throw new QuorateError(
      'INVALID_ARGUMENT',
      'the sql template has a value inside a string literal or a comment, where it cannot be bound as a parameter',
    );
  }
  return { sql: text, args };
}
