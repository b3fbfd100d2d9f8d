import { statSync } from 'node:fs';
import { sizeText } from '../../common/base/index.ts';

/** Is told of each step in which databases are built from a backup. `describe` says how far that step has come by now. */
export type BuildProgress = (describe: () => string) => void;

/** Describes a step that works through `totalBytes`. */
export function bytesStep(
  action: string,
  doneBytes: () => number,
  totalBytes: number,
): () => string {
  return () =>
    `${action}: ${sizeText(Math.min(doneBytes(), totalBytes))} of ${sizeText(totalBytes)}`;
}

/** Describes a step that writes files, by the size that they have reached. */
export function writingStep(
  action: string,
  paths: readonly string[],
  totalBytes: number,
): () => string {
  const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  return bytesStep(action, () => paths.reduce((sum, path) => sum + sizeOf(path), 0), totalBytes);
}
