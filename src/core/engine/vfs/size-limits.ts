import { LIMITS, limitNamed, must, SQLITE } from '../../../common/base/index.ts';
import { headerFreePages, headerPages, type PageSource } from '../../pages/index.ts';
import type { FileHandle, FileRefusal } from '../file-handle.ts';
import type { SizeChange } from '../options.ts';

/** The size limit of each database, which it shares with the temporary tables of its connections. */
export class Quota {
  /** Must not exceed what any member of the cluster can store. */
  pages: number = LIMITS.databasePages;
  readonly #temporaryPages = new WeakMap<PageSource, number>();

  /** Returns the size beyond which the database itself may not grow now. */
  pagesOf(database: PageSource): number {
    return this.pages - (this.#temporaryPages.get(database) ?? 0);
  }

  addTemporary(database: PageSource, pages: number): void {
    this.#temporaryPages.set(database, (this.#temporaryPages.get(database) ?? 0) + pages);
  }
}

/** Returns why a database may not grow to `pages`. One that is already above a limit may keep its size, or shrink. */
export function growthRefusal(
  file: FileHandle,
  pages: number,
  quota: Quota,
): FileRefusal | undefined {
  const added = pages - must(file.pin).version.pages;
  if (added <= 0) return undefined;
  if (pages > quota.pages) return full(quotaText(quota.pages));
  if (pages > quota.pagesOf(file.source)) return full(temporaryQuotaText(quota.pages));
  // The transaction may yet free as many pages.
  return full(file.hooks.sizeRefused?.({ added, reused: -added, written: added }));
}

/** Checks a whole transaction before its commit, since it may have written its pages on another thread. */
export function commitRefusal(file: FileHandle, quota: Quota): FileRefusal | undefined {
  const { pages } = must(file.store).writeSet;
  return growthRefusal(file, pages, quota) ?? full(file.hooks.sizeRefused?.(changeOf(file)));
}

function changeOf({ store, pin }: FileHandle): SizeChange {
  const { writeSet, memory } = must(store);
  const { root, pages } = must(pin).version;
  const written = writeSet.numbers.length;
  const slot = writeSet.find(1);
  if (slot === 0 || pages === 0) return { added: writeSet.pages - pages, reused: 0, written };
  const freeBefore = headerFreePages(memory.page(memory.find(root, 1)));
  // The new size is in the header, because SQLite truncates a shrinking database only after the commit.
  const pageOne = memory.page(slot);
  const added = headerPages(pageOne) - pages;
  return { added, reused: added < 0 ? 0 : freeBefore - headerFreePages(pageOne), written };
}

function full(message: string | undefined): FileRefusal | undefined {
  return message === undefined ? undefined : { code: 'SQLITE_FULL', message, codes: [SQLITE.FULL] };
}

function quotaText(pages: number): string {
  const limit = `its limit of ${pages} pages of 4 KiB (${limitNamed('databasePages')})`;
  return pages === LIMITS.smallDatabasePages
    ? `the database would exceed 4 GiB. Either that is ${limit}, or a cluster member runs ` +
        'an older version of Quorate or C dqlite and cannot store more: delete some data, raise the limit, or upgrade all members'
    : `the database would exceed ${limit}: delete some data, or raise the limit`;
}

export function temporaryQuotaText(pages: number): string {
  return (
    `the database and its temporary tables would exceed their limit of ${pages} pages of 4 KiB ` +
    `(${limitNamed('databasePages')}): drop temporary tables, or raise the limit`
  );
}
