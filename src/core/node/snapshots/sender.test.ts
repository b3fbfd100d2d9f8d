import { describe, expect, it } from 'vitest';
import { SimulatedDisk } from '../../../../proof/sim/twins/disk.ts';
import {
  type Clock,
  type Configuration,
  type Connection,
  type ConnectionEvents,
  logIndex,
  SeededRandom,
  term,
} from '../../../common/base/index.ts';
import { NodeRecorder } from '../../../common/metrics/index.ts';
import { type DurableLog, openLog } from '../../log/index.ts';
import type { SendingNode } from '../peers/transport.ts';
import { sendSnapshot } from './sender.ts';

const CONFIGURATION: Configuration = {
  members: [{ id: 1n, address: '10.0.0.1:9001', role: 'voter' }],
};
/** A clock on which no time passes. */
const CLOCK: Clock = {
  now: () => 0,
  wallMs: () => 0,
  after: (_, run) => {
    queueMicrotask(run);
    return { cancel: () => undefined };
  },
};
const CONTENT = Uint8Array.of(1, ...new Uint8Array(15));

/** Sends the snapshot of `log` as the leader of term 1. */
function sendFrom(
  log: Pick<DurableLog, 'readSnapshot'>,
  open: () => Promise<Connection>,
  isC = false,
): Promise<void> {
  const node = {
    options: { clock: CLOCK, recorder: new NodeRecorder(CLOCK) },
    raft: { role: 'leader', term: term(1) },
    log,
    logFormat: { commitMs: 0 },
    otherMembers: { can: () => true, isC: () => isC },
    transport: { dialler: { open } },
  };
  return sendSnapshot(node as unknown as SendingNode, 2n, '10.0.0.2:9001');
}

it('a follower that does not answer keeps no file open, so an old snapshot can be removed', async () => {
  const disk = new SimulatedDisk({ random: new SeededRandom(1) });
  const { log } = await openLog(disk.mount(), { segmentBytes: 4096 });
  await log.bootstrap(CONFIGURATION);
  const snapshot = async (index: number): Promise<void> => {
    const data = new Uint8Array(8).fill(index);
    const entries = [{ term: term(1), type: 'command', data } as const];
    await log.persist([{ kind: 'append', first: logIndex(index), entries }]);
    const place = { configurationIndex: logIndex(1), configuration: CONFIGURATION };
    const info = { index: logIndex(index), term: term(1), ...place };
    const writer = await log.beginSnapshot(info, CONTENT.length, 10);
    await writer.write(CONTENT);
    await writer.finish();
  };
  await snapshot(2);
  const sending = sendFrom(log, () => Promise.reject(new Error('refused')));
  await expect(sending).rejects.toThrow('refused');
  await snapshot(3);
  await snapshot(4);
  expect(disk.names().filter((name) => /^snapshot-1-2-\d+$/.test(name))).toEqual([]);
  await log.close();
});

/** Takes everything at once, or hangs up after this many bytes. */
class Follower implements Connection {
  readonly remoteAddress = '10.0.0.2:9001';
  readonly bufferedBytes = 0;
  readonly #bytesMax: number;
  #events: ConnectionEvents | undefined;
  bytes = 0;
  ended = false;

  constructor(bytesMax = Number.POSITIVE_INFINITY) {
    this.#bytesMax = bytesMax;
  }

  start(events: ConnectionEvents): void {
    this.#events = events;
  }

  write(bytes: Uint8Array): void {
    this.bytes += bytes.length;
    if (this.bytes > this.#bytesMax) this.#events?.close(new Error('reset by peer'));
  }

  writeAll(chunks: readonly Uint8Array[]): void {
    for (const chunk of chunks) this.write(chunk);
  }

  pause(): void {}
  resume(): void {}
  destroy(): void {
    this.#events?.close(new Error('destroyed'));
  }

  end(): void {
    this.ended = true;
  }
}

describe('a snapshot above 500 MiB', () => {
  const chunk = new Uint8Array(4 << 20);
  const contentBytes = 150 * chunk.length;
  const info = {
    index: logIndex(2),
    term: term(1),
    configurationIndex: logIndex(1),
    configuration: CONFIGURATION,
  };
  async function* chunks() {
    for (let i = 0; i < 150; i++) yield chunk;
  }
  async function* breaking(error: Error) {
    yield chunk;
    throw error;
  }
  const close = () => Promise.resolve();
  const readSnapshot = () => Promise.resolve({ contentBytes, chunks: chunks(), close });
  const log = { snapshot: info, readSnapshot };
  const send = (follower: Follower, isC = false, from = log): Promise<void> =>
    sendFrom(from, () => Promise.resolve(follower), isC);

  it('is sent: a larger cluster can replace its members, too', async () => {
    const follower = new Follower();
    await send(follower);
    expect(follower.bytes).toBeGreaterThan(contentBytes);
    expect(follower.ended).toBe(true);
  });

  it('is named as the cause when a C node disconnects, as newer ones do', async () => {
    await expect(send(new Follower(1000))).rejects.toThrow(/^reset by peer$/);
    await expect(send(new Follower(1000), true)).rejects.toMatchObject({
      code: 'SNAPSHOT_TOO_LARGE',
      message: expect.stringContaining(`reset by peer; the snapshot has ${contentBytes} bytes`),
    });
  });

  it('reports an error in the snapshot itself, not the closed connection that follows from it', async () => {
    const damaged = new Error('damaged');
    const failing = { ...log, readSnapshot: () => Promise.reject(damaged) };
    await expect(send(new Follower(), false, failing)).rejects.toBe(damaged);
    const later = {
      ...log,
      readSnapshot: async () => ({ ...(await readSnapshot()), chunks: breaking(damaged) }),
    };
    await expect(send(new Follower(), true, later)).rejects.toBe(damaged);
  });
});
