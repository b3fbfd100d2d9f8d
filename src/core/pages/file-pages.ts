import { PAGE_SIZE_BYTES } from '../../common/base/index.ts';
import type { PageSource } from './contract.ts';

/** Fills `target` with a page of a database file, or throws. */
export type ReadPage = (page: number, target: Uint8Array) => void;

/**
 * Wraps a database file in the page interface through which Quorate's SQLite reads. Pages are read on demand, so the
 * database need not fit into memory. The handle that `find` returns for a page is simply its page number.
 */
export function filePages(pages: number, read: ReadPage): PageSource {
  const version = { generation: 1, root: 1, pages, change: 1, schema: 0, index: 0 };
  const image = (page: number): Uint8Array => {
    const target = new Uint8Array(PAGE_SIZE_BYTES);
    read(page, target);
    return target;
  };
  return {
    memory: {
      find: (_root, page) => page,
      page: image,
      pageIn: (_root, page) => image(page),
      copy: (page, target, at) => read(page, target.subarray(at, at + PAGE_SIZE_BYTES)),
    },
    published: version,
    pinPublished: () => ({ version, usable: true, writes: false }),
    release: () => undefined,
    isNewest: () => true,
    isHead: () => true,
  };
}
