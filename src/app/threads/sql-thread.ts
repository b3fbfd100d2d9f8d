import { parentPort, workerData } from 'node:worker_threads';
import { must } from '../../common/base/index.ts';
import {
  limitGarbage,
  openTemporaryFile,
  PageFileReader,
  SystemRandom,
  systemClock,
  ThreadPort,
} from '../../common/platform/index.ts';
import {
  type DirectoryMessage,
  type FromMachine,
  givenAnswer,
  Machine,
  packAnswer,
  type ToMachine,
  unpackRequest,
} from '../../core/machine/index.ts';
import { SlotArena } from '../../core/pages/index.ts';
import { SHARE } from './page-memory.ts';
import type { SqlThreadData } from './sql-threads.ts';

// This is the SQL thread, the only one that changes database pages. First it reports that its code is loaded. The
// node's start waits for this message, but not for the initialisation of SQLite below.
must(parentPort, 'not a worker thread').postMessage('loaded');
const { module, port, limits, memoryBytes, directoryPorts, files } = workerData as SqlThreadData;
new Machine({
  port: new ThreadPort<FromMachine, ToMachine>(port, {
    pack: packAnswer,
    unpack: unpackRequest,
    gives: givenAnswer,
    used: limitGarbage(memoryBytes * SHARE.garbage),
  }),
  readers: directoryPorts.map((reader) => new ThreadPort<DirectoryMessage, never>(reader)),
  module,
  clock: systemClock,
  random: new SystemRandom(),
  limits,
  arena: new SlotArena({ memoryBytes }),
  cacheBytes: memoryBytes * SHARE.writerCaches,
  temporaryFile: () => openTemporaryFile(files),
  readPlace: new PageFileReader(files).read,
});
