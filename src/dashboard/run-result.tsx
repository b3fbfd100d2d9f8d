import { countText } from './format.ts';
import { Plan } from './plan.tsx';
import type { SqlQuestion } from './public.ts';
import { ResultHeader } from './result-header.tsx';
import { type FinishedRun, isInProgress, type Run } from './run.ts';
import { sqlRunner } from './sql-runner.ts';
import { StatementResult } from './statement-result.tsx';
import { unkeyedList } from './unkeyed-list.ts';
import { useTicks } from './use-call.ts';
import { useRun } from './use-run.ts';

/** Shows the progress of the editor's latest run, and then its results. */
export function RunResult({ run }: { readonly run: Run }) {
  const { question } = run;
  if (run.state === 'running') return <Running question={question} since={run.since} />;
  if (isInProgress(run)) {
    return (
      <p class="quiet" role="status">
        Asking the node how far the SQL got …
      </p>
    );
  }
  const { statements, error } = run.report;
  const Result = question.isPlan ? Plan : StatementResult;
  return (
    <div key={question.id} aria-live="polite">
      {unkeyedList(statements, (statement) => (
        <Result database={question.database} statement={statement} />
      ))}
      {error !== undefined && <Failure run={run} />}
      {error === undefined && statements.length === 0 && (
        <p class="quiet">There was no statement to run.</p>
      )}
    </div>
  );
}

function Running({ question, since }: { readonly question: SqlQuestion; readonly since: number }) {
  useTicks(200);
  // Cancel does not take the place of Run, where the second half of a double click would hit it.
  return (
    <section class="panel result">
      <ResultHeader database={question.database} statement={question}>
        <span class="quiet" role="status">
          Running for {((Date.now() - since) / 1_000).toFixed(1)} s …
        </span>
        <button type="button" class="danger" onClick={() => sqlRunner.cancel()}>
          Cancel
        </button>
      </ResultHeader>
    </section>
  );
}

function Failure({ run }: { readonly run: FinishedRun }) {
  const { question, report } = run;
  return (
    <section class="panel result">
      <ResultHeader database={question.database} statement={report.failed ?? question}>
        {run.state === 'lost' && <AskAgain question={question} />}
      </ResultHeader>
      <FailureNotes run={run} />
    </section>
  );
}

export function AskAgain({ question }: { readonly question: SqlQuestion }) {
  const isBusy = isInProgress(useRun());
  return (
    <button type="button" disabled={isBusy} onClick={() => sqlRunner.askAgain(question)}>
      Ask the node again
    </button>
  );
}

/** The error that has ended a run, and what it means for the failed statement and the later ones. */
export function FailureNotes({ run: { state, report } }: { readonly run: FinishedRun }) {
  const { error, failed } = report;
  return (
    <>
      <p class="notice bad" role="alert">
        {error}
      </p>
      {failed?.outcome === 'unknown' && (
        <p>
          {state === 'lost' ? 'Any write in this SQL' : 'This write'} may or may not have been
          committed. Check the data before you run it again.
        </p>
      )}
      {failed !== undefined && failed.notRun > 0 && (
        <p class="quiet">{countText(failed.notRun, 'later statement')} did not run.</p>
      )}
    </>
  );
}
