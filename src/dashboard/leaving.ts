import { unseenRuns } from './run-records.ts';
import { sqlRunner } from './sql-runner.ts';

function askBeforeUnload(event: BeforeUnloadEvent): void {
  // A visible page shows the notices of unseen runs, but a tab in the background can be closed without a look at it.
  const hasHiddenNotice = document.hidden && unseenRuns.list().length > 0;
  if (sqlRunner.isWriting || hasHiddenNotice) event.preventDefault();
}

/** Makes the browser ask before the user leaves the page without knowing what their SQL has committed. */
export function guardLeaving(): void {
  addEventListener('beforeunload', askBeforeUnload);
}

/**
 * Returns whether the page may be left, and asks `question` if that would stop SQL. The browser then asks no more. Its
 * own question comes too late for a caller that must prepare, and no script learns the reply.
 */
export function confirmLeaving(question: string): boolean {
  if (sqlRunner.isWriting && !confirm(question)) return false;
  removeEventListener('beforeunload', askBeforeUnload);
  return true;
}
