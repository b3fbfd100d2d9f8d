import { useEffect, useState } from 'preact/hooks';
import { call } from './call.ts';

/** The latest result or error of an API call made by the `useAnswer` hook. An error keeps the previous `value`. */
export interface Answer<T> {
  readonly value: T | undefined;
  readonly failure: string | undefined;
}

export function useAnswer<T>(name: string, question: object, again = 0): Answer<T> {
  const [answer, setAnswer] = useState<Answer<T>>({ value: undefined, failure: undefined });
  const asked = JSON.stringify([question, again]);
  useEffect(() => {
    const abort = new AbortController();
    const [sent] = JSON.parse(asked);
    call<T>(name, sent, abort.signal).then(
      (value) => setAnswer({ value, failure: undefined }),
      (error: unknown) => {
        if (abort.signal.aborted) return;
        const failure = error instanceof Error ? error.message : String(error);
        setAnswer(({ value }) => ({ value, failure }));
      },
    );
    return () => abort.abort();
  }, [name, asked]);
  return answer;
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
