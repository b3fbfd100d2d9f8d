import { type LogIndex, logIndex, QuorateError } from '../common/base/index.ts';

const TOKEN = /^1\.([0-9a-z]{1,11})(-?)$/;

/**
 * What a session has seen: the newest log index in an answer. Nodes with dqlite's own protocol send no index. After
 * such an answer the position is unknown, and reads of the session must be linearizable until one of them returns an
 * index (S15).
 */
export class Position {
  /** Newest log index that the session has seen. Only this class changes it. */
  index: LogIndex = logIndex(0);
  /**
   * `untold` is the number of results so far that had no log index. The first `#covered` of them are known to be
   * included in `index`, because a later linearizable read has returned an index.
   */
  untold = 0;
  #covered = 0;

  /** Continues the position of an earlier session if its token is given. Throws INVALID_TOKEN. */
  constructor(token?: string) {
    if (token === undefined) return;
    const [, digits = '', unknown] = TOKEN.exec(token) ?? [];
    const index = Number.parseInt(digits, 36);
    if (!Number.isSafeInteger(index)) {
      throw new QuorateError('INVALID_TOKEN', 'not the token of a session');
    }
    this.index = logIndex(index);
    if (unknown === '-') this.untold = 1;
  }

  get isKnown(): boolean {
    return this.untold === this.#covered;
  }

  get token(): string {
    return `1.${this.index.toString(36)}${this.isKnown ? '' : '-'}`;
  }

  /**
   * Advances the position to the log index of a result; 0 = the result has none. A linearizable read passes as `before`
   * the value of `untold` at its start, since its index includes all results up to then.
   */
  saw(index: LogIndex, before = 0): void {
    if (index === 0) this.untold++;
    else {
      if (index > this.index) this.index = index;
      if (before > this.#covered) this.#covered = before;
    }
  }
}
