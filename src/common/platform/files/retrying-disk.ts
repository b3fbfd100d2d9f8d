import {
  type Clock,
  type Disk,
  DiskError,
  type DiskFile,
  DiskLayer,
  isHeldFile,
  type Logger,
  messageOf,
  type OpenMode,
  pause,
  silent,
} from '../../base/index.ts';

/** How long a call waits for a file that another process holds. Virus scanners need a few seconds at most. */
const WAIT_MS = 30_000;
/** A wait that lasts longer than this is logged, since writes may stall meanwhile. */
const QUIET_MS = 1_000;
const FIRST_PAUSE_MS = 10;
const PAUSE_MS_MAX = 200;

export interface RetryOptions {
  readonly clock: Clock;
  /** Default: 30 s. With 0 there is only one attempt. */
  readonly waitMs?: number | undefined;
  readonly log?: Logger;
}

/** Repeats a file system call while another process holds its file. After `waitMs`, throws the last error. */
export async function retryWhileHeld<T>(call: () => Promise<T>, options: RetryOptions): Promise<T> {
  const { clock, waitMs = WAIT_MS, log = silent } = options;
  let waitedMs = 0;
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
    try {
      return await call();
    } catch (error) {
      if (!isHeldFile(error) || waitedMs >= waitMs) throw withRemedy(error);
      if (waitedMs <= QUIET_MS && waitedMs + pauseMs > QUIET_MS && waitMs > 2 * QUIET_MS) {
        log('warn', 'waiting for another process to release a file', { reason: messageOf(error) });
      }
    }
    await pause(clock, pauseMs);
    waitedMs += pauseMs;
  }
}

function withRemedy(error: unknown): unknown {
  if (!(error instanceof DiskError && isHeldFile(error))) return error;
  const remedy =
    'Check the permissions, and exclude the directory from virus scanners and file backup tools, which may be keeping the file open';
  return new DiskError(error.code, `${error.message}. ${remedy}`, error);
}

/** A directory whose calls wait while another process, such as a virus scanner on Windows, holds their file. */
export class RetryingDisk extends DiskLayer {
  readonly #options: RetryOptions;

  constructor(disk: Disk, clock: Clock, log: Logger = silent) {
    super(disk);
    this.#options = { clock, log };
  }

  override open(name: string, mode: OpenMode): Promise<DiskFile> {
    return retryWhileHeld(() => this.disk.open(name, mode), this.#options);
  }

  override rename(from: string, to: string, waitMs?: number): Promise<void> {
    return retryWhileHeld(() => this.disk.rename(from, to), { ...this.#options, waitMs });
  }

  override remove(name: string, waitMs?: number): Promise<void> {
    return retryWhileHeld(() => this.disk.remove(name), { ...this.#options, waitMs });
  }
}
