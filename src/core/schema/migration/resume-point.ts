/** What the job's row says of the last batch of an online migration, under any leader. */
export interface RecordedCopy {
  /** Number of copied rows. */
  readonly done: number;
  readonly resume: ResumePoint | undefined;
}

/**
 * What a batch of an online migration leaves for the next leader, in the job's row. A batch of a release that does not
 * know it removes it, since every batch writes that part of the row anew.
 */
export interface ResumePoint {
  /** A digest of what must not have changed since (`online/resume.ts`). */
  readonly evidence: string;
  /** Part of the digest of each copied leaf, so that those from before a new beginning match nothing. */
  readonly salt: string;
  /** Undefined once the batches have been through all rows. */
  readonly firstPass?: FirstPass | undefined;
  /** Number of steps in the journal of the sorted fill. */
  readonly steps: number;
  readonly compared: ComparedPart;
  /** How many times their usual size the batches are, and how many rows the next one may write. */
  readonly scale: number;
  readonly rows: number;
}

/** Where the first pass over the tables goes on, and the rows that it has copied. Rowids are strings, since JSON would round them. */
export interface FirstPass {
  readonly table: number;
  readonly from: string;
  readonly rows: number;
}

/** How far the comparison has come. */
export interface ComparedPart {
  /** Number of queries that have found no real difference. */
  readonly queries: number;
  /** Number of shadows that are completely compared. The next one is, below rowid `low`. */
  readonly shadows: number;
  readonly low: string;
  /** That shadow's highest rowid when its comparison began. Following inserts beyond that might never end. */
  readonly end?: string | undefined;
}
