import type { AskStarting } from '../../health/index.ts';
import type { HttpContext } from '../context.ts';
import type { Question } from '../question.ts';
import type { PageFiles } from './page-files.ts';

export interface DashboardOptions {
  readonly canWrite: boolean;
  readonly files: PageFiles;
  /** Asks another node, which is still starting up, for the progress of its startup tasks. */
  readonly startingWork: AskStarting;
  /** HOST:PORT under which the members know this node. Throws QuorateError while the node starts. */
  readonly nodeAddress: () => string;
}

export type Dashboard = DashboardOptions & HttpContext;

/** Handles one API call of the dashboard page. `signal` is aborted if the page cancels the call. */
export type Call = (
  question: Question,
  dashboard: Dashboard,
  signal: AbortSignal,
) => Promise<object>;
