import process from 'node:process';

let latestBytes = 0;

/** Returns the resident memory of this process, or its last known value: on Linux, asking needs a file descriptor. */
export function residentBytes(): number {
  try {
    latestBytes = process.memoryUsage.rss();
  } catch {
    // The shortage is reported by the file calls that have to wait.
  }
  return latestBytes;
}
