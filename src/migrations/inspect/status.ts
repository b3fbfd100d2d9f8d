import { schemaAccess } from '../../client/index.ts';
import type {
  AnyDatabase,
  AppliedStatus,
  CallOptions,
  Cluster,
  Database,
  NamespaceStatus,
  PendingStatus,
  PlainRow,
  Wait,
} from '../../client/public.ts';
import { ignoreFailure } from '../../common/base/index.ts';
import type { RunningMigration } from '../../common/metrics/public.ts';
import {
  ACCEPTED_ORDER,
  blockers,
  effectiveEntry,
  lastDryRunOf,
  type ManifestEntry,
  type OpenAttempt,
  openTasks,
  type Presence,
  type Program,
  participantStatus,
  pending,
  presenceOf,
  SchemaTables,
  type Situation,
  TABLE_QUERIES,
  TABLES_EXIST,
  waitsOf,
} from '../../common/migration-rules/index.ts';
import { type LeaderView, SchemaClient } from '../schema-client.ts';

const APPLIED_SHOWN = 20;
const HISTORY = `select ns, name, kind, version, by_participant as "by", release, finished_ms as finishedMs, pages
  from __quorate_schema_history order by seq desc`;
type AppliedRow = AppliedStatus & { readonly ns: string };
/** Timeout in ms for asking the leader about the instances, and the members about their work. The status can do without. */
const ASKING_MS = 2_000;
const UNKNOWN_PRESENCE = presenceOf(undefined, undefined, () => undefined);

/** A database together with its cluster, as `connect` returns it. */
export type ClusterDatabase = Database & { readonly cluster: Cluster };

/** Result of `readOverview`: the migration status of each namespace, and what the next migrations wait for. */
export interface SchemaOverview {
  readonly statuses: readonly NamespaceStatus[];
  readonly waits: readonly Wait[];
  /** Failed migrations that `statuses` does not list. Only `readOverviewWithFailures` fills this in. */
  readonly failures?: readonly FailedMigration[];
}

/** A migration whose last attempt failed, and which no running instance tries again. */
export type FailedMigration = Pick<PendingStatus, 'name' | 'attempts' | 'error'> & {
  namespace: string;
};

/** Contents of Quorate's migration bookkeeping tables, and when the leader last heard from each running instance. */
export interface TablesAndPresence {
  readonly tables: SchemaTables;
  readonly presence: Presence;
}

/**
 * Reads the migration bookkeeping tables; undefined if the database has none yet. An attempt that has recorded no outcome
 * counts as failed only if the leader confirms that it has ended (MI18). Throws QuorateError.
 */
export async function readTables(
  database: AnyDatabase,
  options: CallOptions = {},
): Promise<TablesAndPresence | undefined> {
  const exist = await database.query(TABLES_EXIST, [], options);
  if (exist.length === 0) return undefined;
  if (options.consistency === 'local') {
    // A local read must work without a leader, so it uses no transaction. The tables may change between the queries.
    const tables = await tablesOf((sql) => database.query(sql, [], options));
    return { tables: tables.whileRunning(tables.openAttempts), presence: UNKNOWN_PRESENCE };
  }
  const first = await look(database, options, false);
  const open = first.tables.openAttempts;
  if (open.length === 0)
    return { tables: first.tables, presence: first.leader ?? UNKNOWN_PRESENCE };
  // An attempt has ended if it was open both before and after a moment at which the leader was not working on it.
  const { tables, leader } = first.leader ? await look(database, options, true) : first;
  const hasEnded = ({ namespace, name, id }: OpenAttempt): boolean => {
    const isIt = (other?: Omit<OpenAttempt, 'id'>): boolean =>
      other?.namespace === namespace && other.name === name;
    const wasOpen = open.some((each) => isIt(each) && each.id === id);
    return wasOpen && leader !== undefined && !isIt(leader.unsettled);
  };
  const running = tables.openAttempts.filter((attempt) => !hasEnded(attempt));
  return { tables: tables.whileRunning(running), presence: leader ?? UNKNOWN_PRESENCE };
}

