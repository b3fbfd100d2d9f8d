/**
 * Returns the sessionStorage key of the access token. That storage survives a reload, and other tabs cannot read it.
 * The key contains the path, because a proxy may serve several clusters under one origin.
 */
function storageKey(): string {
  return `quorate-token ${new URL('.', location.href).pathname}`;
}

export function keptToken(): string | undefined {
  return sessionStorage.getItem(storageKey()) ?? undefined;
}

export function keepToken(token: string): void {
  sessionStorage.setItem(storageKey(), token);
}

export function forgetToken(): void {
  sessionStorage.removeItem(storageKey());
}
