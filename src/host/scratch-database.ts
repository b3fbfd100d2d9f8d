import { QuorateError } from '../common/base/index.ts';
import { type Engine, withBackquotes } from '../core/engine/index.ts';
import { PageStore, SlotArena } from '../core/pages/index.ts';
import { createEngine } from './sqlite.ts';

/** Kept, because a new instance takes much longer than a statement. */
let engine: Engine | undefined;

/**
 * Runs `setup` and then `statement` on an empty database in memory, and returns SQLite's error message, if there is one.
 * A word in double quotes is always a name, also if that database lacks it.
 */
export function scratchFailure(setup: string, statement: string): string | undefined {
  engine ??= createEngine();
  const connection = engine.open(new PageStore(new SlotArena()));
  try {
    connection.pinPolicy = 'head';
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
