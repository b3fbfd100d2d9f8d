import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, onTestFinished } from 'vitest';

/* Vitest runs these hooks in reverse order, so whatever a test starts in a directory is stopped before that is removed. */

/** Returns a new directory, which is removed after the tests of the calling file. */
export function directoryForFile(name: string): string {
  return temporaryDirectory(name, afterAll);
}

/** Returns a new directory, which is removed when the running test ends. */
export function directoryForTest(name: string): string {
  return temporaryDirectory(name, onTestFinished);
}

function temporaryDirectory(name: string, atEnd: (remove: () => void) => void): string {
  const directory = mkdtempSync(join(tmpdir(), `quorate-${name}-`));
  atEnd(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }));
  return directory;
}
