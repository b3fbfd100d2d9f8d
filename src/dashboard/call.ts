import { keptToken } from './token.ts';

/** Default timeout of an API call, since a node answers quickly or never. The node itself times out SQL queries. */
export const TIMEOUT_MS = 12_000;

/** An API call failed: the node returned an error or did not answer. */
export class CallError extends Error {
  /** An error code from docs/reference/errors.md; undefined if the node did not answer. */
  readonly code: string | undefined;

  constructor(message: string, code?: string) {
    super(message);
    this.code = code;
  }
}

/** Calls the API of the node that served this page. Throws CallError, or the abort reason if `signal` cancels it. */
export async function call<T>(name: string, request: object, signal?: AbortSignal): Promise<T> {
  const token = keptToken();
  let response: Response;
  try {
    response = await fetch(`api/${name}`, {
      method: 'POST',
      headers: {
        'content-type': 'application/json',
        ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
      },
      body: JSON.stringify(request),
      signal: signal ?? AbortSignal.timeout(TIMEOUT_MS),
      cache: 'no-store',
    });
    if (response.ok) return await response.json();
  } catch (error) {
    if (signal?.aborted === true && signal.reason.name !== 'TimeoutError') throw error;
    throw new CallError('the node did not respond');
  }
  const refusal: Partial<CallError> | null = await response.json().catch(() => null);
  // A proxy may have answered in place of the node.
  if (typeof refusal?.message !== 'string') throw proxyError(response.status);
  throw new CallError(refusal.message, refusal.code);
}

/** Most errors of a proxy leave open whether the node has got the request, and so have no code. */
function proxyError(status: number): CallError {
  if (status !== 413) return new CallError(`the node responded with HTTP status ${status}`);
  return new CallError(
    "a proxy has refused the request as too large, so nothing was run: send less at a time, or raise the proxy's limit",
    'MESSAGE_TOO_LARGE',
  );
}
