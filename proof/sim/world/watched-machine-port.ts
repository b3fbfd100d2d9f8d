import {
  type LogIndex,
  logIndex,
  must,
  type NodeId,
  type Port,
} from '../../../src/common/base/index.ts';
import type { PlacedDatabase, ReadStoredPage } from '../../../src/common/cluster/index.ts';
import { encodeSnapshotDatabase, encodeSnapshotHeader } from '../../../src/common/wire/index.ts';
import type { FromMachine, ToMachine } from '../../../src/core/machine/index.ts';
import type { Invariants } from '../invariants/invariants.ts';
import type { LogFormats } from './log-formats.ts';

/** What the checks need of the node's process. */
interface Watcher {
  readonly id: NodeId;
  readonly invariants: Invariants;
  readonly formats: LogFormats;
  readonly readPlace: ReadStoredPage;
  readonly statistics: { writes: number } | undefined;
  isDamaged(): boolean;
  /** Runs a check, and ends the run if it throws. */
  guard(check: () => void): void;
}

/** Returns a node's port to its machine, and checks what is applied. */
export function watchedMachinePort(
  port: Port<ToMachine, FromMachine>,
  { id, invariants, formats, readPlace, statistics, isDamaged, guard }: Watcher,
): Port<ToMachine, FromMachine> {
  /** Entries that were created and not published, in order. */
  const seals = new Map<string, Uint8Array[]>();
  const key = (seal: { epoch: number; database: string; sequence: number }): string =>
    `${seal.epoch}/${seal.database}/${seal.sequence}`;
  /** Snapshots in progress, with the chunks read so far. `isWhole`: all pages are read. */
  const cuts = new Map<
    number,
    { index: LogIndex; readonly chunks: Uint8Array[]; isWhole: boolean }
  >();
  /** Content of the page file at this start. */
  let start: { readonly index: LogIndex; readonly placed: readonly PlacedDatabase[] } | undefined;
  /** The request that stores automatic statistics, while it runs. */
  let storing: number | undefined;
  return {
    post: (message, transfer) => {
      if (message.kind === 'submit' && message.work.action === 'store-statistics')
        storing = message.request;
      if (message.kind === 'restore-begin' && message.placed !== undefined) {
        start = { index: message.index, placed: message.placed };
      } else if (message.kind === 'restore-begin') start = undefined;
      else if (message.kind === 'restore-end' && message.commit && start !== undefined) {
        const { index, placed } = start;
        if (!isDamaged()) {
          guard(() => invariants.starts(id, index, placed, readPlace));
        }
      } else if (message.kind === 'cut' && message.database === undefined) {
        cuts.set(message.id, { index: logIndex(0), chunks: [], isWhole: false });
      } else if (message.kind === 'read-cut') {
        const cut = cuts.get(message.id);
        if (cut !== undefined) cut.isWhole = true;
      } else if (message.kind === 'release-cut') cuts.delete(message.id);
      else if (message.kind === 'apply') {
        guard(() => invariants.applies(id, message.index, message.command));
        port.post({ ...message, command: formats.applied(id, message.command) });
        return;
      } else if (message.kind === 'install' && message.isProposed !== false) {
        // A released version has no such field, and proposes all of them.
        const { database, changes } = message;
        const command = must(changes.command, 'a commit without changes');
        seals.set(key({ ...changes, database }), [command]);
      } else if (message.kind === 'publish') {
        const command = must(seals.get(key(message))?.shift(), 'published what was not sealed');
        if (message.isLast) seals.delete(key(message));
        guard(() => invariants.applies(id, message.index, command));
      }
      port.post(message, transfer);
    },
    onMessage: (handler) =>
      port.onMessage((message) => {
        if (message.kind === 'answer' && message.request === storing && statistics !== undefined) {
          storing = undefined;
          const { observed } = message;
          if (observed.kind === 'speculative' && observed.wrote) statistics.writes++;
        }
        if (message.kind === 'seal') {
          const entries = seals.get(key(message));
          if (entries === undefined) seals.set(key(message), [message.command]);
          else entries.push(message.command);
        } else if (message.kind === 'answer' && message.end?.kind === 'failed') {
          const { failure } = message.end;
          guard(() => formats.checkFailure(id, failure.message));
        } else if (message.kind === 'cut') {
          const cut = cuts.get(message.id);
          if (cut !== undefined) {
            cut.index = message.index;
            cut.chunks.push(encodeSnapshotHeader(message.databases.length));
          }
        } else if (message.kind === 'cut-changes') {
          const cut = cuts.get(message.id);
          if (message.error !== undefined) cuts.delete(message.id);
          else if (cut?.isWhole) {
            for (const { database: name, pages, numbers, images } of message.changes) {
              if (numbers[0] === 1) cut.chunks.push(encodeSnapshotDatabase({ name, pages }));
              cut.chunks.push(images.slice());
            }
            if (message.changes.length === 0) {
              guard(() => invariants.snapshot(id, cut.index, cut.chunks));
            }
          }
        }
        handler(message);
      }),
    drain: () => port.drain(),
    close: () => port.close(),
  };
}
