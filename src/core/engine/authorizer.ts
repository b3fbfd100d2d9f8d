import { foldCase, pragmaMakesState, pragmaRefusal } from '../../common/sql/index.ts';

/** Action codes of sqlite3_set_authorizer that this file uses. */
export const ACTION = {
  CREATE_INDEX: 1,
  CREATE_TABLE: 2,
  CREATE_TEMP_INDEX: 3,
  CREATE_TEMP_TABLE: 4,
  CREATE_TEMP_VIEW: 6,
  CREATE_VIEW: 8,
  DELETE: 9,
  DROP_INDEX: 10,
  DROP_TABLE: 11,
  DROP_VIEW: 17,
  INSERT: 18,
  PRAGMA: 19,
  READ: 20,
  SELECT: 21,
  UPDATE: 23,
  ATTACH: 24,
  ALTER_TABLE: 26,
  CREATE_VTABLE: 29,
  DROP_VTABLE: 30,
  FUNCTION: 31,
  SAVEPOINT: 32,
} as const;

/** Name prefix that is reserved for Quorate's internal tables. */
const RESERVED_PREFIX = '__quorate_';
/** Internal tables that clients may create and write: locks, jobs, idempotency keys and the log of changed rows. */
const COORDINATION = /^__quorate_(?:lock|fence|job|key|row)(?:_|$)/i;

/** Matches SQL that may have a foreign key to an internal table: REFERENCES with `__quorate_` anywhere after it. */
const REFERENCE = new RegExp(`\\breferences\\b[^]*${RESERVED_PREFIX}`, 'i');

/** Virtual tables that expose raw pages. */
const RAW_MODULES = new Set(['sqlite_dbpage', 'dbstat']);
const SCHEMA_TABLES = new Set(['sqlite_master', 'sqlite_temp_master']);
const SPILLING = new Set(['cache_spill', 'temp_store']);

/** The arguments of one authorizer call while SQLite compiles a statement. undefined = null pointer. */
export interface AuthorizerRequest {
  readonly action: number;
  readonly first: string | undefined;
  readonly second: string | undefined;
  /** Schema: main, temp or an attached one. */
  readonly schema: string | undefined;
  /** Innermost trigger or view that causes the access. */
  readonly source: string | undefined;
}

export interface AuthorizerContext {
  /** Text that starts with the statement being compiled. */
  readonly sql: () => string;
  /** True for statements of the engine itself, which may write to its tables. */
  readonly privileged: boolean;
}

/** Reason for which a statement is refused. */
export interface Refusal {
  readonly code: 'SQLITE_AUTH' | 'RESERVED_TABLE';
  readonly message: string;
}

/** True for the most frequent actions, which are allowed whatever their arguments are. */
export function isAlwaysAllowed(action: number): boolean {
  return action === ACTION.READ || action === ACTION.SELECT;
}

function isReserved(name: string | undefined): boolean {
  return (
    name !== undefined && foldCase(name).startsWith(RESERVED_PREFIX) && !COORDINATION.test(name)
  );
}

function isWrite(action: number): boolean {
  return action === ACTION.INSERT || action === ACTION.UPDATE || action === ACTION.DELETE;
}

function isDefinition(action: number): boolean {
  return (
    (action >= ACTION.CREATE_INDEX && action <= ACTION.CREATE_VIEW) ||
    (action >= ACTION.DROP_INDEX && action <= ACTION.DROP_VIEW) ||
    action === ACTION.CREATE_VTABLE ||
    action === ACTION.DROP_VTABLE
  );
}

/** Returns why an action is refused, if it is: SQL reaches no file, raw page or reserved table (fsm.md §7, E6, M17, S20). */
export function refusalOf(
  request: AuthorizerRequest,
  context: AuthorizerContext,
): Refusal | undefined {
  const message = forbidden(request);
  if (message !== undefined) return { code: 'SQLITE_AUTH', message };
  const { action } = request;
  if (action === ACTION.PRAGMA || action === ACTION.ATTACH) return undefined;
  const reserved = reservedRefusal(request, context);
  return reserved === undefined ? undefined : { code: 'RESERVED_TABLE', message: reserved };
}

function forbidden({ action, first, second }: AuthorizerRequest): string | undefined {
  if (action === ACTION.PRAGMA) return pragmaRefusal(foldCase(first ?? ''), second);
  if (action === ACTION.ATTACH) {
    return first === ''
      ? undefined
      : "ATTACH and VACUUM INTO cannot name a file, because SQL has no access to the node's file system: use ATTACH '' for a temporary database, or db.backup() to write the database to a file";
  }
  if (isWrite(action) && RAW_MODULES.has(foldCase(first ?? ''))) {
    return `the virtual table ${first} exposes raw database pages and cannot be written`;
  }
  if (action === ACTION.CREATE_VTABLE && RAW_MODULES.has(foldCase(second ?? ''))) {
    return `CREATE VIRTUAL TABLE cannot use the module ${second}, which exposes raw database pages`;
  }
  return undefined;
}

