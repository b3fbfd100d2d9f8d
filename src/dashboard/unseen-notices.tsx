import { countText } from './format.ts';
import { ResultHeader } from './result-header.tsx';
import type { FinishedRun } from './run.ts';
import { unseenRuns } from './run-records.ts';
import { AskAgain, FailureNotes } from './run-result.tsx';
import { sqlRunner } from './sql-runner.ts';
import { summaryOf } from './statement-result.tsx';
import { unkeyedList } from './unkeyed-list.ts';
import { useRun } from './use-run.ts';

/** Says on every view what has become of the writes whose report the user has not seen. */
export function UnseenNotices() {
  useRun();
  return (
    <>
      {unseenRuns.list().map((run) => (
        <Notice key={run.question.id} run={run} />
      ))}
    </>
  );
}

function Notice({ run }: { readonly run: FinishedRun }) {
  const { question, report } = run;
  const { database } = question;
  const { statements, error, failed } = report;
  return (
    <section class="panel result unseen" aria-label="Unseen report">
      <header>
        <b role="status">{headlineOf(run)}</b>
        {run.state === 'lost' && <AskAgain question={question} />}
        <button type="button" onClick={() => sqlRunner.dismiss(question)}>
          Dismiss
        </button>
      </header>
      <ul>
        {unkeyedList(statements, (statement) => (
          <li>
            <ResultHeader database={database} statement={statement}>
              <span class="quiet">{summaryOf(statement)}</span>
            </ResultHeader>
          </li>
        ))}
        {error !== undefined && (
          <li>
            <ResultHeader database={database} statement={failed ?? question} />
          </li>
        )}
      </ul>
      {error !== undefined && <FailureNotes run={run} />}
    </section>
  );
}

function headlineOf({ state, report: { statements, error } }: FinishedRun): string {
  if (state === 'lost') return 'While you were away, the outcome of your SQL was lost.';
  const ending = error === undefined ? 'finished' : 'stopped';
  const { length } = statements.filter(({ outcome }) => outcome === 'committed');
  const committed = length === 0 ? '' : ` It has committed ${countText(length, 'statement')}.`;
  return `While you were away, your SQL ${ending}.${committed}`;
}
