import { type LogIndex, logIndex, QuorateError } from '../common/base/index.ts';

const TOKEN = /^1\.([0-9a-z]{1,11})(-?)$/;

/**
 * What a session has seen: the newest log index in an answer. Nodes with dqlite's own protocol send no index. After
 * such an answer the position is unknown, and reads of the session must be linearizable until one of them returns an
 * index (S15).
 */
export class Position {
  /** Newest log index that the session has seen. Only this class changes it. */
  index: LogIndex;
  /**
   * `untold` counts the results that came without a log index. `#covered` counts how many of those results were
   * followed by a linearizable read, whose index includes them.
   */
  untold = 0;
  #covered = 0;

  constructor(index: LogIndex = logIndex(0), isKnown = true) {
    this.index = index;
    if (!isKnown) this.untold = 1;
  }

  get isKnown(): boolean {
    return this.untold === this.#covered;
  }

  get token(): string {
    return `1.${this.index.toString(36)}${this.isKnown ? '' : '-'}`;
  }

  /**
   * Records a result with this log index; 0 = it has none. For a linearizable read, pass as `before` the value that
   * `untold` had when the read began, since the read's index covers all those earlier results.
   */
  saw(index: LogIndex, before = 0): void {
    if (index === 0) this.untold++;
    else {
      if (index > this.index) this.index = index;
      if (before > this.#covered) this.#covered = before;
    }
  }
}

/** Returns the position of a token. Throws INVALID_TOKEN. */
export function parsePosition(token: string | undefined): Position {
  if (token === undefined) return new Position();
  const match = TOKEN.exec(token);
  const index = match === null ? Number.NaN : Number.parseInt(match[1], 36);
  if (!Number.isSafeInteger(index)) {
    throw new QuorateError('INVALID_TOKEN', 'not the token of a session');
  }
  return new Position(logIndex(index), match?.[2] === '');
}
