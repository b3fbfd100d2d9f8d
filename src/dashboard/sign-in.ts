import { type CallError, call } from './call.ts';
import { confirmLeaving } from './leaving.ts';
import { tabStorage } from './tab-storage.ts';
import { keepToken } from './token.ts';

/** The end of a sign-in link, as `quorate dashboard` prints it. */
const TICKET = /^#ticket=([\w-]+)$/;

/**
 * Exchanges the one-time ticket of a sign-in link for the token, and removes it from the address bar at once. Returns
 * the reason if that fails.
 */
export async function followSignInLink(): Promise<string | undefined> {
  // In a tab that already shows the dashboard, such a link changes only the hash.
  addEventListener('hashchange', () => {
    if (TICKET.test(location.hash)) location.reload();
  });
  const [, ticket] = TICKET.exec(location.hash) ?? [];
  if (ticket === undefined) return undefined;
  history.replaceState(undefined, '', location.pathname);
  try {
    const { token } = await call<{ readonly token: string }>('enter', { ticket });
    if (token !== '') keepToken(token);
    return undefined;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/** Returns why the user must sign in, given the error of the call `cluster`; undefined = another token would not help. */
export function signInReason(failure: CallError | undefined): string | undefined {
  if (failure?.code === 'FORBIDDEN') {
    return "this token is limited to certain databases, but the dashboard needs a token for all databases ('*')";
  }
  return failure?.code === 'UNAUTHORIZED' ? failure.message : undefined;
}

const STOPS_SQL =
  'Your SQL is still running. If you sign out, it stops, and you will not learn what it has committed. Sign out?';

/** Forgets the token and whatever else the tab has kept, such as SQL, and loads the page anew. */
export function signOut(): void {
  if (!confirmLeaving(STOPS_SQL)) return;
  tabStorage.close();
  location.replace(location.pathname);
}
