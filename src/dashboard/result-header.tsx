import type { ComponentChildren } from 'preact';
import type { StatementReport } from './public.ts';

export interface ResultProps {
  /** The database in which the statement has run. The user may have chosen another one since. */
  readonly database: string;
  readonly statement: StatementReport;
}

interface Props {
  readonly database: string;
  readonly statement: Pick<StatementReport, 'sql' | 'outcome'>;
  readonly children?: ComponentChildren;
}

const OUTCOMES = {
  committed: <span class="hint good">committed</span>,
  'rolled-back': <span class="hint slow">rolled back</span>,
  unknown: <span class="hint bad">outcome unknown</span>,
} as const;

/** The first line of every result: the database, the statement, and what has become of its write. */
export function ResultHeader({ database, statement: { sql, outcome }, children }: Props) {
  return (
    <header>
      <b class="database" title="Database">
        {database}
      </b>
      <code class="sql" title={sql}>
        {sql}
      </code>
      {outcome !== undefined && OUTCOMES[outcome]}
      {children}
    </header>
  );
}
