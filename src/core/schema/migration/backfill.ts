import { QuorateError, shellCommand, type Value } from '../../../common/base/index.ts';
import {
  type BatchSpecification,
  type ManifestEntry,
  type MigrationProgress,
  namesOf,
} from '../../../common/migration-rules/index.ts';
import { foldCase, formatLiteral, quoteIdentifier, wordsOf } from '../../../common/sql/index.ts';
import type { InternalSql } from '../../engine/index.ts';
import { readCatalog } from './catalog.ts';
import { watchChangedValues } from './checks/changed-values.ts';
import { watchRowCounts } from './checks/row-counts.ts';
import { type BatchEffect, type BatchProgress, type MigrationJob, NOT_STARTED } from './job.ts';
import { changeRows, queryRows, statementFailure } from './query.ts';
import type { SchemaStore } from './store.ts';

/** Maximum number of rows in one batch. */
const ROWS_MAX = 100_000;
/** Lower bound of the keys in a backfill's first batch, if they are numbers. For text keys it is the empty text. */
const BEFORE_NUMBERS = Number.NEGATIVE_INFINITY;
/** Key values that a backfill cannot reach: key ranges exclude their lower bound, and nothing sorts before these. */
const UNREACHABLE_KEYS = { 'is null': 'NULL', "= ''": 'an empty string' };

export interface BatchReport extends MigrationProgress {
  /** True if the backfill is complete and verified. Its migration then counts as applied. */
  readonly complete: boolean;
  readonly rows: number;
  /**
   * Set if the batch has worked on rows that were written after the migration began, and more of those are waiting: how
   * many it has passed, and if that is known, how many are left.
   */
  readonly lag?: { readonly passed: number; readonly left?: number } | undefined;
}

/**
 * Changes the rows whose keys are above `after` and at most `upto`, and returns how many it has changed. If it `compares`,
 * that is 0 unless it has changed something that can affect `verify`.
 */
export type RangeChange = (after: Value, upto: Value, compares: boolean) => number;

/**
 * Runs one batch of a backfill and moves its cursor in one transaction, so each range of keys is processed once (MI11). A pass
 * ends at the highest key that existed when it began, so new rows cannot keep it going forever. If rows then remain,
 * another pass begins. Throws MIGRATION_FAILED, MIGRATION_STUCK, ROWCOUNT_TRIPWIRE, and BACKFILL_INCOMPLETE if a pass
 * changed none of the remaining rows, or cannot reach their keys.
 */
export function runBackfill(
  store: SchemaStore,
  entry: Pick<ManifestEntry, 'name' | 'checksum'>,
  specification: BatchSpecification,
  changeRange: RangeChange,
): BatchReport {
  const { sql } = store;
  const { name } = entry;
  const { verify } = specification;
  const job = store.job(entry);
  const { progress, changed, writes } = resume(sql, job, name, specification);
  if (progress.after === null) refuseKeys(sql, name, specification);
  const range = nextRange(sql, progress, specification);
  // A repeated pass must really change a row. An UPDATE that stores NULL over NULL would match the same rows for ever.
  const compares = changed && progress.done === 0;
  const count = range === undefined ? 0 : changeRange(range.after, range.upto, compares);
  const done = progress.done + count;
  const batches = progress.batches + 1;
  const continueAt = (next: BatchProgress): BatchReport => {
    job.putProgress(next, { changed: changed || count > 0, writes });
    const { repeat } = next;
    const report = { complete: false, rows: count, done: next.done };
    if (repeat === undefined) return report;
    const lag = repeat.followsInserts ? { passed: batchRows(specification) } : undefined;
    return { ...report, stage: 'repeating', remaining: repeat.left, lag };
  };
  if (range?.isOver === false) {
    return continueAt({
      after: range.upto,
      end: range.end,
      done,
      batches,
      repeat: progress.repeat,
    });
  }
  // Check again for NULL or empty keys, which no batch reaches: such rows may have been inserted meanwhile.
  refuseKeys(sql, name, specification);
  const left = verify === undefined ? 0 : Number(queryRows(sql, verify)[0]?.[0] ?? 0);
  if (left === 0) return { complete: true, rows: count, done };
  // Rows still need the backfill. If rows with higher keys were inserted meanwhile, continue with those first.
  const repeat = { left, followsInserts: range?.isLast === false };
  if (range?.isLast === false) return continueAt({ after: range.upto, done, batches, repeat });
  if (done > 0) return continueAt({ ...NOT_STARTED, repeat });
  const why =
    `${name}: the backfill has processed all keys, but its verify query still counts ${left} rows, ` +
    'and the backfill statement changes none of those rows: fix the statement, the verify query or those rows';
  throw new QuorateError('BACKFILL_INCOMPLETE', why);
}

