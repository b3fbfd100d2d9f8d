import { type SchemaEvent, schemaAccess } from '../../client/index.ts';
import type { AnyDatabase } from '../../client/public.ts';
import { QuorateError, refuseUnknownOptions } from '../../common/base/index.ts';
import { OPERATOR } from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';
import { acceptPastOrder } from '../past-order.ts';
import { historyOf } from '../recorded.ts';
import { SchemaClient } from '../schema-client.ts';
import { type ForeignHistory, type HistoryTool, readHistory } from './foreign-history.ts';
import { matchHistory } from './match-history.ts';

/** Options of `adoptHistory`. */
export interface AdoptOptions {
  /** The migration tool whose history table is read. Default 'auto': the only tool whose table exists. */
  readonly from?: HistoryTool | 'auto' | undefined;
  /** Name of the tool's table, if it is not the usual one. Only together with `from`. */
  readonly table?: string | undefined;
  /** Name of the last migration that the database's schema already includes. No tool's history is read then. */
  readonly at?: string | undefined;
  /** Who decided to adopt the other tool's history. Stored in the audit log, together with `reason`. */
  readonly by?: string | undefined;
  /** Why the history is adopted, for the audit log. */
  readonly reason?: string | undefined;
  /** If true, only reports which migrations would be marked as applied, and writes nothing. */
  readonly dryRun?: boolean | undefined;
}

/** Result of `adoptHistory`, which marks migrations that another tool has run as applied. */
export interface Adoption {
  /** 'already': the same history was adopted before. */
  readonly outcome: 'adopted' | 'already' | 'would-adopt';
  readonly namespace: string;
  /** The migration tool whose history was read; missing if the option `at` named the last applied migration. */
  readonly tool?: HistoryTool;
  readonly table?: string;
  /** The migrations that count as applied, in order. */
  readonly migrations: readonly string[];
  /** Remarks for the user that do not prevent the adoption, such as migrations that were skipped or applied out of order. */
  readonly notes: readonly string[];
}

/**
 * Records the migrations that another tool has applied as the beginning of Quorate's history, without executing them.
 * They keep the tool's order. One that the tool has skipped stays pending, like that of a merged branch.
 * The tool's own table stays. A running instance that failed by trying to apply the first of them again then recovers,
 * even if it uses this `database` handle.
 *
 * Throws QuorateError: HISTORY_NOT_FOUND, HISTORY_AMBIGUOUS, HISTORY_DIRTY, HISTORY_MISMATCH, MIGRATION_UNKNOWN,
 * BASELINE_REFUSED when another history has begun.
 * @example await adoptHistory(database, await migrationsFromFolder('drizzle'), { from: 'drizzle' });
 */
export async function adoptHistory(
  database: AnyDatabase,
  migrations: Migrations,
  options: AdoptOptions = {},
): Promise<Adoption> {
  refuseUnknownOptions('adoptHistory()', options, [
    'from',
    'table',
    'at',
    'by',
    'reason',
    'dryRun',
  ]);
  const { from = 'auto', table, at, by = 'adoption', reason = '', dryRun = false } = options;
  // Connect as an operator's tool, because the instance's own requests are refused until its migrations are applied.
  const observer = schemaAccess(database).observer();
  schemaAccess(observer).declare(OPERATOR);
  const { namespace } = migrations;
  try {
    const found =
      at === undefined
        ? matched(migrations, await readHistory(observer, from, table))
        : upTo(migrations, at);
    const history = await historyOf(observer, namespace);
    const recorded = new Set(history.map(({ name }) => name));
    if (recorded.size > 0) {
      // A name that this list lacks is that of a moved file, which is recorded under its former name.
      const { program } = migrations.asRecorded(history);
      if (found.migrations.every((name) => recorded.has(name) || !program.entry(name))) {
        return { outcome: 'already', namespace, ...found };
      }
      const why =
        `namespace '${namespace}' already has ${recorded.size} applied migrations: ` +
        'the history of another tool can only be imported while no migration is applied';
      throw new QuorateError('BASELINE_REFUSED', why);
    }
    const ordered = inToolOrder(migrations, found.migrations);
    if (dryRun) return { outcome: 'would-adopt', namespace, ...found };
    // Subscribe to schema events before writing the history, so that the instance's reaction to it is not missed.
    const news = database.schema?.watch();
    const version = await record(observer, ordered, found.migrations, { by, reason });
    database.schema?.poke();
    if (news !== undefined && version > 0) await hasSeen(news, namespace);
    return { outcome: 'adopted', namespace, ...found };
  } finally {
    await observer.close();
  }
}

const OTHER_LIST = /^(?:SCHEMA|BAD|PARTICIPANT|MIGRATION_OUT)_/;

/** Waits until the running instance sees the imported history, and so stops failing on already applied migrations. */
async function hasSeen(news: AsyncIterable<SchemaEvent>, namespace: string): Promise<void> {
  for await (const event of news) {
    // An instance whose migration list does not match the imported history is refused for good, so stop waiting.
    if (event.kind === 'refused' && OTHER_LIST.test(event.error.code)) return;
    if (event.kind === 'registered' && event.namespace === namespace && event.version > 0) return;
  }
}

type Found = Omit<Adoption, 'outcome' | 'namespace'>;

function matched(migrations: Migrations, history: ForeignHistory): Found {
  const { names, notes } = matchHistory(history, migrations);
  return { tool: history.tool, table: history.table, migrations: names, notes };
}

function upTo({ namespace, program }: Migrations, at: string): Found {
  const names = program.manifest.entries.map(({ name }) => name);
  const last = names.indexOf(at);
  if (last < 0) {
    throw new QuorateError(
      'MIGRATION_UNKNOWN',
      `there is no migration ${at} in namespace '${namespace}'. Name the last migration that the database already has`,
    );
  }
  return { migrations: names.slice(0, last + 1), notes: [] };
}

/** Returns the list with the `applied` migrations first. Throws HISTORY_MISMATCH if a contract is in the way. */
function inToolOrder(migrations: Migrations, applied: readonly string[]): Migrations {
  const isNumbered = (name: string): boolean => migrations.program.ordinal(name) !== undefined;
  const ordered = migrations.beginningWith(applied.filter(isNumbered));
  const names = ordered.program.manifest.entries.map(({ name }) => name);
  const first = names.slice(0, applied.length);
  if (first.every((name) => applied.includes(name))) return ordered;
  const contracts = names.filter((name) => {
    return !isNumbered(name) && first.includes(name) !== applied.includes(name);
  });
  const why =
    'a baseline cannot skip a contract migration, nor record one that follows a skipped migration: ' +
    `remove the kind from ${contracts.join(', ')} until the baseline is recorded`;
  throw new QuorateError('HISTORY_MISMATCH', why);
}

/** Sends the list to the leader, then marks its first migrations as `applied`. Returns the schema version. */
async function record(
  database: AnyDatabase,
  migrations: Migrations,
  applied: readonly string[],
  decided: { readonly by: string; readonly reason: string },
): Promise<number> {
  const client = new SchemaClient(schemaAccess(database));
  const participant = { id: 'adoption', kind: 'client', boot: 'adoption', release: '' } as const;
  await client.register(participant, [migrations]);
  try {
    await acceptPastOrder(database, migrations, applied, decided);
    const last = migrations.program.manifest.entries[applied.length - 1].name;
    return await client.baseline(migrations, last, decided);
  } finally {
    await client.ask({ op: 'leave', ...participant });
  }
}
