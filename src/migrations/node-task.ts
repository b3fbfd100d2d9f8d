import type { Database } from '../client/public.ts';
import { refuseUnknownOptions } from '../common/base/index.ts';
import type { TaskScope } from '../common/migration-rules/public.ts';
import { checkedEntry } from './check-definition.ts';

/** The argument of a task's `run` function. */
export interface TaskContext {
  /** The application's own database handle. Its queries wait until the migrations that it needs are applied. */
  readonly database: Database;
  /** Id of the node or client that runs the task. */
  readonly node: string;
  /** Aborted when the application closes its database or node. */
  readonly signal: AbortSignal;
}

/** Work outside of the database that belongs to a migration, for example rebuilding a cache. */
export interface NodeTask {
  readonly step: 'task';
  readonly name: string;
  readonly once: TaskScope;
  readonly run: (context: TaskContext) => Promise<void> | void;
}

/**
 * Declares a task: work outside the database, placed in the list of migrations. The task runs once earlier migrations
 * are applied, on every node (`once: 'node'`; not in clients from `connect`) or in one instance ('cluster'), and is
 * retried until its success is recorded. A `contract` or `breaking` that names the task in `after` waits until it is
 * done everywhere.
 * @example nodeTask('0017_cache', { once: 'node', run: async ({ signal }) => { await rebuildCache(signal); } })
 */
export function nodeTask(name: string, options: Pick<NodeTask, 'once' | 'run'>): NodeTask {
  refuseUnknownOptions('nodeTask()', options, ['once', 'run']);
  return checkedEntry({ step: 'task', name, once: options?.once ?? 'node', run: options?.run });
}
