// What the tab stores about runs that may write, so that a reload loses no outcome.
import { abridged } from './format.ts';
import type { SqlQuestion } from './public.ts';
import type { FinishedRun } from './run.ts';
import { tabStorage } from './tab-storage.ts';

const UNREPORTED = 'unreported run';
const UNSEEN = 'unseen runs';
/** Enough of the SQL to recognize it. The storage is small, and the editor's drafts are in it too. */
const SQL_KEPT = 500;

interface StartedRun {
  readonly question: SqlQuestion;
  readonly since: number;
}

/** The latest run that may write, until the node has reported on it. */
export const unreportedRun = {
  get(): StartedRun | undefined {
    const stored = tabStorage.get(UNREPORTED);
    return stored === undefined ? undefined : JSON.parse(stored);
  },
  set({ question, since }: StartedRun): void {
    tabStorage.set(UNREPORTED, JSON.stringify({ question: withShortSql(question), since }));
  },
  delete(id: string): void {
    if (unreportedRun.get()?.question.id === id) tabStorage.delete(UNREPORTED);
  },
};

/** The runs whose reports the user has not seen, oldest first. Only their writes and their errors are kept. */
export const unseenRuns = {
  list(): readonly FinishedRun[] {
    return JSON.parse(tabStorage.get(UNSEEN) ?? '[]');
  },
  add({ question, state, report: { statements, error, failed } }: FinishedRun): void {
    const writes = statements
      .filter(({ outcome }) => outcome !== undefined)
      .map((statement) => ({ ...withShortSql(statement), columns: [], rows: [] }));
    const report = { statements: writes, error, failed: failed && withShortSql(failed) };
    storeUnseen([...unseenRuns.list(), { question: withShortSql(question), state, report }]);
  },
  delete(id: string): void {
    storeUnseen(unseenRuns.list().filter(({ question }) => question.id !== id));
  },
};

function storeUnseen(runs: readonly FinishedRun[]): void {
  if (runs.length === 0) tabStorage.delete(UNSEEN);
  else tabStorage.set(UNSEEN, JSON.stringify(runs));
}

function withShortSql<T extends { readonly sql: string }>(owner: T): T {
  return { ...owner, sql: abridged(owner.sql, SQL_KEPT) };
}
