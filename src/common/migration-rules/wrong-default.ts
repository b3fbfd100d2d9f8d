import { quoteIdentifier } from '../sql/index.ts';

/** @internal A default that a migration sets, and that cannot be right for the column's declared type. */
export interface WrongDefault {
  /** 'json': the column is JSON or JSONB. 'time': it is INTEGER, and gets the time as text. */
  readonly kind: 'json' | 'time';
  /** Both are as they are written. */
  readonly table: string;
  readonly column: string;
  /** What the default stores, as an SQL literal. */
  readonly value: string;
  readonly why: string;
  /** The literal that was meant, if the default's SQL shows that. */
  readonly correction?: string | undefined;
}

/** @internal */
export function defaultRemedy({ kind, table, column, value, correction }: WrongDefault): string {
  if (kind === 'time') {
    return (
      "write DEFAULT (unixepoch()) for seconds, or DEFAULT (CAST(round(unixepoch('subsec') * 1000) AS INTEGER)) for milliseconds. " +
      'If a database has already applied the migration, change the default in a new one, and convert the values that are text'
    );
  }
  const [on, name] = [table, column].map(quoteIdentifier);
  const literal = correction ?? "'{}'";
  return (
    `write ${correction === undefined ? 'JSON in single quotes, such as ' : ''}DEFAULT ${literal}. ` +
    'If a database has already applied the migration, cover it with lenientUntil (--lenient-until) instead, ' +
    `and in a new one, correct the default with a rebuild and repair the rows: UPDATE ${on} SET ${name} = ${literal} WHERE ${name} = ${value}`
  );
}
