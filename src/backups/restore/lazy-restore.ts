import type { ClientOptions } from '../../client/index.ts';

/** Loads the code of `Database.restore` when it is first used, since it needs SQLite and a client otherwise does not. */
export const lazyRestore: ClientOptions['restore'] = async (database, from, options) => {
  const { restoreRunning } = await import('./restore-running.ts');
  return await restoreRunning(database, from, options);
};
