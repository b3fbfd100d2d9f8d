import {
  DiskError,
  PAGE_SIZE_BYTES,
  QuorateError,
  type TemporaryFile,
} from '../../common/base/index.ts';

/** A fork lists its pages in a Map, which holds 2^24 entries. This leaves half of them for the pages in memory. */
const PAGES_MAX = 2 ** 23;

/** The private pages of a `ForkStore` that exceed its memory, in a temporary file that is created on first use. */
export class SpilledPages {
  readonly #create: (() => TemporaryFile) | undefined;
  #file: TemporaryFile | undefined;
  /** Why a page could not be stored or read. The fork is unusable from then on. */
  failure: string | undefined;

  constructor(create: (() => TemporaryFile) | undefined) {
    this.#create = create;
  }

  write(position: number, page: Uint8Array): void {
    if (position >= PAGES_MAX) this.#fail(`it would exceed ${PAGES_MAX * PAGE_SIZE_BYTES} bytes`);
    this.#use((file) => file.write(position * PAGE_SIZE_BYTES, page));
  }

  read(position: number): Uint8Array {
    const page = new Uint8Array(PAGE_SIZE_BYTES);
    this.#use((file) => file.read(position * PAGE_SIZE_BYTES, page));
    return page;
  }

  close(): void {
    this.#file?.close();
  }

  #use(work: (file: TemporaryFile) => void): void {
    try {
      this.#file ??= this.#create?.() ?? this.#fail('the node has no directory for it');
      work(this.#file);
    } catch (error) {
      if (error instanceof DiskError) this.#fail(error.message);
      throw error;
    }
  }

  #fail(why: string): never {
    this.failure = why;
    throw new QuorateError(
      'SQLITE_NOMEM',
      `a temporary file cannot hold the changed pages: ${why}`,
    );
  }
}
