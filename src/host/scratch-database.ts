import { QuorateError } from '../common/base/index.ts';
import { type Connection, withBackquotes } from '../core/engine/index.ts';
import { type ForkStore, PageStore, SlotArena } from '../core/pages/index.ts';
import { sharedEngine } from './sqlite.ts';

/** Opens a database in memory. The caller closes the connection. */
export function openScratch(pages: PageStore | ForkStore): Connection {
  const connection = sharedEngine().open(pages);
  connection.pinPolicy = 'head';
  return connection;
}

/**
 * Runs `setup` and then `statement` on an empty database in memory, and returns SQLite's error message, if there is one.
 * A word in double quotes is always a name, also if that database lacks it.
 */
export function scratchFailure(setup: string, statement: string): string | undefined {
  const connection = openScratch(new PageStore(new SlotArena()));
  try {
    connection.execute(setup);
    connection.execute(withBackquotes(statement, () => true));
    return undefined;
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    return error.code.startsWith('SQLITE_') ? error.message : undefined;
  } finally {
    connection.close();
  }
}
