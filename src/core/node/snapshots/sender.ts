import { type Connection, LIMITS, type NodeId, QuorateError } from '../../../common/base/index.ts';
import { encodeRaftMessage, LARGE_DATABASES } from '../../../common/wire/index.ts';
import { refuseLarge } from '../dqlite/snapshots/size-limit.ts';
import { noticeMessage } from '../peers/notices.ts';
import type { SendingNode } from '../peers/transport.ts';
import { pause } from './cut-task.ts';

const OUTDATED = 'a newer snapshot has replaced it, and will be sent instead';

/** A snapshot on its way to a follower. */
export interface Transfer {
  readonly index: number;
  abort(): void;
}

/**
 * Sends the newest snapshot on a separate connection, so that heartbeats do not wait behind the snapshot. Throws
 * SNAPSHOT_TOO_LARGE if the follower closes the connection and the snapshot is larger than some C nodes accept (M13).
 */
export async function sendSnapshot(
  node: SendingNode,
  to: NodeId,
  address: string,
  onOpen?: (transfer: Transfer) => void,
): Promise<void> {
  const { log, raft, transport, otherMembers, options } = node;
  const { clock, recorder } = options;
  const { term } = raft;
  if (!otherMembers.can(to, LARGE_DATABASES)) await refuseLarge(node);
  const isC = otherMembers.isC(to);
  const info = log.snapshot;
  if (info === undefined)
    throw new QuorateError('SNAPSHOT_NOT_FOUND', 'this node has no snapshot to send');
  // Buffers of sent chunks are reused. Allocating one per chunk would make V8 collect garbage several times a second.
  const free: ArrayBuffer[] = [];
  const content = await log.readSnapshot(info, (bytes) => {
    const index = free.findIndex(({ byteLength }) => byteLength >= bytes);
    const [buffer = new ArrayBuffer(bytes)] = index < 0 ? [] : free.splice(index, 1);
    return new Uint8Array(buffer, 0, bytes);
  });
  const { contentBytes } = content;
  const connection = await transport.dialler.open(to, address).catch(async (error: unknown) => {
    await content.close();
    throw error;
  });
  const drained = watchOutput(connection);
  onOpen?.({ index: info.index, abort: () => connection.destroy(new Error(OUTDATED)) });
  const work = recorder.work.begin(`sending a snapshot to ${address}`, 'bytes', contentBytes);
  try {
    const value = node.logFormat.commitMs;
    // A member that was slow to identify itself counts as a C node, and needs the time too. A real one ignores it.
    if (value > 0)
      connection.writeAll(encodeRaftMessage(noticeMessage(term, { kind: 'commit-time', value })));
    const [head] = encodeRaftMessage({
      type: 'install-snapshot',
      term,
      lastIndex: info.index,
      lastTerm: info.term,
      configurationIndex: info.configurationIndex,
      configuration: info.configuration,
      dataLength: contentBytes,
    });
    connection.write(head);
    let beganAt = clock.now();
    for await (const chunk of content.chunks) {
      const isWanted = !node.stopping && raft.role === 'leader' && raft.term === term;
      if (!isWanted) throw new QuorateError('LEADERSHIP_LOST', 'this node is no longer the leader');
      connection.write(chunk);
      const ownMs = clock.now() - beganAt;
      const closed = await drained();
      if (closed !== undefined) throw isC ? explainTooLarge(closed, contentBytes) : closed;
      free.push(chunk.buffer);
      work.advance(chunk.length);
      await pause(clock, ownMs);
      beganAt = clock.now();
    }
    connection.end();
  } catch (error) {
    connection.destroy();
    throw error;
  } finally {
    work.end();
    await content.close();
  }
}

/** Explains a closed connection: C nodes after 1.18.6 refuse an oversized snapshot by just disconnecting. */
function explainTooLarge(closed: Error, contentBytes: number): Error {
  if (contentBytes <= LIMITS.raftPayloadBytes) return closed;
  return new QuorateError(
    'SNAPSHOT_TOO_LARGE',
    `${closed.message}; the snapshot has ${contentBytes} bytes, ` +
      `but C dqlite after 1.18.6 accepts at most ${LIMITS.raftPayloadBytes}`,
    { cause: closed },
  );
}

/**
 * Returns a function that resolves once all written data has been handed to the operating system. If the connection has
 * closed, that function resolves to the reason.
 */
function watchOutput(connection: Connection): () => Promise<Error | undefined> {
  let closed: Error | undefined;
  let wake = (): void => undefined;
  connection.start({
    data: () => undefined,
    drain: () => wake(),
    close: (reason) => {
      closed = reason ?? new Error('the follower closed the connection');
      wake();
    },
  });
  return async () => {
    while (closed === undefined && connection.bufferedBytes > 0) {
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    }
    return closed;
  };
}
