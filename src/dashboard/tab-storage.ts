/** Values for which the browser's storage has no space. They last until the page is left. */
const overflow = new Map<string, string>();
let isClosed = false;

/** The key contains the page's path, because a proxy may serve several clusters under one origin. */
function keyOf(name: string): string {
  return `quorate ${new URL('.', location.href).pathname} ${name}`;
}

/**
 * What this tab keeps about the cluster, such as the token. It survives a reload, and other tabs cannot read it, but a
 * duplicate of the tab starts with a copy.
 */
export const tabStorage = {
  get(name: string): string | undefined {
    return overflow.get(name) ?? sessionStorage.getItem(keyOf(name)) ?? undefined;
  },
  set(name: string, value: string): void {
    if (isClosed) return;
    tabStorage.delete(name);
    try {
      sessionStorage.setItem(keyOf(name), value);
    } catch {
      overflow.set(name, value);
    }
  },
  delete(name: string): void {
    overflow.delete(name);
    sessionStorage.removeItem(keyOf(name));
  },
  /**
   * Forgets everything, also about other clusters, and stores nothing more. A run that ends while the page is being
   * left would otherwise store its SQL again.
   */
  close(): void {
    isClosed = true;
    overflow.clear();
    sessionStorage.clear();
  },
};