/** Asks the leader, and then reads the tables. `leader` is undefined if there is none, or it is busy with the database. */
async function look(
  database: AnyDatabase,
  options: CallOptions,
  afterWrites: boolean,
): Promise<{ readonly tables: SchemaTables; readonly leader: LeaderView | undefined }> {
  const client = new SchemaClient(schemaAccess(database));
  const leader = await client.presence(briefly(options), afterWrites).catch(ignoreFailure);
  const read = { ...options, mode: 'read' } as const;
  const tables = await database.transaction((tx) => tablesOf((sql) => tx.query(sql)), read);
  return { tables, leader: leader ?? undefined };
}

function briefly({ signal, timeoutMs = ASKING_MS }: CallOptions): CallOptions {
  return { signal, timeoutMs: Math.min(timeoutMs, ASKING_MS) };
}

/** Asks the members what they are doing for the database's migrations. Those that do not answer are left out. */
async function runningIn(
  database: AnyDatabase,
  options: CallOptions,
): Promise<readonly RunningMigration[]> {
  if (options.consistency === 'local') return [];
  const cluster = schemaAccess(database).context.cluster();
  const activity = await cluster.activity(briefly(options)).catch(ignoreFailure);
  return activity?.migrations?.filter((each) => each.database === database.name) ?? [];
}

/** Reads the migration bookkeeping tables, which must exist. `ask` runs a query, always on the same snapshot. */
export async function tablesOf(ask: (sql: string) => Promise<PlainRow[]>): Promise<SchemaTables> {
  const tables: unknown[][] = [];
  for (const [table, sql] of Object.entries(TABLE_QUERIES)) {
    tables.push([table, (await ask(sql)).map((row) => Object.values(row))]);
  }
  return new SchemaTables(Object.fromEntries(tables));
}

/**
 * Returns the status of all namespaces or of one, and what the next migrations wait for. Works on any node, and with
 * the consistency 'local' also without a leader. Those of the `suspects` that have failed and are not listed otherwise
 * become `failures`. Other namespaces without history and participants are omitted. Throws QuorateError.
 */
export async function readOverview(
  database: AnyDatabase,
  namespace?: string,
  options: CallOptions = {},
  suspects: readonly Pick<FailedMigration, 'namespace' | 'name'>[] = [],
): Promise<SchemaOverview> {
  const sight = await readTables(database, options);
  if (sight === undefined) return { statuses: [], waits: [] };
  const { tables, presence } = sight;
  const history = await database.query<AppliedRow>(HISTORY, [], options);
  const statuses: NamespaceStatus[] = [];
  const waits: Wait[] = [];
  const failures: FailedMigration[] = [];
  for (const each of new Set([...tables.namespaces, ...suspects.map((one) => one.namespace)])) {
    if (namespace !== undefined && each !== namespace) continue;
    const situation = tables.of(each);
    const next = nextOf(situation);
    const status = statusOf(situation, next, presence, history);
    statuses.push(status);
    waits.push(...next.flatMap((entry) => waitsOf(situation, entry, presence)));
    const names = suspects.filter((one) => one.namespace === each).map(({ name }) => name);
    failures.push(...unlistedFailures(situation, status, names));
  }
  const mayRun = statuses.some(({ pending: open }) => open.length > 0);
  const running = mayRun ? await runningIn(database, options) : [];
  return { statuses: statuses.map((status) => withRunning(status, running)), waits, failures };
}

function unlistedFailures(
  { jobs }: Situation,
  status: NamespaceStatus,
  names: readonly string[],
): FailedMigration[] {
  const listed = new Set([...status.pending, ...status.applied].map(({ name }) => name));
  return names.flatMap((name) => {
    const { attempts = 0, error = '' } = jobs.get(name) ?? {};
    if (error === '' || listed.has(name)) return [];
    return { namespace: status.namespace, name, attempts, error };
  });
}

function withRunning(status: NamespaceStatus, all: readonly RunningMigration[]): NamespaceStatus {
  // A deposed leader may not know yet that a migration is applied.
  const applied = new Set(status.applied.map(({ name }) => name));
  const running = all.filter(
    ({ namespace, name }) => namespace === status.namespace && !applied.has(name),
  );
  return running.length === 0 ? status : { ...status, running };
}

