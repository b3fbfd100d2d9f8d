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

// A reader thread. It runs queries on published pages, in memory shared with the SQL thread. Short queries run on the
// consensus thread instead. The queries here may take long, and must not delay writes or short queries.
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
