import { useEffect, useState } from 'preact/hooks';
import { CallError, call } from './call.ts';
import { History } from './history.ts';
import type { ClusterReport, PastMeasurements } from './public.ts';

const POLL_MS = 2_000;

export interface Live {
  /** The cluster report from the last successful poll. It is kept when later polls fail. */
  readonly cluster: ClusterReport | undefined;
  /** The error of the last poll, if it failed. */
  readonly failure: CallError | undefined;
  readonly history: History;
}

type Past = { readonly list: readonly PastMeasurements[] };

const UNKNOWN: Live = { cluster: undefined, failure: undefined, history: History.of([], '') };

/** Hook that polls the cluster's state while the page is visible. Polling never stops, so use it only at the root. */
export function useLive(): Live {
  const [live, setLive] = useState(UNKNOWN);
  useEffect(() => {
    let history: History | undefined;
    repeatWhileVisible(async () => {
      try {
        const cluster = await call<ClusterReport>('cluster', {});
        history ??= History.of((await call<Past>('past', {})).list, cluster.address);
        history = history.with(cluster);
        setLive({ cluster, failure: undefined, history });
      } catch (error) {
        const failure = error instanceof CallError ? error : new CallError(String(error));
        setLive((before) => ({ ...before, failure }));
      }
    });
  }, []);
  return live;
}

/** Polls by calling `ask` repeatedly while the browser tab is visible, and at once when it becomes visible again. */
export function repeatWhileVisible(ask: () => Promise<void>): void {
  let timer = 0;
  const poll = async (): Promise<void> => {
    if (!document.hidden) await ask();
    // If the page was shown again during `ask`, a second poll has begun. Clear its timer so that only one loop runs.
    clearTimeout(timer);
    timer = setTimeout(poll, POLL_MS);
  };
  void poll();
  document.addEventListener('visibilitychange', () => {
    if (document.hidden) return;
    clearTimeout(timer);
    timer = setTimeout(poll, 0);
  });
}