/** Returns the migration status of every namespace: version, pending and applied migrations, and participants. */
export async function schemaStatus(
  database: AnyDatabase,
  options?: CallOptions,
): Promise<readonly NamespaceStatus[]> {
  return (await readOverview(database, undefined, options)).statuses;
}

function activePrograms({ participants, programs }: Situation): Program[] {
  const active = participants.filter(({ state }) => state === 'active');
  return active.flatMap(({ manifest }) => programs.get(manifest) ?? []);
}

/** Returns the next migrations to apply, according to the running instance that declares the most migrations. */
function nextOf(situation: Situation): readonly ManifestEntry[] {
  const size = ({ manifest }: Program): number => manifest.entries.length;
  const [newest] = activePrograms(situation).sort((a, b) => size(b) - size(a));
  const { auto = {} } =
    situation.participants.find(({ manifest }) => manifest === newest?.digest) ?? {};
  return (newest === undefined ? [] : pending(newest, situation.state)).map((entry) => {
    return Object.hasOwn(auto, entry.name) ? { ...entry, auto: auto[entry.name] } : entry;
  });
}

function statusOf(
  situation: Situation,
  next: readonly ManifestEntry[],
  presence: Presence,
  history: readonly AppliedRow[],
): NamespaceStatus {
  const { state, participants, controls } = situation;
  const { namespace, version, floor, phase } = state;
  const open = next.map((entry) => pendingStatus(situation, entry, presence));
  const shown = history.filter(({ ns }) => ns === namespace).slice(0, APPLIED_SHOWN);
  return {
    namespace,
    version,
    floor,
    phase: phase === 'idle' && open.some(isUnderWay) ? 'backfill' : phase,
    participants: participants.map((each) => participantStatus(situation, each, presence)),
    pending: [...open, ...leftBehind(situation, next)],
    applied: shown.map(({ ns: _, ...applied }) => applied),
    controls: Object.fromEntries([...controls].filter(([key]) => !key.startsWith(ACCEPTED_ORDER))),
  };
}

/** Returns half-done backfills (batched updates) that no running instance declares, as after a stopped deployment. */
function leftBehind(situation: Situation, next: readonly ManifestEntry[]): PendingStatus[] {
  const entries = activePrograms(situation).flatMap(({ manifest }) => manifest.entries);
  const known = new Set([...next, ...entries].map(({ name }) => name));
  return [...situation.jobs]
    .filter(([name, { done, online }]) => done > 0 && online === undefined && !known.has(name))
    .map(([name, { attempts, error, done }]) => {
      return { name, kind: 'data', blockedBy: [], attempts, error, done, leftBehind: true };
    });
}

function pendingStatus(
  situation: Situation,
  declared: ManifestEntry,
  presence: Presence,
): PendingStatus {
  const { name } = declared;
  const job = situation.jobs.get(name);
  const { attempts = 0, error = '', done = 0, online, stage, remaining, isAttempting } = job ?? {};
  const entry = effectiveEntry(situation, declared, presence);
  // Only an attempt shows whether a migration without a stated kind is `expand`.
  const isOpen = entry.auto !== undefined && (entry.kind === 'expand' || isAttempting);
  const kind = isOpen ? 'auto' : entry.kind;
  const tasks = openTasks(situation, entry);
  const blockedBy = isAttempting ? [] : blockers(situation, entry).map(({ id }) => id);
  const open = tasks.length === 0 ? {} : { openTasks: tasks };
  const progress = { done, ...(stage && { stage, remaining }), ...(online && { isOnline: true }) };
  return {
    name,
    kind,
    blockedBy,
    ...open,
    attempts,
    error,
    ...(isAttempting && { isAttempting }),
    ...progress,
    trial: lastDryRunOf(situation, name),
  };
}

/** Whether the migration is a backfill that has changed some rows and has no failed attempts. */
function isUnderWay({ kind, done, attempts }: PendingStatus): boolean {
  return kind === 'data' && done > 0 && attempts === 0;
}
