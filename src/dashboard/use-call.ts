import { useEffect, useState } from 'preact/hooks';
import { call } from './call.ts';

/** The latest result or error of an API call made by the `useCall` hook. An error keeps the previous `value`. */
export interface CallState<T> {
  readonly value: T | undefined;
  readonly failure: string | undefined;
}

export function useCall<T>(name: string, request: object, again = 0): CallState<T> {
  const [state, setState] = useState<CallState<T>>({ value: undefined, failure: undefined });
  const asked = JSON.stringify([request, again]);
  useEffect(() => {
    const abort = new AbortController();
    const [sent] = JSON.parse(asked);
    call<T>(name, sent, abort.signal).then(
      (value) => setState({ value, failure: undefined }),
      (error: unknown) => {
        if (abort.signal.aborted) return;
        const failure = error instanceof Error ? error.message : String(error);
        setState(({ value }) => ({ value, failure }));
      },
    );
    return () => abort.abort();
  }, [name, asked]);
  return state;
}

/** React hook that returns a counter which grows every `everyMs` ms, and re-renders the component each time. */
export function useTicks(everyMs: number): number {
  const [ticks, setTicks] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTicks((before) => before + 1), everyMs);
    return () => clearInterval(timer);
  }, [everyMs]);
  return ticks;
}
