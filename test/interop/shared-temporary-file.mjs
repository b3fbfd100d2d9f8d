// Prints what another thread reads from a temporary file, as a reader does with the pages that have not fitted into memory.
import { once } from 'node:events';
import process from 'node:process';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { systemFiles } from '../../dist/common/platform/disk/sync-files.js';
import { openTemporaryFile, readShared } from '../../dist/common/platform/disk/temporary-file.js';

if (isMainThread) {
  const file = openTemporaryFile({ dir: process.argv[2] });
  file.write(0, Uint8Array.of(1, 2, 3, 4));
  const reader = new Worker(new URL(import.meta.url), { workerData: file.shared });
  console.log(...(await once(reader, 'message')));
  await reader.terminate();
  file.close();
} else {
  const bytes = new Uint8Array(2);
  readShared(systemFiles, workerData, 1, bytes);
  parentPort.postMessage(bytes.join());
}
