import { BoundedCache } from '../bounded-cache.ts';

/** It holds more texts than an instance of SQLite keeps compiled. */
const CHARACTERS_MAX = 2 * 1024 * 1024;
/** What an entry counts besides its text, so that short texts are bounded too. */
const ENTRY_CHARACTERS = 256;

/** Remembers a value for each of the SQL texts that were used last. */
export class TextCache<T> extends BoundedCache<string, T> {
  constructor() {
    super(CHARACTERS_MAX);
  }

  /** A text that would take up more than half of the cache is not kept. */
  override set(text: string, value: T): void {
    const characters = text.length + ENTRY_CHARACTERS;
    if (characters <= CHARACTERS_MAX / 2) super.set(text, value, characters);
  }
}
