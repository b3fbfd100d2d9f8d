import { isBytes, type Value } from '../base/index.ts';
import { type Classification, classify, describesTables } from '../sql/index.ts';
import type { ExtensionParameters, StatisticsWork } from '../wire/index.ts';
import { placementOf } from './placement.ts';

const SHORT = { sqlLength: 4 * 1024, valueLength: 16 * 1024 } as const;
const TIMED = { sqlLength: 32 * 1024, valueLength: 64 * 1024 } as const;

/**
 * The fast paths, each with the longest SQL and the longest value that it takes, in characters or bytes. A budget is
 * checked only between SQLite's operations, so these limits keep each single operation short, and compiling too.
 */
export const FAST_PATHS = {
  'application-read': TIMED,
  'application-transaction': TIMED,
  'consensus-read': SHORT,
  'consensus-transaction': SHORT,
} as const;

/** The most that all parameters of one statement on a fast path may have together, in characters or bytes. */
const PARAMETERS_LENGTH = 256 * 1024;
/** SQLite finds a named parameter by a linear search, so the time for a statement grows with the square of this. */
const NAMED_PARAMETERS = 256;

/** A path that only saves time. It may decline any statement, at any point, and a general path then runs it (M22). */
export type FastPath = keyof typeof FAST_PATHS;

/** A path that can run everything of its kind, and whose errors reach the caller. */
export type GeneralPath =
  'reader' | 'dry-run' | 'writer' | 'session' | 'batch' | 'migration' | 'restore';

export type Path = FastPath | GeneralPath;

/** What the choice of a path needs to know of a request. */
export type PathWork =
  | {
      readonly action: 'statement' | 'script';
      readonly sql: string;
      readonly parameters?: ExtensionParameters;
    }
  | { readonly action: 'describe'; readonly sql: string }
  | { readonly action: 'batch'; readonly mode: 'write' | 'read' | 'deferred' }
  | { readonly action: 'schema' | 'dry-run' | 'restore' | 'draft' | 'replay' | 'ticket' }
  | StatisticsWork;

/**
 * Where the request's session stands.
 * - `leader`, `follower`: it has no transaction and no settings, on a node that may write or may only read;
 * - `borrowed`: its transaction runs on the thread that asks (`borrowed-transaction.ts`);
 * - `draft`: it has a concurrent transaction, whose statements are steps (module `drafts`);
 * - `connection`: its transaction or its settings are in a connection on the SQL thread.
 */
export type Situation = 'leader' | 'follower' | 'borrowed' | 'draft' | 'connection';

/**
 * Chooses how a request runs. Each thread on the request's way asks in turn, and offers the fast path that it has
 * available. If the answer is not a path of its own, it passes the request on.
 */
export function choosePath(work: PathWork, situation: Situation, offered?: FastPath): Path {
  if (offered !== undefined && suits(offered, work, situation)) return offered;
  switch (work.action) {
    case 'schema':
      return 'migration';
    case 'draft':
    case 'analyze':
      return 'reader';
    case 'ticket':
    case 'store-statistics':
      return 'writer';
    case 'replay':
      return 'batch';
    case 'dry-run':
    case 'restore':
      return work.action;
    case 'batch': {
      const reads = work.mode === 'read' || (work.mode === 'deferred' && situation === 'follower');
      return reads && !hasState(situation) ? 'reader' : 'batch';
    }
  }
  if (situation === 'draft') return 'reader';
  if (hasState(situation)) return 'session';
  if (work.action === 'describe') return 'reader';
  const placement = placementOf(classify(work.sql));
  if (placement === 'begin' || placement === 'state') return 'session';
  // A script that begins with a query may go on with a write, so only a follower tries it on a reader.
  const isQuery = work.action === 'statement' || situation === 'follower';
  return placement === 'reader' && isQuery ? 'reader' : 'writer';
}

function hasState(situation: Situation): boolean {
  return situation === 'borrowed' || situation === 'connection';
}

function suits(path: FastPath, work: PathWork, situation: Situation): boolean {
  if (work.action !== 'statement' && work.action !== 'describe') return false;
  const { sqlLength, valueLength } = FAST_PATHS[path];
  if (work.sql.length > sqlLength || situation === 'connection') return false;
  if (work.action === 'describe') {
    return path === (situation === 'borrowed' ? 'consensus-transaction' : 'consensus-read');
  }
  return takes(path, classify(work.sql), situation) && fits(work.parameters, valueLength);
}

/** Whether a fast path runs statements of this kind. */
function takes(path: FastPath, statement: Classification, situation: Situation): boolean {
  const { kind, isDml } = statement;
  switch (path) {
    case 'application-read':
    case 'consensus-read':
      return situation !== 'borrowed' && kind === 'select' && !statement.readsCounters();
    case 'application-transaction':
    case 'consensus-transaction':
      if (situation === 'draft') return true;
      if (situation === 'borrowed') {
        if (isDml || isPlainQuery(statement)) return true;
        return path === 'application-transaction' && savepointOf(statement) !== undefined;
      }
      if (situation !== 'leader' || !isPlainBegin(statement)) return false;
      // Only the leader can let a transaction read first and ask for the write lock later.
      return path === 'consensus-transaction' || takesWriteLock(statement);
  }
}

/** Whether a statement is a SELECT, or a pragma like the `table_info` that Sequelize sends before each of those. */
export function isPlainQuery({ kind, pragma }: Classification): boolean {
  if (kind !== 'pragma') return kind === 'select';
  return pragma !== undefined && pragma.schema === undefined && describesTables(pragma.name);
}

/** Returns the name in a text that is nothing but a SAVEPOINT, RELEASE or ROLLBACK TO. */
export function savepointOf({ kind, control }: Classification): string | undefined {
  const hasName = kind === 'savepoint' || kind === 'release' || kind === 'rollback to';
  return hasName && control?.isAlone === true ? control.name : undefined;
}

/** Whether a text is nothing but a BEGIN without a name. */
export function isPlainBegin({ kind, control }: Classification): boolean {
  return kind === 'begin' && control?.isAlone === true && control.name === undefined;
}

/** Whether a statement is a BEGIN that takes the write lock. BEGIN CONCURRENT does so where it begins no draft. */
export function takesWriteLock({ control }: Classification): boolean {
  return control?.mode !== undefined && control.mode !== 'deferred';
}

function fits(parameters: ExtensionParameters | undefined, valueLength: number): boolean {
  if (parameters?.kind === 'named' && parameters.values.length > NAMED_PARAMETERS) return false;
  let total = 0;
  for (const each of parameters?.values ?? []) {
    const length = lengthOf(Array.isArray(each) ? each[1] : each);
    if (length > valueLength) return false;
    total += length;
  }
  return total <= PARAMETERS_LENGTH;
}

function lengthOf(value: Value): number {
  return typeof value === 'string' || isBytes(value) ? value.length : 0;
}
