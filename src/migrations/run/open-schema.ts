import {
  type Database,
  type DeclaredMigrations,
  type SchemaEvent,
  type SchemaOptions,
  schemaAccess,
} from '../../client/index.ts';
import {
  isPromise,
  type Logger,
  QuorateError,
  refuseOtherVersion,
  silent,
} from '../../common/base/index.ts';
import { declarationOf, type ParticipantClaim } from '../../common/migration-rules/index.ts';
import { Migrations } from '../define.ts';
import { noticesOf } from '../inspect/refused-files.ts';
import { asOperator } from '../operate.ts';
import { RecordedHistory } from '../recorded.ts';
import { SchemaClient } from '../schema-client.ts';
import { SchemaMeter } from '../schema-metrics.ts';
import { checkSchemaOptions } from './check-options.ts';
import { Coordinator } from './coordinator.ts';
import { DryRuns } from './dry-runs.ts';
import { EventHub } from './event-hub.ts';
import { sendHeartbeats } from './heartbeats.ts';
import { InstanceHooks } from './instance-hooks.ts';
import { progressLog } from './progress-log.ts';
import { ReadinessCheck } from './readiness-check.ts';
import type { SchemaPlatform } from './reconciliation.ts';
import { reportNewStatements } from './report-new-statements.ts';
import { type RunningSchema, runningSchema } from './running-schema.ts';
import { RunningTemplate } from './template.ts';
import { waitLog } from './wait-log.ts';

/**
 * Starts applying or awaiting a database's migrations in the background. Queries fail with SCHEMA_UNREGISTERED or
 * SCHEMA_TOO_OLD until the leader has accepted the instance's migration list, so await `ready` first.
 */
export function openSchema(
  database: Database,
  options: SchemaOptions,
  identity: Pick<ParticipantClaim, 'id' | 'kind' | 'process'>,
  platform: SchemaPlatform,
): RunningSchema {
  const { clock, random, sink, log = silent, warn = () => undefined } = platform;
  checkSchemaOptions(options);
  const { mode = 'coordinate', release = '', onEvent, databases } = options;
  const boot = `${clock.wallMs().toString(36)}-${Math.floor(random.float() * 2 ** 32).toString(36)}`;
  const migrations = [options.migrations].flat().map(defined);
  if (databases !== undefined) refuseTasks(migrations);
  for (const list of migrations) logNotices(list, log);
  const access = schemaAccess(database);
  const client = new SchemaClient(access);
  // Tag all queries with the migration list right away, before the leader has accepted it. Otherwise an instance that
  // does not wait for `ready` would be mistaken for one that uses no migrations.
  const digests = migrations.map(({ namespace, program }) => [namespace, program.digest] as const);
  const closing = new AbortController();
  access.declaration.update({
    declaration: declarationOf(Object.fromEntries(digests)).id,
    // A call that waits for a migration fails with the error of that migration, as `ready` does.
    whenBehind: untilAborted(closing.signal, () => {
      const { refusal } = coordinator;
      return refusal?.retryable === false ? refusal : undefined;
    }),
  });
  const observer = access.observer();
  asOperator(observer);
  const participant = { ...identity, boot, release };
  // The policy `absent` says for itself how long migrations wait for a node that is gone.
  const heartbeats = identity.kind === 'client' || options.policy?.absent === undefined;
  const meter = new SchemaMeter(clock);
  const listeners = [
    (event: SchemaEvent) => meter.count(event),
    (event: SchemaEvent) => onEvent?.(event),
    (event: SchemaEvent) => sink?.(database.name, event),
    progressLog(log, clock, database.name),
    (event: SchemaEvent) => {
      if (event.kind !== 'failed') return;
      const { code, message } = event.error;
      log('error', `migration ${event.name} failed: ${message}`, { database: database.name, code });
    },
  ];
  const hub = new EventHub(listeners, warn);
  const instance = {
    client,
    clock,
    migrations,
    participant,
    database,
    observer,
    closing,
    onEvent: (event: SchemaEvent) => hub.emit(event),
    poke: () => coordinator.poke(),
  };
  const applies = mode === 'coordinate';
  const template =
    databases === undefined
      ? undefined
      : new RunningTemplate(instance, platform, databases, applies);
  if (template !== undefined) access.context.templates.add(template);
  const dryRuns = new DryRuns(instance);
  const readinessCheck = new ReadinessCheck(instance, dryRuns, databases, log);
  const coordinator: Coordinator = new Coordinator({
    ...platform,
    ...instance,
    mode,
    databases,
    heartbeats,
    history: new RecordedHistory(observer),
    migrationHooks: new InstanceHooks(instance, options, readinessCheck, template),
    dryRuns,
    readinessCheck,
    onWaiting: waitLog(log, clock, database.name),
  });
  reportNewStatements(instance);
  coordinator.start();
  if (heartbeats) sendHeartbeats(instance, platform);
  return runningSchema(instance, coordinator, hub, meter, template);
}

/** Calls `read` until the signal is aborted, and then lets go of it, since a declaration outlasts its instance. */
function untilAborted<T>(signal: AbortSignal, read: () => T): () => T | undefined {
  let current: (() => T) | undefined = read;
  signal.addEventListener('abort', () => {
    current = undefined;
  });
  return () => current?.();
}

/** The lists that have been logged. An application may open thousands of databases with the same one. */
const logged = new WeakSet<Migrations>();

function logNotices(list: Migrations, log: Logger): void {
  if (logged.has(list)) return;
  logged.add(list);
  for (const { name, code, text, fix } of noticesOf(list)) {
    if (code !== 'O7') log('warn', `migration ${name}: ${text}: ${fix}`);
  }
}

/** A task would run for the template alone, and a later contract could then drop data that it has not moved. */
function refuseTasks(migrations: readonly Migrations[]): void {
  const [first] = migrations.flatMap(({ tasks }) => tasks);
  if (first === undefined) return;
  const why =
    'the option schema.databases cannot be combined with tasks, ' +
    `because the task ${first.task.name} would not run for each database. Turn it into a migration, or run it with forEachDatabase`;
  throw new QuorateError('INVALID_ARGUMENT', why);
}

function defined(declared: DeclaredMigrations): Migrations {
  if (declared instanceof Migrations) return declared;
  refuseOtherVersion(declared, 'migrations');
  throw new QuorateError(
    'BAD_MIGRATIONS',
    isPromise(declared)
      ? 'schema.migrations is a promise: write await migrationsFromFolder(…)'
      : 'schema.migrations must be the result of defineMigrations(…) or of await migrationsFromFolder(…)',
  );
}
