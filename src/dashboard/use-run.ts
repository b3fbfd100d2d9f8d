import { useLayoutEffect, useState } from 'preact/hooks';
import type { Run } from './run.ts';
import { sqlRunner } from './sql-runner.ts';

/** Hook that returns the editor's latest run. It also re-renders the component when the unseen runs change. */
export function useRun(): Run | undefined {
  const [, setChanges] = useState(0);
  useLayoutEffect(() => sqlRunner.watch(() => setChanges((before) => before + 1)), []);
  return sqlRunner.run;
}

/** Hook for the view that shows `run`. Marks it as seen as soon as the tab is visible. */
export function useMarkSeen(run: Run | undefined): void {
  // This is a layout effect, so that no notice flashes up for a report that is on the screen.
  useLayoutEffect(() => {
    const mark = (): void => {
      if (run !== undefined && !document.hidden) sqlRunner.markSeen(run);
    };
    mark();
    document.addEventListener('visibilitychange', mark);
    return () => document.removeEventListener('visibilitychange', mark);
  }, [run]);
}
