// For `node --import`: sends the program SIGNAL as soon as something appears in the directory WATCHED. A signal from the
// test could come after the program has finished its work.
import { watch } from 'node:fs';
import process from 'node:process';
import { isMainThread } from 'node:worker_threads';

if (isMainThread) {
  const watcher = watch(process.env.WATCHED, () => {
    watcher.close();
    process.kill(process.pid, process.env.SIGNAL);
  }).unref();
}
