import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';

const KEY = 'quorate.hasOpened';
/** The threads that start later share the flag, since a server may leave its database to one of them. */
const flag = new Int32Array(Object(getEnvironmentData(KEY) ?? new SharedArrayBuffer(4)));
setEnvironmentData(KEY, flag.buffer);

export function noteOpened(): void {
  Atomics.store(flag, 0, 1);
}

/** Whether any thread of this process has opened a replicated file, or has tried to. */
export function hasOpened(): boolean {
  return Atomics.load(flag, 0) === 1;
}
