import { useEffect, useState } from 'preact/hooks';
import { call, TIMEOUT_MS } from './call.ts';

/** The latest result or error of an API call. An error keeps the previous `value` of the same request. */
export interface CallState<T> {
  readonly value: T | undefined;
  readonly failure: string | undefined;
}

interface Answer<T> extends CallState<T> {
  /** The call and its request, as JSON. */
  readonly question: string;
}

const UNANSWERED = { value: undefined, failure: undefined } as const;

/**
 * Hook that makes an API call, and again `pauseMs` after each answer or when `refresh` is called. It never returns the
 * answer to another request, and each call ends with an answer or an error.
 */
export function useCall<T>(
  name: string,
  request: object,
  { pauseMs }: { readonly pauseMs?: number } = {},
): CallState<T> & { readonly refresh: () => void } {
  const [answer, setAnswer] = useState<Answer<T>>();
  const [round, setRound] = useState(0);
  const question = JSON.stringify([name, request]);
  const stateIn = (latest: Answer<T> | undefined): CallState<T> =>
    latest?.question === question ? latest : UNANSWERED;
  const refresh = (): void => setRound((before) => before + 1);
  useEffect(() => {
    const abort = new AbortController();
    let timer: number | undefined;
    const show = (news: Partial<CallState<T>>): void => {
      if (abort.signal.aborted) return;
      setAnswer((before) => ({ ...stateIn(before), ...news, question }));
      if (pauseMs !== undefined) timer = setTimeout(refresh, pauseMs);
    };
    call<T>(name, request, AbortSignal.any([abort.signal, AbortSignal.timeout(TIMEOUT_MS)])).then(
      (value) => show({ value, failure: undefined }),
      (error: Error) => show({ failure: error.message }),
    );
    return () => {
      abort.abort();
      clearTimeout(timer);
    };
  }, [question, round, pauseMs]);
  return { ...stateIn(answer), refresh };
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
