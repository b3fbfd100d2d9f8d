import { parentPort, workerData } from 'node:worker_threads';
import { must } from '../../common/base/index.ts';
import { PageFileReader, sha256, ThreadPort } from '../../common/platform/index.ts';
import { type DirectoryMessage, Machine } from '../../core/machine/index.ts';
import { SlotArena } from '../../core/pages/index.ts';
import { engineOptions } from '../../host/index.ts';
import { SHARE } from './page-memory.ts';
import { requestPort } from './request-port.ts';
import type { WriterThreadData } from './sql-threads.ts';

// This is the SQL thread, the only one that changes database pages.
const data = workerData as WriterThreadData;
const { sqlite, limits, memoryBytes, directoryPorts, files } = data;
new Machine({
  ...engineOptions(sqlite),
  port: requestPort(data),
  readers: directoryPorts.map((reader) => new ThreadPort<DirectoryMessage, never>(reader)),
  limits,
  sha256,
  arena: new SlotArena({ memoryBytes }),
  cacheBytes: memoryBytes * SHARE.writerCaches,
  readPlace: new PageFileReader(files, { waits: true }).read,
});
// The node's start waits for this message, and fails if SQLite could not start.
must(parentPort, 'not a worker thread').postMessage('loaded');
