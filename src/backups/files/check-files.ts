import { unlessAborted } from '../../common/platform/index.ts';
import { startThread } from '../../host/index.ts';

/** The `workerData` of the thread that checks backup files. */
export interface CheckThreadData {
  /** Whether to run `pragma integrity_check` on each file, in addition to hashing it. */
  readonly integrity: boolean;
  /** True if somebody waits for the integrity check alone. The thread then keeps its priority, and `sha256` is ''. */
  readonly isUrgent?: boolean | undefined;
  /** Whether to look for rows above the limit `valueBytes`, which only another program can have written. */
  readonly findsLargeRows?: boolean | undefined;
  readonly files: readonly string[];
  /** A cell in shared memory, to which the thread adds the bytes that it reads. */
  readonly bytesRead?: Float64Array | undefined;
  /** Key with which the backup files are encrypted; undefined = they are not encrypted. */
  readonly encryptionKey?: string | undefined;
}

export interface CheckedFile {
  readonly bytes: number;
  /** SHA-256 of the stored file, in hex. */
  readonly sha256: string;
  /** First problem that `pragma integrity_check` finds; undefined = none. */
  readonly problem: string | undefined;
  /** With `findsLargeRows`: a table that has such a row, and the row's size. The integrity check has not run then. */
  readonly largeRow?: { readonly table: string; readonly bytes: number };
}

export function sharedCounter(): Float64Array {
  return new Float64Array(new SharedArrayBuffer(Float64Array.BYTES_PER_ELEMENT));
}

/** Hashes and checks backup files on a worker thread. Rejects if a file is unreadable or the signal is aborted. */
export async function checkFiles(
  data: CheckThreadData,
  signal: AbortSignal | undefined,
): Promise<readonly CheckedFile[]> {
  const thread = startThread('check-thread.js', { workerData: data });
  const checked = new Promise<readonly CheckedFile[]>((resolve, reject) => {
    thread.once('message', resolve);
    thread.once('error', reject);
    thread.once('exit', (code) =>
      reject(new Error(`the thread that checks backup files exited with code ${code}`)),
    );
  });
  return await unlessAborted(checked, signal).finally(() => thread.terminate());
}