function batchRows({ rows }: BatchSpecification): number {
  return Math.min(Math.max(1, rows), ROWS_MAX);
}

/** Keys of one batch: above `after`, up to `upto`. */
interface KeyRange {
  readonly after: Value;
  readonly upto: Value;
  /** The highest key that existed when this pass over the table began, as an SQL literal. */
  readonly end: string;
  /** True if this batch ends the pass over the table: no key lies above the batch and at or below `end`. */
  readonly isOver: boolean;
  /** True if the table has no key above this batch, not even one inserted since the backfill began. */
  readonly isLast: boolean;
}

/** Returns the key range of the backfill's next batch; undefined if no key is left. */
function nextRange(
  sql: InternalSql,
  { after, end: known }: BatchProgress,
  specification: BatchSpecification,
): KeyRange | undefined {
  const { table, key } = specification;
  const size = batchRows(specification);
  const column = quoteIdentifier(key);
  const from = quoteIdentifier(table);
  const [where, values] = after === null ? ['', []] : [`where ${column} > ?1`, [after]];
  const keys = `select ${column} as k from ${from} ${where} order by ${column} limit ${size}`;
  const ends = sql.first(`select min(k), max(k) from (${keys})`, ...values);
  const [lowest = null, upto = null] = ends ?? [];
  if (upto === null) return undefined;
  // Look up the table's highest key unless an earlier batch of this pass recorded it.
  const end = known ?? formatLiteral(sql.first(`select max(${column}) from ${from}`)?.[0] ?? null);
  const isFree = (limit: string): boolean =>
    !sql.has(`select 1 from ${from} where ${column} > ?1 ${limit} limit 1`, upto);
  return {
    after: after ?? (typeof lowest === 'string' ? '' : BEFORE_NUMBERS),
    upto,
    end,
    isOver: isFree(`and ${column} <= ${end}`),
    isLast: isFree(''),
  };
}

/** Runs the backfill's statement for one key range and returns the number of changed rows. Errors name the range. */
export function runStep(
  sql: InternalSql,
  name: string,
  specification: BatchSpecification,
  { after, upto }: Pick<KeyRange, 'after' | 'upto'>,
  mayLoseRows: readonly string[],
  compares: boolean,
): number {
  const { table, step } = specification;
  const words = new Set([...namesOf(step), foldCase(table)]);
  const catalog = readCatalog(sql, new Set());
  const check = watchRowCounts(sql, catalog, words, mayLoseRows);
  const hasChanged = compares ? watchChangedValues(sql, catalog, specification) : undefined;
  let count: number;
  try {
    count = changeRows(sql, step, after, upto);
  } catch (error) {
    const from = after === BEFORE_NUMBERS || after === '' ? '' : `after ${formatLiteral(after)} `;
    const keys = `keys ${from}up to ${formatLiteral(upto)}`;
    throw statementFailure(error, `${name}: the backfill statement failed for ${keys}`, step);
  }
  check(catalog);
  return hasChanged?.() === false ? 0 : count;
}

/**
 * Returns where a backfill continues. If its SQL was corrected, it restarts at the first key, provided that earlier
 * changes cannot affect the result. Throws MIGRATION_STUCK if that is uncertain and no operator has allowed a restart.
 */
