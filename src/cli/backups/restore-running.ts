import {
  isFileSource,
  ownBackups,
  previewTables,
  type RestoreSource,
  type RestoreTarget,
  restoreFromSource,
  sizeRefusalBy,
  withRestoreSource,
} from '../../backups/index.ts';
import {
  checkNewName,
  type DatabaseRestoreOptions,
  type DatabaseRestoreResult,
} from '../../client/index.ts';
import { isNewNameAllowed, namesText, printable, QuorateError } from '../../common/base/index.ts';
import type { ClusterDatabase } from '../../migrations/index.ts';
import { type CommandInput, UsageError } from '../../settings/index.ts';
import { connectionOf, withDatabase } from '../connection-options.ts';
import { isPattern } from '../each-database.ts';
import { pagesText } from '../terminal/page-progress.ts';
import { withWaitingNotice } from '../terminal/waiting-notice.ts';
import { backupChoiceOf } from './backup-choice.ts';
import { confirmReplacement, existingAmong, REPLACEMENT_OPTIONS } from './replacement.ts';
import { type RestoreProgress, withRestoreProgress } from './restore-progress.ts';

/** The options of `quorate restore` that only a running cluster has. */
export const RUNNING_OPTIONS = {
  '--as NEW-NAME': 'restore into a new database, and leave the original unchanged',
  '--replace': 'with --as or --output: replace that database or file if it exists',
  '--table TABLE …':
    'restore only this table, with its indexes, triggers and AUTOINCREMENT counter; may be repeated',
  '--move':
    'import the SQLite file of a stopped application; then rename it to FILE.imported, and leave a placeholder for quorate/register. With NODE_ENV=development and without -s, the command starts the node of ./quorate-data if that is stopped',
  ...REPLACEMENT_OPTIONS,
};

/** What the command line asks to restore. */
export interface RunningRestore {
  /** A SQLite file, or a directory or bucket with backups. */
  readonly from: string;
  readonly only: readonly string[];
  readonly at: RestoreTarget | undefined;
}

/** Runs `quorate restore -s …`. Each database is restored by a transaction of its own. */
export async function restoreIntoCluster(
  input: CommandInput,
  { from, only, at }: RunningRestore,
): Promise<number> {
  const connection = connectionOf(input);
  const options = optionsOf(input, only);
  const wanted = { ...backupChoiceOf(input), only, except: input.list('except'), at };
  const restored: Restored[] = [];
  const describeProgress = (): string =>
    restored.length === 0 ? 'nothing was changed' : `${restored.length} databases were restored`;
  return await withDatabase({ ...connection, database: only[0] }, async (client) => {
    // Find the cluster first, since reading the backups may take long.
    await withWaitingNotice(connection.servers, () => client.cluster.members());
    const own = isFileSource(from) ? undefined : await ownBackups(client.cluster);
    return await withRestoreProgress((signal, progress) => {
      progress.phase = `reading ${from}`;
      // Among several databases, one that is refused must not keep the others from being restored.
      const isSingle = only.length === 1 && !isPattern(only[0]);
      const sizeRefusal = isSingle ? sizeRefusalBy(client, { ...options, signal }) : undefined;
      const build = { signal, sizeRefusal, buildProgress: progress.follow };
      return withRestoreSource(from, { ...wanted, ...own, ...build }, async (source) => {
        const run = { input, client, source, progress, restored, signal };
        const plan = await announce(run, from, options);
        return plan === undefined ? 1 : await restoreAll(run, plan, { ...options, signal });
      });
    }, describeProgress);
  });
}

function optionsOf(input: CommandInput, only: readonly string[]): DatabaseRestoreOptions {
  const as = input.text('as');
  if (as !== undefined && (only.length > 1 || isPattern(only[0]))) {
    throw new UsageError(
      '--as restores a single database under a new name, so --only must name exactly one database',
    );
  }
  if (as !== undefined && !isNewNameAllowed(as)) {
    throw new UsageError(
      `--as: "${as}" is not a valid database name; use only letters, digits, dots, underscores and hyphens`,
    );
  }
  if (as !== undefined) checkNewName(as);
  if (as === undefined && input.has('replace'))
    throw new UsageError('--replace can only be used with --as');
  if (input.list('table')?.includes('')) throw new UsageError('--table needs the name of a table');
  const replace = as === undefined || input.has('replace');
  return {
    as,
    replace,
    tables: input.list('table'),
    allowUnusable: input.has('allow-unusable'),
    repeatMigrations: input.has('repeat-migrations'),
  };
}

/** The result for one database, with the command that brings back what it has replaced. */
type Restored = DatabaseRestoreResult & { readonly undo: string | undefined };

interface RestoreRun {
  readonly input: CommandInput;
  readonly client: ClusterDatabase;
  readonly source: RestoreSource;
  readonly progress: RestoreProgress;
  readonly signal: AbortSignal;
  /** The results so far. */
  readonly restored: Restored[];
}

/** What the operator has been told, and has agreed to. */
interface RestorePlan {
  readonly notes: readonly string[];
  /** Returns the command that undoes the restore of a database which has just been committed; undefined = none. */
  undoOf(result: DatabaseRestoreResult): string | undefined;
}

