import { type Logger, messageOf } from '../../common/base/index.ts';
import { backgroundClock, sleep } from '../../common/platform/index.ts';
import type { NodeCredentials } from '../options.ts';

const POLL_MS = 500;
const NOT_RELOADED = 'a certificate or token file cannot be reloaded, so the old one stays in use';

/** Files that change together, such as a certificate and its key. */
export interface CredentialSource<T extends object = NodeCredentials> {
  /** What the files held at the start. */
  readonly initial: T;
  /** Returns what they hold now, with PEM as strings. Rejects if a file is unreadable. */
  read(): Promise<T>;
}

/**
 * Notices changes of credential files by comparing their contents, since file system events miss network volumes and
 * Kubernetes' swap of a symlink further up the path. A change counts only when two reads in a row agree, so that a
 * half-written file or half of a key pair is neither used nor reported.
 */
export class WatchedCredentials<T extends object = NodeCredentials> {
  /** Why the current files are not in use; undefined = they are. */
  problem: string | undefined;
  readonly #source: CredentialSource<T>;
  #inUse: string;
  #previous: string;

  constructor(source: CredentialSource<T>) {
    this.#source = source;
    this.#inUse = JSON.stringify(source.initial);
    this.#previous = this.#inUse;
  }

  /** Reads the files, and calls `apply` if they differ from those in use. Never rejects. */
  async poll(apply: (credentials: T) => Promise<void>): Promise<void> {
    const found = await this.#source.read().catch(messageOf);
    const content = JSON.stringify(found);
    const isSettled = content === this.#previous;
    this.#previous = content;
    if (!isSettled) return;
    if (typeof found === 'string') {
      this.problem = found;
      return;
    }
    try {
      // Refused files are tried again at each call, since a certificate may just not be valid yet.
      if (content !== this.#inUse) await apply(found);
      this.#inUse = content;
      this.problem = undefined;
    } catch (error) {
      this.problem = messageOf(error);
    }
  }
}

/** A node or client whose credentials are reloaded. */
interface CredentialUser<T> {
  readonly log: Logger;
  apply(credentials: T): Promise<void>;
  isClosed(): boolean;
  /** Is told why the current files are not in use, and undefined once they are. */
  report?(problem: string | undefined): Promise<void>;
}

/** Reloads credentials whenever their files change, and reports files that cannot be used, until their user is closed. */
export async function watchCredentials<T extends object>(
  sources: readonly CredentialSource<T>[],
  user: CredentialUser<T>,
): Promise<void> {
  const watched = sources.map((source) => new WatchedCredentials(source));
  let reported: string | undefined;
  for (;;) {
    await sleep(backgroundClock, POLL_MS);
    if (user.isClosed()) return;
    for (const each of watched) await each.poll(user.apply);
    const problem = watched.flatMap((each) => each.problem ?? []).join('; ') || undefined;
    if (problem === reported || user.isClosed()) continue;
    reported = problem;
    if (problem !== undefined) user.log('error', `${NOT_RELOADED}: ${problem}`);
    await user.report?.(problem);
  }
}
