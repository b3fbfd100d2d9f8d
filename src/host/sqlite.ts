import { type Clock, errorOfDefect, isStackOverflow } from '../common/base/index.ts';
import {
  type DirectoryOptions,
  diskSpaceSync,
  openTemporaryFile,
  SystemRandom,
  systemClock,
} from '../common/platform/index.ts';
import { compileSqlite, Engine, type EngineOptions } from '../core/engine/index.ts';
import { shippedFile } from './shipped-file.ts';

/** What all SQLite instances of a node have in common. It can be posted to another thread. */
export interface SqliteSettings {
  readonly module: WebAssembly.Module;
  /** The directory for temporary files, with its key; undefined = temporary data stays in memory. */
  readonly temporaryFiles: TemporaryFileOptions | undefined;
}

interface TemporaryFileOptions extends DirectoryOptions {
  /** Whether they may exceed `limits.temporaryBytes` while the disk has plenty of space. Default false. */
  readonly usesFreeSpace?: boolean | undefined;
}

let compiled: WebAssembly.Module | undefined;

/** Returns the settings for the SQLite that ships with the package. A thread compiles it on its first call. */
export function sqliteSettings(directory?: TemporaryFileOptions): SqliteSettings {
  compiled ??= compileSqlite(shippedFile('sqlite3.wasm'));
  // Copy the fields, since the caller's object may have others that cannot be posted.
  const temporaryFiles = directory && {
    dir: directory.dir,
    encryptionKey: directory.encryptionKey,
    usesFreeSpace: directory.usesFreeSpace,
  };
  return { module: compiled, temporaryFiles };
}

/** Turns the settings into the options from which this thread creates its SQLite instances. */
export function engineOptions({
  module,
  temporaryFiles,
}: SqliteSettings): EngineOptions & { readonly module: WebAssembly.Module; readonly clock: Clock } {
  const temporaryFile = temporaryFiles && (() => openTemporaryFile(temporaryFiles));
  const freeDiskBytes = temporaryFiles?.usesFreeSpace
    ? () => freeBytesIn(temporaryFiles)
    : undefined;
  return { module, clock: systemClock, random: new SystemRandom(), temporaryFile, freeDiskBytes };
}

/** A disk that cannot be measured has nothing to spare. */
function freeBytesIn({ dir }: DirectoryOptions): number {
  try {
    return diskSpaceSync(dir).freeBytes;
  } catch {
    return 0;
  }
}

/** Creates a SQLite instance for work outside of a node. It accepts the same SQL as those of a node. */
export function createEngine(): Engine {
  const options = engineOptions(sqliteSettings());
  return new Engine(options.module, options);
}

let shared: Engine | undefined;

/** Returns this thread's instance for small jobs, since a new one takes much longer than a statement. */
export function sharedEngine(): Engine {
  if (shared === undefined || shared.crash !== undefined) shared = createEngine();
  return shared;
}

/** Runs `use` with a new SQLite instance, and then closes its connections. */
export function withEngine<T>(use: (engine: Engine) => T): T {
  const engine = createEngine();
  try {
    return use(engine);
  } catch (error) {
    throw isStackOverflow(error) ? errorOfDefect(error) : error;
  } finally {
    engine.closeAll();
  }
}
