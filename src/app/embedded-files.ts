import { workerData } from 'node:worker_threads';

/** The package's threads, SQLite and dashboard by their names, each compressed with gzip and encoded as base64. */
export type EmbeddedFiles = Readonly<Partial<Record<string, string>>>;

/**
 * Returns the files that travel inside an application's bundle. A thread of a node gets them from the thread that
 * started it. For the application's own thread, scripts/bundle.js replaces this module by one that loads them.
 */
export function embeddedFiles(): EmbeddedFiles | undefined {
  return workerData?.embeddedFiles;
}
