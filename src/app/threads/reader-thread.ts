import { workerData } from 'node:worker_threads';
import { must } from '../../common/base/index.ts';
import {
  limitGarbage,
  lowerThreadPriority,
  openTemporaryFile,
  PageFileReader,
  SystemRandom,
  systemClock,
  ThreadPort,
} from '../../common/platform/index.ts';
import {
  type DirectoryMessage,
  type FromReader,
  givenAnswer,
  packAnswer,
  Reader,
  SharedDirectory,
  type ToReader,
  unpackRequest,
} from '../../core/machine/index.ts';
import { SHARE } from './page-memory.ts';
import type { SqlThreadData } from './sql-threads.ts';

// A reader thread runs long queries on committed pages, in memory shared with the thread that writes. It has a low
// priority, so that it delays neither writes nor short queries, which run on the consensus thread.
lowerThreadPriority();
const { module, port, limits, memoryBytes, files, directoryPorts } = workerData as SqlThreadData;
const directory = must(directoryPorts[0], 'a reader needs a directory');
new Reader({
  port: new ThreadPort<FromReader, ToReader>(port, {
    pack: packAnswer,
    unpack: unpackRequest,
    gives: givenAnswer,
    used: limitGarbage(memoryBytes * SHARE.garbage),
  }),
  module,
  clock: systemClock,
  random: new SystemRandom(),
  directory: new SharedDirectory(
    new ThreadPort<never, DirectoryMessage>(directory),
    new PageFileReader(files).read,
  ),
  limits,
  cacheBytes: memoryBytes * SHARE.readerCaches,
  temporaryFile: () => openTemporaryFile(files),
});
