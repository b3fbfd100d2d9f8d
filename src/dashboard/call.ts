/** sessionStorage key of the API access token. That storage survives a reload, and other tabs cannot read it. */
const TOKEN = 'quorate-token';
/** Default timeout of an API call, since a node answers quickly or never. The node itself times out SQL queries. */
const TIMEOUT_MS = 12_000;

/** An API call failed: the node returned an error or did not answer. */
export class CallError extends Error {
  /** An error code from docs/reference/errors.md; undefined if the node did not answer. */
  readonly code: string | undefined;

  constructor(message: string, code?: string) {
    super(message);
    this.code = code;
  }
}

/** Calls the API of the node that served this page. Throws CallError, or the abort reason if `signal` fires. */
export async function call<T>(name: string, request: object, signal?: AbortSignal): Promise<T> {
  const token = sessionStorage.getItem(TOKEN);
  let response: Response;
  try {
    response = await fetch(`api/${name}`, {
      method: 'POST',
      headers: {
        'content-type': 'application/json',
        ...(token === null ? {} : { authorization: `Bearer ${token}` }),
      },
      body: JSON.stringify(request),
      signal: signal ?? AbortSignal.timeout(TIMEOUT_MS),
      cache: 'no-store',
    });
    if (response.ok) return await response.json();
  } catch (error) {
    if (signal?.aborted === true) throw error;
    throw new CallError('the node did not respond');
  }
  const refusal: Partial<CallError> | null = await response.json().catch(() => null);
  if (refusal === null)
    throw new CallError(`the node responded with HTTP status ${response.status}`);
  throw new CallError(String(refusal.message), refusal.code);
}

export function keepToken(token: string): void {
  sessionStorage.setItem(TOKEN, token);
}

/**
 * Exchanges the one-time ticket in the URL, which `quorate dashboard` puts there, for the token. The ticket is removed
 * from the address bar at once.
 */
export async function redeemTicket(): Promise<void> {
  const [, ticket] = /^#ticket=([\w-]+)$/.exec(location.hash) ?? [];
  if (ticket === undefined) return;
  history.replaceState(undefined, '', location.pathname);
  const { token } = await call<{ readonly token: string }>('enter', { ticket });
  if (token !== '') keepToken(token);
}