function resume(
  sql: InternalSql,
  job: MigrationJob,
  name: string,
  { table, step, verify }: BatchSpecification,
): BatchEffect & { readonly progress: BatchProgress } {
  const effect = knownEffect(sql, table, step);
  const { earlier } = job;
  if (earlier === undefined || (!earlier.sameText && !earlier.changed)) {
    return { progress: NOT_STARTED, changed: false, writes: effect?.writes };
  }
  const { sameText, changed, mayRestart } = earlier;
  if (sameText) {
    // After a repair, a pass that has changed nothing begins again, since the rows that `verify` counts may have been fixed.
    const restarts = mayRestart && verify !== undefined && job.progress.done === 0;
    return { progress: restarts ? NOT_STARTED : job.progress, changed, writes: earlier.writes };
  }
  const known = earlier.writes !== undefined && effect !== undefined;
  const writes = known ? [...new Set([...earlier.writes, ...effect.writes])] : undefined;
  const read = writes?.filter((column) => effect?.reads.has(column));
  if (read?.length === 0 || mayRestart) return { progress: NOT_STARTED, changed, writes };
  const why =
    read === undefined
      ? 'restarting it may change those rows a second time'
      : `its new SQL reads ${read.join(', ')}, which the backfill writes`;
  const message =
    `${name} was edited after the backfill had already changed rows of ${table}, and ${why}: fix those rows, ` +
    `then restart the backfill from the first key: ${shellCommand`quorate migrate repair ${name}`}`;
  throw new QuorateError('MIGRATION_STUCK', message);
}

/** Returns the columns that a backfill uses; undefined if a trigger, view or generated column may hide some. */
function knownEffect(sql: InternalSql, table: string, step: string): StepEffect | undefined {
  const effect = stepEffect(step);
  const { objects, tables } = readCatalog(sql, new Set());
  const hasUpdateTrigger = objects.some(({ type, table: owner, definition }) => {
    if (type !== 'trigger' || owner !== foldCase(table)) return false;
    const words = namesOf(definition);
    return words.slice(0, words.indexOf('on')).includes('update');
  });
  if (effect === undefined || hasUpdateTrigger) return undefined;
  const columns = [...(tables.get(foldCase(table))?.columns ?? [])];
  const derived = [
    ...columns.flatMap(([name, { formula }]) => (formula ? name : [])),
    ...objects.flatMap(({ type, name }) => (type === 'view' ? name : [])),
  ];
  return derived.some((name) => effect.reads.has(name)) ? undefined : effect;
}

function refuseKeys(sql: InternalSql, name: string, { table, key }: BatchSpecification): void {
  const column = quoteIdentifier(key);
  const from = quoteIdentifier(table);
  for (const [condition, what] of Object.entries(UNREACHABLE_KEYS)) {
    if (!sql.has(`select 1 from ${from} where ${column} ${condition} limit 1`)) continue;
    const why =
      `${name}: a row of ${table} has ${what} in the key column ${key}, so the backfill cannot reach that row: ` +
      'choose another key, such as the primary key';
    throw new QuorateError('BACKFILL_INCOMPLETE', why);
  }
}

/** The columns that a backfill's UPDATE statement writes and may read, as far as its SQL text shows. */
interface StepEffect {
  /** Columns that the backfill's UPDATE assigns to, in lower case. */
  readonly writes: readonly string[];
  /** All words after SET that are not assigned to, in lower case. Any of them may name a column that is read. */
  readonly reads: ReadonlySet<string>;
}

/** Keywords that end the SET clause of an UPDATE. */
const END = /^(where|from|returning)$/;

/** Finds the columns that a backfill's statement writes and may read; undefined unless it is a plain UPDATE. */
function stepEffect(step: string): StepEffect | undefined {
  const words = wordsOf(step).map(({ text }) => text);
  const start = words.indexOf('set') + 1;
  if (words[0] !== 'update' || start === 0) return undefined;
  const writes: string[] = [];
  const reads = new Set<string>();
  /** True where the target column of an assignment is expected: after SET, and after a comma between assignments. */
  let isTarget = true;
  let depth = 0;
  for (const word of words.slice(start)) {
    if (word === '(') depth++;
    else if (word === ')') depth--;
    else if (word === ',') isTarget ||= depth === 0;
    else if (word === '=' && depth === 0) isTarget = false;
    else if (isTarget) writes.push(word);
    else reads.add(word);
    // The SET clause has ended. An infinite depth keeps later commas from being read as the start of an assignment.
    if (depth === 0 && END.test(word)) depth = Number.POSITIVE_INFINITY;
  }
  return { writes, reads };
}
