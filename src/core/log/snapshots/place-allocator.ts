/** Minimum number of adjacent file positions allocated at a time, unless too much of the page file is free. */
const RUN_PLACES = 16;
/** Number of free positions that the page file may always have without being compacted. */
const FREE_PLACES = 64;

/** Tracks which places (page-sized positions) of the page file are free. Places are numbered from 1. */
export class PlaceAllocator {
  /** One more than the highest file position in use. Only this class may change `end` and `count`. */
  end = 1;
  count = 0;
  /** Number of free positions above which the file is compacted, even if most of it is in use. */
  freeMax = Number.POSITIVE_INFINITY;
  /** One byte for each position in the page file; 1 = in use. */
  #taken = new Uint8Array(1024);
  /** File position at which the search for free positions continues. */
  #at = 1;
  /** Shortest run of free positions that is reused. Only `rewind` changes it, so it is constant during a compaction. */
  #runPlaces = RUN_PLACES;

  /**
   * Pages at or after this position should move towards the beginning, so that the file can be truncated. Undefined if
   * less than half of the file is free, and less than `freeMax`.
   */
  get movedFrom(): number | undefined {
    const allowed = Math.min(this.count, this.freeMax) + FREE_PLACES;
    return this.end > this.count + allowed ? Math.ceil(this.count + allowed / 2) : undefined;
  }

  take(place: number): void {
    if (place >= this.#taken.length) {
      const grown = new Uint8Array(Math.max(2 * this.#taken.length, place + 1));
      grown.set(this.#taken);
      this.#taken = grown;
    }
    this.#taken[place] = 1;
    this.count++;
    this.end = Math.max(this.end, place + 1);
  }

  free(place: number): void {
    this.#taken[place] = 0;
    this.count--;
    while (this.end > 1 && this.#taken[this.end - 1] === 0) this.end--;
  }

  /** Returns the first run of free positions from `from` on, of at most `lengthMax`; undefined = none before `end`. */
  freeRun(from: number, lengthMax: number): PlaceRange | undefined {
    const first = this.#taken.indexOf(0, from);
    if (first < 0 || first >= this.end) return undefined;
    let length = 1;
    while (length < lengthMax && this.#taken[first + length] === 0) length++;
    return { first, length };
  }

  /** Restarts the search for free positions at the beginning of the file. */
  rewind(): void {
    this.#at = 1;
    this.#runPlaces = this.movedFrom === undefined ? RUN_PLACES : 1;
  }

  /** Allocates `count` positions, preferring low and adjacent ones, and returns them as contiguous runs. */
  takeRuns(count: number): PlaceRange[] {
    const { end } = this;
    const runs: PlaceRange[] = [];
    for (let wanted = count; wanted > 0;) {
      const free = this.#taken.indexOf(0, this.#at);
      const isInside = free >= 0 && free < end;
      const first = isInside ? free : Math.max(end, this.#at);
      let next = first;
      while (next - first < wanted && !(isInside && this.#taken[next] === 1)) next++;
      this.#at = next;
      const length = next - first;
      if (length < Math.min(this.#runPlaces, wanted)) continue;
      for (let place = first; place < next; place++) this.take(place);
      runs.push({ first, length });
      wanted -= length;
    }
    return runs;
  }
}

/** A contiguous range of positions in the page file. */
export interface PlaceRange {
  readonly first: number;
  readonly length: number;
}
