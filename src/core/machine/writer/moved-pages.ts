import { assert, DecodeError, failure, must, PAGE_SIZE_BYTES } from '../../../common/base/index.ts';
import { decodeTransiently, type FramesCommand } from '../../../common/wire/index.ts';
import type { Connection } from '../../engine/index.ts';
import { copyOldPage, sizeAfterUpdate } from '../../pages/index.ts';
import { errorOf } from '../statement/failure.ts';
import type { MachineDatabase } from './machine-database.ts';

/** Position of the user version in the database header. */
const USER_VERSION_AT = 60;

const STILL_READING = failure('TX_ABORTED', 'a virtual table has kept an earlier snapshot open');
export const WRONG_DELTA = failure(
  'TX_ABORTED',
  "the transaction ran on a replica that differs from the leader's, so its changes were discarded",
  { retryable: true },
);

/**
 * Begins a write transaction that has already changed the pages of `commands`. Throws QuorateError, after which the
 * caller must abort the transaction.
 */
export function beginWithPages(
  database: MachineDatabase,
  connection: Connection,
  commands: readonly Uint8Array[],
): void {
  const { store } = database;
  if (connection.pin !== undefined) throw errorOf(STILL_READING);
  const pin = store.pinRenumbered();
  assert(store.beginWrite(pin) === 'ok', 'the write lock is taken');
  connection.readAt(pin, () => {
    for (const command of commands) {
      const frames = pagesOf(database, command);
      if (frames === 'wrong') throw errorOf(WRONG_DELTA);
      putChanges(database, frames);
    }
    connection.execute('BEGIN IMMEDIATE');
  });
  if (commands.length === 0) return;
  // SQLite commits only if it has changed a page itself, so rewrite `user_version` with its current value.
  const slot = store.writeSet.find(1);
  const page = slot === 0 ? must(store.headPage(1), 'no page 1') : store.memory.page(slot);
  const version = new DataView(page.buffer, page.byteOffset).getInt32(USER_VERSION_AT);
  connection.execute(`PRAGMA user_version=${version}`);
}

/** Returns the pages that a transaction has changed in head, valid until the next delta. 'wrong' = they do not fit it. */
export function pagesOf({ store }: MachineDatabase, command: Uint8Array): FramesCommand | 'wrong' {
  try {
    const frames = decodeTransiently(command, (_, number, target) =>
      copyOldPage(store.memory, store.head.root, number, target),
    );
    assert(frames.kind === 'frames', 'a transaction without pages');
    return frames;
  } catch (error) {
    if (error instanceof DecodeError) return 'wrong';
    throw error;
  }
}

/** Puts changed pages into the write set, as if SQLite had written them here. */
export function putChanges({ store }: MachineDatabase, frames: FramesCommand): void {
  const { writeSet } = store;
  const { pages } = sizeAfterUpdate(frames, writeSet.pages);
  if (pages < writeSet.pages) writeSet.truncate(pages);
  frames.pageNumbers.forEach((number, i) => {
    writeSet.put(number, frames.images, i * PAGE_SIZE_BYTES);
  });
  if (writeSet.pages !== pages) writeSet.truncate(pages);
}
