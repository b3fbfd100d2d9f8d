import { PAGE_SIZE_BYTES, QuorateError, type Timer } from '../../../../common/base/index.ts';
import { RESTORE_STEP_PAGES, type RestoreGoal } from '../../../../common/wire/index.ts';
import { type PageStore, type Pin, StagedPages, TOO_OLD } from '../../../pages/index.ts';
import { errorOf } from '../../statement/failure.ts';

/** The database that a copy reads, in the version that it had when the copy began. */
interface Original {
  readonly store: PageStore;
  readonly pin: Pin;
}

/** A restore or copy of a session, from its first step until its commit. It holds no lock, and changes nothing. */
export class Staging {
  readonly goal: RestoreGoal;
  readonly staged: StagedPages;
  readonly #original: Original | undefined;
  /** Ends the restore if its client falls silent. */
  idleTimer: Timer | undefined;
  /** True once its client has been told to repeat the commit, by when the leader knows which instances run. */
  hasWaited = false;

  /** `source` is the number of pages that the client will send, or the database to copy. */
  constructor(target: PageStore, source: number | PageStore, goal: RestoreGoal) {
    this.goal = goal;
    const isSent = typeof source === 'number';
    this.staged = new StagedPages(target, isSent ? source : source.published.pages);
    this.#original = isSent ? undefined : { store: source, pin: source.pinPublished() };
  }

  /** Throws SNAPSHOT_TOO_OLD if a version that the restore reads was revoked to free memory (S5). */
  checkUsable(): void {
    if (!this.staged.usable || this.#original?.pin.usable === false) throw errorOf(TOO_OLD);
  }

  /** Adds the next pages that the client has sent. */
  receive(images: Uint8Array): void {
    const { staged } = this;
    if (staged.added + images.length / PAGE_SIZE_BYTES > staged.pages) {
      throw outOfOrder(`more than the announced ${staged.pages} pages were sent`);
    }
    for (let at = 0; at < images.length; at += PAGE_SIZE_BYTES) {
      staged.add(images.subarray(at, at + PAGE_SIZE_BYTES));
    }
  }

  /** Adds the next pages of the database that is being copied. */
  copy(): void {
    if (this.#original === undefined) throw outOfOrder('no database to copy was named');
    const { staged } = this;
    const { store, pin } = this.#original;
    const image = new Uint8Array(PAGE_SIZE_BYTES);
    const last = Math.min(staged.pages, staged.added + RESTORE_STEP_PAGES);
    while (staged.added < last) {
      store.copyPage(pin.version, staged.added + 1, image, 0);
      staged.add(image);
    }
  }

  checkComplete(): void {
    const { added, pages } = this.staged;
    if (added < pages) throw outOfOrder(`only ${added} of ${pages} pages were sent`);
  }

  discard(): void {
    this.idleTimer?.cancel();
    this.staged.discard();
    this.#original?.store.release(this.#original.pin);
  }
}

export function outOfOrder(why: string): QuorateError {
  return new QuorateError('PROTOCOL', `the restore was refused: ${why}`);
}
