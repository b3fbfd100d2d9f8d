import { type Database, type SchemaEvent, schemaAccess } from '../../client/index.ts';
import { notReady, QuorateError, silent } from '../../common/base/index.ts';
import { inLine, sqlChecksum, TABLES_EXIST } from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';
import { knownEntries, missingEntries } from '../inspect/goal.ts';
import { asOperator } from '../operate.ts';
import { RecordedHistory } from '../recorded.ts';
import { SchemaClient } from '../schema-client.ts';
import { Coordinator } from './coordinator.ts';
import { DryRuns } from './dry-runs.ts';
import { progressLog } from './progress-log.ts';
import type { Instance, SchemaPlatform } from './reconciliation.ts';

/** How far a namespace of a database is migrated. */
interface NamespaceProgress {
  readonly ns: string;
  readonly version: number;
  /** Combined hash of the applied migrations. */
  readonly chain: string;
  /** JSON object whose keys are the names of the applied contracts. */
  readonly contracts: string;
  /** Checksum of the repeatable SQL that ran last, and fingerprint of the schema that it left; '' if none has run. */
  readonly repeatable: string;
  /** The running releases that lack a rename, and the copy of the template's list (`renames/older-releases.ts`). */
  readonly olderReleases: string | null;
  readonly templateReleases: string | null;
}

export type DatabaseProgress = readonly NamespaceProgress[];

const PROGRESS_QUERY = `select ns, version, chain, ifnull(json_extract(x, '$.contracts'), '{}') as contracts,
  ifnull((select value from __quorate_schema_control c where c.ns = s.ns and key = 'repeatable'), '') as repeatable,
  (select value from __quorate_schema_control c where c.ns = '' and key = 'older-releases') as olderReleases,
  (select value from __quorate_schema_control c where c.ns = '' and key = 'template-releases') as templateReleases
  from __quorate_schema_state s order by ns`;
const IS_DECLARED = 'select 1 from __quorate_schema_declaration where id = ?';
const HAS_PAGES = 'select 1 from pragma_page_count where page_count > 0';

/** Reads how far a database with migration tables is migrated. Throws QuorateError. */
export function readProgress(database: Database, signal: AbortSignal): Promise<DatabaseProgress> {
  return database.query<NamespaceProgress>(PROGRESS_QUERY, [], {
    signal,
    consistency: 'linearizable',
    integers: 'number',
  });
}

/** What the databases that follow a template should have. */
export interface TemplateGoal {
  readonly marks: DatabaseProgress;
  /** What the instance declares in the template. */
  readonly declaration: string;
  /** False if the instance leaves migrations to others. Then it only makes its declaration known. */
  readonly applies: boolean;
}

/** The state of a database after `followTemplate`. */
export interface FollowResult {
  /** What requests must declare. It differs from the template's if the database has recorded other checksums. */
  readonly declaration: string;
  /** Why the database lacks a migration of the template; undefined if it has all. */
  readonly error?: QuorateError | undefined;
  /** Whether it lacks only contracts, which no code needs. */
  readonly isUsable: boolean;
}

/**
 * Applies to one database the migrations that its template has, and registers the instance's declaration in it. Costs
 * three short queries if there is nothing to do. Throws QuorateError: DATABASE_NOT_FOUND, and why this code cannot use
 * the database.
 */
export async function followTemplate(
  template: Instance,
  platform: SchemaPlatform,
  name: string,
  goal: TemplateGoal,
): Promise<FollowResult> {
  const { signal } = template.closing;
  const call = { signal, consistency: 'linearizable' } as const;
  const observer = schemaAccess(template.database).observer(name);
  asOperator(observer);
  try {
    if ((await observer.first(TABLES_EXIST, [], call)) !== undefined) {
      const marks = await readProgress(observer, signal);
      const isDeclared =
        (await observer.first(IS_DECLARED, [goal.declaration], call)) !== undefined;
      const isMigrated = template.migrations.every((each) => hasReached(each, marks, goal));
      if (isDeclared && isMigrated && hasOlderReleases(marks, goal)) {
        return { declaration: goal.declaration, isUsable: true };
      }
    } else if ((await observer.first(HAS_PAGES, [], call)) === undefined) {
      const why = `there is no database ${name}: check the name, or create it by opening it once with the option schema`;
      throw new QuorateError('DATABASE_NOT_FOUND', why);
    }
    const followed = await migrate(template, platform, observer, goal);
    if (
      followed.error !== undefined ||
      hasOlderReleases(await readProgress(observer, signal), goal)
    )
      return followed;
    const why = 'the new leader does not know yet which template database this database follows';
    return { ...followed, error: new QuorateError('MIGRATION_BLOCKED', why, { retryable: true }) };
  } finally {
    await observer.close();
  }
}

