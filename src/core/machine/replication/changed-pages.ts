import { PAGE_SIZE_BYTES } from '../../../common/base/index.ts';
import type { ChangedPages } from '../../../common/cluster/index.ts';
import type { MachineState } from '../writer/machine-state.ts';

/** Maximum number of pages in one message for a snapshot or checkpoint. They may belong to many small databases. */
const BATCH_PAGES = 256;

/** A batch of database pages that is being collected for a snapshot or the page file. */
export class PageBatch {
  readonly changes: ChangedPages[] = [];
  readonly #images: Uint8Array;
  /** Number of pages that still fit into this batch. */
  left = BATCH_PAGES;

  /** `memory` = an earlier batch's buffer to reuse. A new one per batch would inflate the process's memory use. */
  constructor(memory = new ArrayBuffer(BATCH_PAGES * PAGE_SIZE_BYTES)) {
    this.#images = new Uint8Array(memory);
  }

  /** Adds at most `left` pages of one database to this batch. `copy` writes a page's content into the batch. */
  add(
    pages: Omit<ChangedPages, 'images'>,
    copy: (pageNumber: number, target: Uint8Array, offset: number) => void,
  ): void {
    const { numbers } = pages;
    const at = (BATCH_PAGES - this.left) * PAGE_SIZE_BYTES;
    const images = this.#images.subarray(at, at + numbers.length * PAGE_SIZE_BYTES);
    for (const [i, number] of numbers.entries()) copy(number, images, i * PAGE_SIZE_BYTES);
    this.changes.push({ ...pages, images });
    this.left -= numbers.length;
  }
}

/** Posts pages to be written to a file. Their buffer is transferred, and comes back with the next request. */
export function postChanges(
  { port }: MachineState,
  id: number,
  changes: readonly ChangedPages[],
): void {
  const transfer = changes.slice(0, 1).map(({ images }) => images.buffer as ArrayBuffer);
  port.post({ kind: 'cut-changes', id, changes }, transfer);
}
