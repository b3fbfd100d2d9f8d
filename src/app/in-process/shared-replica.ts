import type { MessagePort } from 'node:worker_threads';
import {
  backgroundClock,
  type DirectoryOptions,
  PageFileReader,
  ThreadPort,
} from '../../common/platform/index.ts';
import {
  type DirectoryMessage,
  type ReadEnvironment,
  SharedDirectory,
} from '../../core/machine/index.ts';
import { engineOptions, type SqliteSettings } from '../../host/index.ts';

/** What a thread other than the one that started a node needs to read its data. It can be sent to one thread. */
export interface SharedReplica {
  readonly directoryPort: MessagePort;
  readonly freshness: SharedArrayBuffer;
  readonly sqlite: SqliteSettings;
  readonly files: DirectoryOptions;
  readonly engineBytes: number;
  readonly connectionBytes: number;
}

/** Opens the node's data on the calling thread. Call it only once for a replica. */
export function openReplica(replica: SharedReplica): ReadEnvironment {
  const { directoryPort, sqlite, files, engineBytes, connectionBytes } = replica;
  const messages = new ThreadPort<never, DirectoryMessage>(directoryPort);
  const directory = new SharedDirectory(messages, new PageFileReader(files).read);
  directoryPort.unref();
  return {
    ...engineOptions(sqlite),
    module: () => sqlite.module,
    directory: () => directory,
    // The timer that releases a pin must not keep a finished program alive.
    clock: backgroundClock,
    engineBytes,
    connectionBytes,
  };
}
