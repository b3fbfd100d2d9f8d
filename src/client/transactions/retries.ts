/** Which run of a callback a transaction is: the first or the last of several, or any other. */
export type AttemptKind = 'first' | 'last' | 'ordinary';

/** Runs a transaction, and up to `retries` more while `mayRepeat` accepts the error of the one before. */
export async function withRetries<T>(
  retries: number,
  attempt: (kind: AttemptKind) => Promise<T>,
  mayRepeat: (error: unknown) => boolean | Promise<boolean>,
): Promise<T> {
  let kind: AttemptKind = retries > 0 ? 'first' : 'ordinary';
  for (let retriesLeft = retries; ; retriesLeft--) {
    try {
      return await attempt(kind);
    } catch (error) {
      if (!(retriesLeft > 0 && (await mayRepeat(error)))) throw error;
    }
    kind = retriesLeft > 1 ? 'ordinary' : 'last';
  }
}
