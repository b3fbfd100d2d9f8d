import {
  asksDataVersion,
  type Classification,
  isOn,
  type Pragma,
  pragmaMakesState,
} from '../sql/index.ts';

/**
 * Which connection a statement outside a transaction needs, so that no session sees another's state (M11). All threads
 * classify statements alike, so a statement that one thread passes on is accepted by the other.
 * - `reader`: may run on a reader thread if SQLite says that it only reads;
 * - `shared`: the connection that all autocommit writes to the database share;
 * - `begin`: opens a transaction, so the session needs its own connection until the transaction ends;
 * - `end`: COMMIT, END, ROLLBACK or RELEASE;
 * - `state`: changes the connection (temporary objects, pragmas, ATTACH), so the session needs its own for good.
 */
export type Placement = 'reader' | 'shared' | 'begin' | 'end' | 'state';

/** Pragmas that act even without an argument. */
const ACTING_PRAGMAS = new Set([
  'incremental_vacuum',
  'optimize',
  'shrink_memory',
  'delete_database',
  'data_version',
]);

/** Pragmas whose setting is stored in the database, not in the connection. */
const STORED_PRAGMAS = new Set([
  'user_version',
  'application_id',
  'auto_vacuum',
  'incremental_vacuum',
  'optimize',
]);

/** Judges by the text. If SQLite then finds otherwise, the statement is rerouted or refused. */
export function placementOf(statement: Classification): Placement {
  // EXPLAIN executes nothing, but some pragmas act while they are compiled.
  if (statement.pragma !== undefined) return pragmaPlacement(statement.pragma);
  switch (statement.kind) {
    case 'begin':
    case 'savepoint':
      return 'begin';
    case 'commit':
    case 'rollback':
    case 'rollback to':
    case 'release':
      return 'end';
    case 'attach':
    case 'detach':
      return 'state';
    case 'create':
      return statement.target?.schema === 'temp' ? 'state' : 'shared';
    case 'select':
      return statement.readsCounters() ? 'shared' : 'reader';
    case 'explain':
    case 'empty':
      return 'reader';
    default:
      return 'shared';
  }
}

/**
 * Like `placementOf`, for a statement that has reached a reader. Its connections always have foreign keys on, so it can
 * accept the pragma that says so. ORMs send that when they connect, also with a read-only token. A reader has its
 * own answer to `PRAGMA data_version`, which needs no particular connection.
 */
export function placementOnReader(statement: Classification): Placement {
  if (asksDataVersion(statement)) return 'reader';
  const { name, value = '' } = statement.pragma ?? {};
  return name === 'foreign_keys' && isOn(value) ? 'reader' : placementOf(statement);
}

function pragmaPlacement({ name, value }: Pragma): Placement {
  const hasArgument = value !== undefined;
  if (STORED_PRAGMAS.has(name) && (hasArgument || ACTING_PRAGMAS.has(name))) return 'shared';
  const makesState = hasArgument && pragmaMakesState(name, '');
  return makesState || ACTING_PRAGMAS.has(name) ? 'state' : 'reader';
}
