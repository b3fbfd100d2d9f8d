import { unlessAborted } from '../abort.ts';
import { startThread } from '../shipped-file.ts';

/** The `workerData` of the thread that checks backup files. */
export interface CheckThreadData {
  /** Whether SQLite checks the file for damage; otherwise it is only hashed. */
  readonly integrity: boolean;
  readonly files: readonly string[];
  /** Key of encrypted files. */
  readonly encryptionKey?: string | undefined;
}

export interface CheckedFile {
  readonly bytes: number;
  /** SHA-256 of the stored file, in hex. */
  readonly sha256: string;
  /** First problem that `pragma integrity_check` finds; undefined = none. */
  readonly problem: string | undefined;
}

/** Reads files completely, on a separate thread. Rejects if a file cannot be read or the signal is aborted. */
export async function checkFiles(
  data: CheckThreadData,
  signal: AbortSignal | undefined,
): Promise<readonly CheckedFile[]> {
  const thread = startThread('check-thread.js', { workerData: data });
  const checked = new Promise<readonly CheckedFile[]>((resolve, reject) => {
    thread.once('message', resolve);
    thread.once('error', reject);
    thread.once('exit', (code) => reject(new Error(`the check ended with code ${code}`)));
  });
  return await unlessAborted(checked, signal).finally(() => thread.terminate());
}
