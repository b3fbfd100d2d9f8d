import type { ClosedSegment } from '../files/file-names.ts';

/**
 * The closed segments of a log, oldest first. The log of a large database has thousands, and the node asks for their
 * sizes after each write. So the list keeps running totals, and is searched by bisection.
 */
export class ClosedSegments {
  readonly #list: ClosedSegment[] = [];
  /** The total size of the segments before each one, and last that of all. Only differences have a meaning. */
  readonly #offsets = [0];

  constructor(segments: readonly ClosedSegment[]) {
    for (const segment of segments) this.push(segment);
  }

  get length(): number {
    return this.#list.length;
  }

  at(position: number): ClosedSegment | undefined {
    return this.#list.at(position);
  }

  push(segment: ClosedSegment): void {
    this.#offsets.push(this.#offsets[this.length] + segment.sizeBytes);
    this.#list.push(segment);
  }

  pop(): ClosedSegment | undefined {
    if (this.length > 0) this.#offsets.pop();
    return this.#list.pop();
  }

  /** Removes and returns the segments that have only entries up to `index`. */
  removeUpTo(index: number): ClosedSegment[] {
    const count = this.countUpTo(index);
    this.#offsets.splice(0, count);
    return this.#list.splice(0, count);
  }

  /** Returns how many segments have only entries up to `index`. */
  countUpTo(index: number): number {
    return this.#countWhile((position) => this.#list[position].last <= index);
  }

  /** Returns the segment that has the entry `index`. */
  find(index: number): ClosedSegment | undefined {
    const segment = this.at(this.countUpTo(index - 1));
    return segment !== undefined && segment.first <= index ? segment : undefined;
  }

  /** Returns the size of the segments from position `from` up to, but not including, `to`. */
  bytes(from = 0, to: number = this.length): number {
    return from < to ? this.#offsets[to] - this.#offsets[from] : 0;
  }

  /** Returns how many entries up to `index` are in the newest segments that have `bytes` together; Infinity = all. */
  entriesWithin(index: number, bytes: number): number {
    const end = this.countUpTo(index - 1);
    const beyond = this.#countWhile((position) => this.bytes(position, end) > bytes);
    return beyond === 0 ? Number.POSITIVE_INFINITY : index - this.#list[beyond - 1].last;
  }

  /** `holds` must be true for the positions up to some point, and false from there on. */
  #countWhile(holds: (position: number) => boolean): number {
    let [low, high] = [0, this.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (holds(middle)) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
