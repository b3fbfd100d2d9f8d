/** Size of one generation, in characters. It holds more texts than an instance of SQLite keeps compiled. */
const GENERATION_CHARACTERS = 1024 * 1024;
/** What an entry counts besides its text, so that short texts are bounded too. */
const ENTRY_CHARACTERS = 256;

interface Entry<T> {
  readonly text: string;
  readonly value: T;
}

/**
 * Remembers a value for each of the SQL texts that were used last. When the newer of its two generations is full, the
 * older one is dropped. A text that is used again moves to the newer one, so a repeated text costs a single lookup.
 */
export class TextCache<T> {
  #newer = new Map<string, Entry<T>>();
  #older = new Map<string, Entry<T>>();
  #newerCharacters = 0;

  get(text: string): T | undefined {
    const recent = this.#newer.get(text);
    if (recent !== undefined) return recent.value;
    const old = this.#older.get(text);
    // The text that was given to `set` is kept, since this one may be a slice that would keep a whole script in memory.
    if (old !== undefined) this.set(old.text, old.value);
    return old?.value;
  }

  /** A text that would fill a generation by itself is not kept. */
  set(text: string, value: T): void {
    const characters = text.length + ENTRY_CHARACTERS;
    if (characters > GENERATION_CHARACTERS) return;
    if (this.#newerCharacters + characters > GENERATION_CHARACTERS) {
      this.#older = this.#newer;
      this.#newer = new Map();
      this.#newerCharacters = 0;
    }
    this.#newer.set(text, { text, value });
    this.#newerCharacters += characters;
  }

  clear(): void {
    this.#newer.clear();
    this.#older.clear();
    this.#newerCharacters = 0;
  }
}
