import { type Connection, must, type Network } from '../../common/base/index.ts';
import { localPorts, PageFileReader, sha256 } from '../../common/platform/index.ts';
import {
  type FromMachine,
  type FromReader,
  Machine,
  Reader,
  type ToMachine,
  type ToReader,
} from '../../core/machine/index.ts';
import { type NodeEvent, timersOf } from '../../core/node/index.ts';
import { SlotArena } from '../../core/pages/index.ts';
import { engineOptions, sqliteSettings } from '../../host/index.ts';
import { SharedFreshness } from '../in-process/shared-freshness.ts';
import { recordingLogger } from '../logging.ts';
import type { LogSink } from '../options.ts';
import type { BootstrapVeto } from '../start/peers.ts';
import { SHARE } from '../threads/page-memory.ts';
import { localPipe } from '../threads/pipe.ts';
import type { SqlSide } from '../threads/sql-threads.ts';
import { type NodeServerOptions, startNodeServer } from './node-server.ts';
import { handleOf, type NodeServerHandle } from './node-server-handle.ts';

/** Time limit for a statement on an in-memory node (option `temporary`), in ms. */
const TEMPORARY_STATEMENT_MS = 30_000;

/**
 * Runs the whole node on the caller's thread (`threads: false`), with one reader. A statement blocks that thread, so it
 * fails after `statementMs`. The limit is half an election timeout, so that a leader does not lose its leadership (M8).
 */
export async function startInline(
  options: NodeServerOptions,
  log: LogSink,
  listener: (event: NodeEvent) => void,
  network: Network,
  veto?: BootstrapVeto,
): Promise<NodeServerHandle> {
  const { temporary, memoryBytes, limits, onTimeUsed } = options;
  // In-memory test nodes allow long statements: all members share this thread, so none can start an election.
  const statementMs = temporary
    ? TEMPORARY_STATEMENT_MS
    : Math.floor(timersOf(options).electionTimeoutMs / 2);
  // An in-memory node has no data directory in which SQLite could create temporary files.
  const sqlite = sqliteSettings(temporary ? undefined : options);
  let machine: Machine | undefined;
  const startSql = (): SqlSide => {
    const [machinePort, machineEnd] = localPorts<ToMachine, FromMachine>();
    const [readerPort, readerEnd] = localPorts<ToReader, FromReader>();
    const shared = { ...engineOptions(sqlite), limits, statementMs, onTimeUsed };
    const pageFile = new PageFileReader(options);
    const writer = new Machine({
      ...shared,
      port: machineEnd,
      sha256,
      cacheBytes: memoryBytes * SHARE.writerCaches,
      // A `temporary` node has no disk to evict pages to, so the memory for its pages is not limited.
      arena: new SlotArena(temporary ? {} : { memoryBytes }),
      readPlace: pageFile.read,
    });
    machine = writer;
    const { directory } = writer;
    const cacheBytes = memoryBytes * SHARE.readerCaches;
    const reader = new Reader({ ...shared, port: readerEnd, directory, cacheBytes });
    return {
      machine: machinePort,
      readers: [readerPort],
      directory,
      pageFile: temporary ? undefined : pageFile,
      close: async () => {
        for (const part of [machinePort, readerPort, reader, writer, pageFile]) part.close();
      },
    };
  };
  const freshness = new SharedFreshness();
  const server = await startNodeServer(
    options,
    startSql,
    freshness,
    recordingLogger(log),
    listener,
    veto,
  );
  const dial = (): Connection => {
    const [own, other] = localPipe();
    server.accept(other);
    return own;
  };
  const directory = (): SqlSide['directory'] => must(machine).directory;
  const access = { directory, freshness, statementMs };
  return handleOf({ ...server, dial }, options, network, sqlite, access);
}
