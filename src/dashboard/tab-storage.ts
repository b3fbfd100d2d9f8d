/** The key contains the page's path, because a proxy may serve several clusters under one origin. */
function keyOf(name: string): string {
  return `quorate ${new URL('.', location.href).pathname} ${name}`;
}

/** What this tab keeps about the cluster, such as the token. It survives a reload, and other tabs cannot read it. */
export const tabStorage = {
  get: (name: string): string | undefined => sessionStorage.getItem(keyOf(name)) ?? undefined,
  set: (name: string, value: string): void => sessionStorage.setItem(keyOf(name), value),
  delete: (name: string): void => sessionStorage.removeItem(keyOf(name)),
  /** Forgets everything, also about other clusters. */
  clear: (): void => sessionStorage.clear(),
};
