import type { SqlQuestion, SqlReport } from './public.ts';

export interface OngoingRun {
  readonly question: SqlQuestion;
  /** 'stopping': the page is asking the node how far the run got. */
  readonly state: 'running' | 'stopping';
  readonly since: number;
  /** True if the run was started before a reload, or in the tab that this one duplicates. */
  readonly isInherited: boolean;
}

export interface FinishedRun {
  readonly question: SqlQuestion;
  /** 'lost': the node could not tell what was committed, and the report says so. */
  readonly state: 'ended' | 'lost';
  readonly report: SqlReport;
}

export type Run = OngoingRun | FinishedRun;

export function isInProgress(run: Run | undefined): run is OngoingRun {
  return run?.state === 'running' || run?.state === 'stopping';
}

/** Whether the run has got to a statement that writes, whatever has become of it. */
export function hasWrites({ statements, failed }: SqlReport): boolean {
  return [...statements, failed].some((each) => each?.outcome !== undefined);
}
