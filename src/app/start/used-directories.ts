import { QuorateError, valueOfAllVersions } from '../../common/base/index.ts';

/** The directories with a node in this process. A hot reload loads this module again while the earlier node still runs. */
const used = valueOfAllVersions('used-directories', () => new Set<string>());

/** Reserves a directory until the returned function is called. Throws DIRECTORY_LOCKED if it is reserved already. */
export function useDirectory(directory: string): () => void {
  if (used.has(directory)) {
    throw new QuorateError(
      'DIRECTORY_LOCKED',
      `this process is already running a node on ${directory}. Use that node, or wait for its close() before you start another. If your code is ` +
        'hot-reloaded, store the node on globalThis, and start a new node only if none is stored there',
    );
  }
  used.add(directory);
  let isOver = false;
  return () => {
    // Only the first call frees the directory. By a second call, another node may be using it.
    if (!isOver) used.delete(directory);
    isOver = true;
  };
}