function reservedRefusal(
  request: AuthorizerRequest,
  context: AuthorizerContext,
): string | undefined {
  const { action, first, second, schema, source } = request;
  // Let VACUUM copy internal tables into its scratch database `vacuum_…`. A user's database of that name is harmless.
  if (schema?.startsWith('vacuum_') === true) return undefined;
  if (context.privileged && source === undefined) return undefined;
  // SQLite tells the authorizer neither the new names in ALTER TABLE nor a foreign key's target, so search the SQL for
  // the reserved prefix. A foreign key to an internal table would let a user's rows block changes to that table.
  const creates = action === ACTION.CREATE_TABLE || action === ACTION.CREATE_TEMP_TABLE;
  if (creates && REFERENCE.test(context.sql())) {
    return `a foreign key cannot refer to a table whose name starts with ${RESERVED_PREFIX}: these tables are reserved for Quorate`;
  }
  if (action === ACTION.ALTER_TABLE && foldCase(context.sql()).includes(RESERVED_PREFIX)) {
    return `names that start with ${RESERVED_PREFIX} are reserved for Quorate`;
  }
  const named = isReserved(first) || (isDefinition(action) && isReserved(second));
  if (named && (isWrite(action) || isDefinition(action))) {
    return `tables that start with ${RESERVED_PREFIX} are reserved for Quorate`;
  }
  return undefined;
}

/** Whether a statement creates, alters or drops anything in the main database, even Quorate's lock and job tables. */
export function changesObjects({ action, first, schema }: AuthorizerRequest): boolean {
  if (action === ACTION.ALTER_TABLE) return first === 'main';
  // Creating a table named `sqlite_…` is not treated as a schema change, because ANALYZE creates such tables.
  return isDefinition(action) && schema === 'main' && first?.startsWith('sqlite_') !== true;
}

/** Whether a statement changes the application's schema, not just temporary objects or Quorate's own tables. */
export function definesSchema(request: AuthorizerRequest): boolean {
  return changesObjects(request) && !COORDINATION.test(request.first ?? '');
}

/** Whether a statement leaves state that no other session may see, such as a temporary table or a setting (M11). */
export function makesSessionState(request: AuthorizerRequest): boolean {
  const { action, first, second, schema } = request;
  if (action === ACTION.PRAGMA) {
    // `PRAGMA temp.user_version = 1` writes to the temporary database, which belongs to the connection.
    const inTemporary = foldCase(schema ?? '') === 'temp' && second !== undefined;
    return inTemporary || pragmaMakesState(foldCase(first ?? ''), second);
  }
  if (action >= ACTION.CREATE_TEMP_INDEX && action <= ACTION.CREATE_TEMP_VIEW) return true;
  // `CREATE TRIGGER temp.t` is reported as an ordinary trigger, so detect it by its write to the temp schema.
  const writesSchema = action === ACTION.INSERT && first?.startsWith('sqlite_') === true;
  if (schema === 'temp' && (isDefinition(action) || writesSchema)) return true;
  // ATTACH is session state. VACUUM attaches a database internally too, but that one is gone when it finishes.
  return action === ACTION.ATTACH;
}

/** What a statement makes its connection keep in memory. The objects are those of temporary and attached databases. */
export type Keeps = 'nothing' | 'savepoint' | 'more objects' | 'fewer objects';

export function keepsOf({ action, first, schema }: AuthorizerRequest): Keeps {
  if (action === ACTION.SAVEPOINT) return first === 'BEGIN' ? 'savepoint' : 'nothing';
  if (action === ACTION.ALTER_TABLE) return first === 'main' ? 'nothing' : 'more objects';
  // Each CREATE is reported as an INSERT into its schema table, and each DROP as a DELETE.
  if (schema === 'main' || !SCHEMA_TABLES.has(first ?? '')) return 'nothing';
  if (action === ACTION.INSERT) return 'more objects';
  return action === ACTION.DELETE ? 'fewer objects' : 'nothing';
}

/** Whether a pragma could keep temporary pages in memory, beyond their bound (E12). It is ignored for every schema. */
export function setsSpilling({ action, first = '', second }: AuthorizerRequest): boolean {
  return action === ACTION.PRAGMA && second !== undefined && SPILLING.has(foldCase(first));
}