/** Whether a database keeps old names for the same releases as its template. The leader copies them at a registration. */
function hasOlderReleases([own]: DatabaseProgress, { marks: [wanted] }: TemplateGoal): boolean {
  return own === undefined || own.templateReleases === (wanted?.olderReleases ?? null);
}

function progressIn(
  marks: DatabaseProgress,
  { namespace }: Migrations,
): NamespaceProgress | undefined {
  return marks.find(({ ns }) => ns === namespace);
}

/** Returns the names of the list's migrations that a database has applied. */
function appliedNames(list: Migrations, marks: DatabaseProgress): ReadonlySet<string> {
  const { version = 0, contracts = '{}' } = progressIn(marks, list) ?? {};
  const contracted = JSON.parse(contracts);
  const applied = knownEntries(list).filter(({ name }) => {
    const ordinal = list.program.ordinal(name);
    return ordinal === undefined ? Object.hasOwn(contracted, name) : ordinal <= version;
  });
  return new Set(applied.map(({ name }) => name));
}

/** Whether the template has this list's repeatable SQL. An instance with other SQL must not spread its own. */
function repeatsAsTemplate(list: Migrations, { marks }: TemplateGoal): boolean {
  const { repeatable } = list;
  return (
    repeatable === '' ||
    progressIn(marks, list)?.repeatable.startsWith(sqlChecksum(repeatable)) === true
  );
}

function hasReached(list: Migrations, marks: DatabaseProgress, goal: TemplateGoal): boolean {
  if (!goal.applies) return true;
  const applied = appliedNames(list, marks);
  if ([...appliedNames(list, goal.marks)].some((name) => !applied.has(name))) return false;
  const [own, wanted] = [progressIn(marks, list), progressIn(goal.marks, list)];
  // A build with other comments in its files may have migrated this database, which then needs another declaration.
  if (own?.version === wanted?.version && own?.chain !== wanted?.chain) return false;
  return (
    list.repeatable === '' ||
    !repeatsAsTemplate(list, goal) ||
    own?.repeatable === wanted?.repeatable
  );
}

/** Takes part in the database's migrations for one round of the coordinator. Hooks and policies are the template's. */
async function migrate(
  template: Instance,
  { clock, pauses, random, watchRejections, log = silent }: SchemaPlatform,
  observer: Database,
  goal: TemplateGoal,
): Promise<FollowResult> {
  const access = schemaAccess(observer).observer();
  const wanted = template.migrations.map((list) => {
    return goal.applies ? appliedNames(list, goal.marks) : new Set<string>();
  });
  const migrations = template.migrations.map((list, i) =>
    list.withOwnChecksums().applyingOnly(wanted[i]),
  );
  const repeats = goal.applies && migrations.every((list) => repeatsAsTemplate(list, goal));
  const { id, boot, release } = template.participant;
  const client = new SchemaClient(access);
  let obstacle: QuorateError | undefined;
  const logProgress = progressLog(log, clock, observer.name);
  const coordinator = new Coordinator({
    clock,
    pauses,
    random,
    watchRejections,
    migrations,
    client,
    dryRuns: new DryRuns({ client, clock }),
    // As a client, so that migrations stop waiting for it by themselves if the process dies.
    participant: { id: `${id}-${boot}`, kind: 'client', boot, release },
    mode: repeats ? 'coordinate' : 'wait',
    repeatsAtOnce: repeats,
    hasOneRound: true,
    history: new RecordedHistory(observer),
    readinessCheck: {
      check: () =>
        Promise.resolve(notReady('the database is being migrated to match its template database')),
    },
    onEvent: (event: SchemaEvent) => {
      logProgress(event);
      if (event.kind === 'blocked' || event.kind === 'failed') obstacle = event.error;
      else if (event.kind === 'waiting') {
        obstacle ??= new QuorateError(event.code, event.reason, { retryable: true });
      }
    },
  });
  try {
    for (const [i, { namespace }] of migrations.entries()) coordinator.allow(namespace, wanted[i]);
    coordinator.start();
    await coordinator.nextDecision(template.closing.signal);
    if (coordinator.reports.length === 0) throw obstacle;
    const missing = migrations.flatMap((list, i) => {
      const report = coordinator.report(list.namespace);
      const entries = report === undefined ? [] : missingEntries(list, report);
      return entries.filter(({ name }) => wanted[i].has(name));
    });
    const lacksRepeatable =
      coordinator.reports.every(({ canServe }) => canServe) &&
      coordinator.readiness.state !== 'serving';
    return {
      declaration: access.declared?.declaration ?? goal.declaration,
      error: missing.length > 0 || lacksRepeatable ? obstacle : undefined,
      isUsable: !missing.some(inLine) && !lacksRepeatable,
    };
  } finally {
    await coordinator.close();
    await access.close();
  }
}