/** Says what is going to happen, and asks on a terminal if data is replaced. Resolves to undefined for a no. */
async function announce(
  { input, client, source, progress, signal }: RestoreRun,
  from: string,
  options: DatabaseRestoreOptions,
): Promise<RestorePlan | undefined> {
  const { backup, loggedTo, lost = [] } = source;
  const { cluster } = client;
  const { as, tables } = options;
  const targets = as === undefined ? Object.keys(source.databases) : [as];
  const existing = options.replace ? await existingAmong(cluster, targets, signal) : [];
  /** The databases that lose content, each with the tables that do; none = all. */
  const replaced = new Map<string, readonly string[]>();
  const notes = [...source.notes];
  for (const target of existing) {
    const path = as === undefined ? source.databases[target] : Object.values(source.databases)[0];
    progress.phase = `${target}: comparing schemas`;
    const preview = tables && (await previewTables(client, target, path, tables, signal));
    notes.push(...(preview?.warnings ?? []));
    if (preview?.replaced.length !== 0) replaced.set(target, preview?.replaced ?? []);
  }
  const moment = loggedTo === undefined ? undefined : new Date(loggedTo).toISOString();
  if (backup !== undefined && !input.has('json')) {
    progress.print(`backup ${backup}${moment ? `: restoring the state at ${moment}` : ''}`);
  }
  for (const note of notes) progress.warn(note);
  for (const [name, why] of lost) progress.warn(`${name}: BACKUP_DAMAGED: ${why}`);
  if (replaced.size === 0) return { notes, undoOf: () => undefined };
  const origin = moment ? `the state at ${moment}` : backup ? `the backup ${backup}` : from;
  const what = `${replacedText(replaced)} with ${origin}`;
  const [first] = replaced.keys();
  const undo = await confirmReplacement({ input, cluster, progress, signal }, what, first);
  if (undo === undefined) return undefined;
  const undoOf = (result: DatabaseRestoreResult): string | undefined => {
    const own = replaced.get(result.database);
    return own && undo(result, own);
  };
  return { notes, undoOf };
}

function replacedText(replaced: ReadonlyMap<string, readonly string[]>): string {
  const listed = (kind: string, names: readonly string[]): string =>
    `the ${names.length === 1 ? kind : `${names.length} ${kind}s`} ${namesText(names)}`;
  const databases = listed('database', [...replaced.keys()]);
  const tables = [...new Set([...replaced.values()].flat())];
  return tables.length === 0 ? databases : `${listed('table', tables)} in ${databases}`;
}

/** Restores the databases one after another. One that fails does not stop the others. Resolves to the exit code. */
async function restoreAll(
  { input, client, source, progress, restored }: RestoreRun,
  plan: RestorePlan,
  options: DatabaseRestoreOptions,
): Promise<number> {
  const { backup, loggedTo, lost = [] } = source;
  const isJson = input.has('json');
  const names = Object.keys(source.databases);
  const failed = new Map([...lost].map(([name, why]) => [name, `BACKUP_DAMAGED: ${why}`]));
  const isOnlyOne = names.length + failed.size === 1;
  for (const [at, name] of names.entries()) {
    const label = names.length === 1 ? name : `${name} (${at + 1} of ${names.length})`;
    progress.phase = `${label}: checking`;
    try {
      const own = { ...options, progress: progress.pagesOf(label) };
      const result = await restoreFromSource(client, source, name, own);
      const undo = plan.undoOf(result);
      restored.push({ ...result, undo });
      if (!isJson) progress.print(describeResult(result));
      for (const note of result.notes) progress.warn(note);
      if (!isJson && undo !== undefined) progress.warn(`to undo: ${undo}`);
      for (const { table, rows } of result.dangling) {
        progress.warn(
          `${result.database}: table ${table} has ${rowCount(rows)} whose foreign key refers to a missing row; PRAGMA foreign_key_check lists such rows`,
        );
      }
    } catch (error) {
      const isFinal = isOnlyOne || options.signal?.aborted || isClusterDown(error);
      if (isFinal || !(error instanceof QuorateError)) throw error;
      failed.set(name, `${error.code}: ${error.message}`);
      progress.warn(`${name}: ${failed.get(name)}`);
    }
  }
  if (isJson) {
    const notes = [plan, ...restored].flatMap((each) => each.notes);
    const databases = restored.map(({ backup: _b, loggedTo: _l, notes: _n, ...own }) => own);
    progress.print(
      JSON.stringify({ backup, loggedTo, notes, databases, failed: Object.fromEntries(failed) }),
    );
  }
  if (failed.size === 0) return 0;
  if (!isJson) progress.warn(`NOT restored: ${namesText([...failed.keys()])}`);
  return 1;
}

/** Whether the next database would fail in the same way. */
function isClusterDown(error: unknown): boolean {
  return error instanceof QuorateError && ['TIMEOUT', 'NOT_SUPPORTED'].includes(error.code);
}

function describeResult({ database, pages, changedPages, tables }: DatabaseRestoreResult): string {
  const lines = tables.map(
    ({ table, rows }) => `restored table ${table} in ${database}: ${rowCount(rows)}`,
  );
  const whole = `restored ${database}: ${pagesText(pages)}, of which ${pagesText(changedPages)} had to be written`;
  return (lines.length === 0 ? [whole] : lines).map(printable).join('\n');
}

function rowCount(rows: number): string {
  return `${rows} ${rows === 1 ? 'row' : 'rows'}`;
}
