import { QuorateError, SQLITE } from '../../../common/base/index.ts';
import {
  type Classification,
  classify,
  type Pragma,
  type StatementKind,
} from '../../../common/sql/index.ts';
import { pragmaMakesState } from '../../engine/index.ts';

/**
 * Which connection a statement of a session outside a transaction needs (M11). All threads classify statements alike,
 * so a statement that one thread passes on is accepted by the other.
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

/** What the text of a statement suggests about it. */
export interface Guess {
  readonly placement: Placement;
  /** True for INSERT, REPLACE, UPDATE and DELETE. Only such writes set `changes()`. */
  readonly isDml: boolean;
  /** INSERT or REPLACE. Only these set the last row id. */
  readonly isInsert: boolean;
  /**
   * True for statements that rewrite or order existing data, such as CREATE INDEX and VACUUM. Their time is
   * proportional to the size of the database.
   */
  readonly isMaintenance: boolean;
  /** COMMIT or END. */
  readonly isCommit: boolean;
  /** ROLLBACK of the whole transaction, not ROLLBACK TO. */
  readonly isRollback: boolean;
  /** Set if the SQL is nothing but a BEGIN, COMMIT or ROLLBACK, and says which; undefined for any other SQL. */
  readonly control: 'begin' | 'begin immediate' | 'commit' | 'rollback' | undefined;
  /** Name of a pragma of the main database or of the connection, in lower case; undefined for all other statements. */
  readonly pragma: string | undefined;
}

const MAINTENANCE: ReadonlySet<StatementKind> = new Set([
  'vacuum',
  'reindex',
  'analyze',
  'alter',
  'drop',
]);

/** Applies the machine's policy to `classify`. If it is wrong, the statement is rerouted or refused (M12). */
export function guess(sql: string): Guess {
  const statement = classify(sql);
  const { kind, pragma, target } = statement;
  return {
    placement: placementOf(statement),
    isDml: statement.isDml,
    isInsert: kind === 'insert',
    isMaintenance: MAINTENANCE.has(kind) || target?.type === 'index',
    isCommit: kind === 'commit',
    isRollback: kind === 'rollback',
    control: controlOf(statement),
    pragma: kind === 'pragma' && pragma?.schema !== 'temp' ? pragma?.name : undefined,
  };
}

function controlOf({ kind, control }: Classification): Guess['control'] {
  if (control === undefined || !control.isAlone || control.name !== undefined) return undefined;
  if (kind === 'commit' || kind === 'rollback') return kind;
  if (kind !== 'begin') return undefined;
  return (control.mode ?? 'deferred') === 'deferred' ? 'begin' : 'begin immediate';
}

/** Throws BATCH_TRANSACTION for a statement that begins or ends a transaction. Savepoints are allowed in a batch. */
export function checkWithinBatch(sql: string): void {
  const { kind } = classify(sql);
  if (kind !== 'begin' && kind !== 'commit' && kind !== 'rollback') return;
  throw new QuorateError('BATCH_TRANSACTION', 'a batch is a transaction by itself', {
    rawCode: SQLITE.ERROR,
  });
}

function placementOf(statement: Classification): Placement {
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

function pragmaPlacement({ name, value }: Pragma): Placement {
  const hasArgument = value !== undefined;
  if (STORED_PRAGMAS.has(name) && (hasArgument || ACTING_PRAGMAS.has(name))) return 'shared';
  if (hasArgument) return pragmaMakesState(name, '') ? 'state' : 'reader';
  return ACTING_PRAGMAS.has(name) ? 'state' : 'reader';
}
