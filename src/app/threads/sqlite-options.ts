import {
  type DirectoryOptions,
  limitGarbage,
  openTemporaryFile,
  SystemRandom,
  systemClock,
  ThreadPort,
} from '../../common/platform/index.ts';
import {
  type FromMachine,
  packAnswer,
  type ReadEnvironment,
  type Submit,
  transferableBuffers,
  unpackRequest,
} from '../../core/machine/index.ts';
import { SHARE } from './page-memory.ts';
import type { SqlThreadData } from './sql-threads.ts';

/** Returns the clock, the random numbers and the temporary files for a node's instances of SQLite. */
export function sqliteOptions(
  node: DirectoryOptions & { readonly temporary?: boolean | undefined },
): Pick<ReadEnvironment, 'clock' | 'random' | 'temporaryFile'> {
  // An in-memory (`temporary`) node has no data directory in which SQLite could create temporary files.
  const temporaryFile = node.temporary ? undefined : () => openTemporaryFile(node);
  return { clock: systemClock, random: new SystemRandom(), temporaryFile };
}

/** Returns the port on which the SQL thread or a reader thread receives requests and answers them. */
export function requestPort<In>(data: SqlThreadData): ThreadPort<FromMachine, In | Submit> {
  return new ThreadPort<FromMachine, In | Submit>(data.port, {
    pack: packAnswer,
    unpack: unpackRequest,
    gives: transferableBuffers,
    used: limitGarbage(data.memoryBytes * SHARE.garbage),
  });
}
