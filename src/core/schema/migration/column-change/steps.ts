import { QuorateError } from '../../../../common/base/index.ts';
import {
  inLine,
  type ManifestEntry,
  olderParticipants,
  type Program,
  parseColumnChange,
  pending,
} from '../../../../common/migration-rules/index.ts';
import { quoteIdentifier, sameName } from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import type { Catalog } from '../catalog.ts';
import type { SchemaStore } from '../store.ts';
import { alterColumn, asStep, execute } from './alter-column.ts';
import { rejectionOf } from './column-uses.ts';
import { checkTable, compareDefinitions } from './definitions.ts';
import { inexactDependent, refuseOtherInputs, replacedIndexes } from './dependents.ts';
import { hasUnfilledRows } from './fill.ts';
import {
  changedColumns,
  type OpenChange,
  objectSql,
  openChanges,
  probeSql,
  recordSql,
} from './open-change.ts';
import { type NamedChange, REBUILD, refusal } from './refusal.ts';
import { checkValues } from './round-trip.ts';
import { matchExpressions, syncTableSql } from './sync-triggers.ts';
import { arrangeTriggers } from './table-triggers.ts';

/** The migration that is being applied, inside its write transaction. */
interface Applying {
  readonly store: SchemaStore;
  readonly program: Program;
  readonly entry: ManifestEntry;
}

/**
 * The first step of a column change: adds the new columns, and starts to note the rows that older code writes. Throws
 * PRECHECK_FAILED if the change cannot be exact.
 */
export function beginChange({ store, program, entry }: Applying, line: string): void {
  const { sql, namespace } = store;
  const named = { ...parseColumnChange(entry.name, line), migration: entry.name };
  // A contract that comes earlier may still drop what uses the old columns. The instance's dry run includes it.
  const isNextToDrop = pending(program, store.state()).every(inLine);
  const isShared = hasOlderCode(store, entry);
  asStep(sql, named, () => {
    refuseOverlap(named, openChanges(sql));
    checkTable(sql, named);
    const isReplaced = named.kind === 'replace';
    const compared = isReplaced
      ? compareDefinitions(sql, named)
      : { defaults: [], oldDefaults: [], required: [] };
    const record = { namespace, migration: entry.name, line, ...compared };
    const change: OpenChange = { ...named, ...record, isFilling: true };
    if (isReplaced) {
      addColumns(sql, change);
      refuseSimilarNames(sql, change);
      if (isShared) refuseOtherInputs(sql, change);
    }
    const obstacle = inexactDependent(sql, change);
    // A column that becomes NOT NULL is never written by the change if it has no NULL and nobody writes one.
    if (obstacle !== undefined && (isReplaced || isShared || hasUnfilledRows(sql, change))) {
      throw refusal(change, `${obstacle}; remove that dependency first, or ${REBUILD}`);
    }
    if (isReplaced && isNextToDrop) replacedIndexes(sql, change);
    execute(sql, [
      recordSql(change, record),
      `create table ${objectSql(change, 'stale')} (stale_rowid integer primary key)`,
      ...syncTableSql(change),
    ]);
    arrangeTriggers(sql, change.table, openChanges(sql));
  });
}

function refuseOverlap(change: NamedChange, open: readonly OpenChange[]): void {
  const earlier = open.find((other) => {
    const isOld = (column: string): boolean => change.old.some((each) => sameName(each, column));
    return sameName(other.table, change.table) && changedColumns(other).some(isOld);
  });
  if (earlier === undefined) return;
  const why =
    `the earlier column change ${earlier.migration} is not complete: ` +
    'stop the older instances that it is waiting for, then repair this migration';
  throw refusal(change, why);
}

/** A probe folds the case of all letters, so it would take an INSERT into `ärzte` for one into `Ärzte`. */
function refuseSimilarNames(sql: InternalSql, change: OpenChange): void {
  const columns = sql.texts`select name from pragma_table_info(${change.table})`.flat();
  for (const own of changedColumns(change)) {
    const probe = probeSql(change, [own]);
    const other = columns.find(
      (each) => !sameName(each, own) && probeSql(change, [each]) === probe,
    );
    if (other === undefined) continue;
    const why = `the columns ${own} and ${other} differ only in letter case; give one of them another name`;
    throw refusal(change, why);
  }
}

function addColumns(sql: InternalSql, { table, fresh, required }: OpenChange): void {
  const on = quoteIdentifier(table);
  for (const { name, sql: definition, isRequired, index } of fresh) {
    const column = quoteIdentifier(name);
    const notNull = isRequired && !required.includes(name) ? ' not null' : '';
    execute(sql, [`alter table ${on} add column ${column} ${definition}${notNull}`]);
    if (index === undefined) continue;
    execute(sql, [`create ${index} ${quoteIdentifier(`${table}_${name}`)} on ${on} (${column})`]);
  }
}

/**
 * Returns the open change to which a migration belongs as its second or third step. Returns undefined for other
 * migrations, and for a change whose first step has stored no record of it, which is finished with the SQL that is sent.
 */
export function changeOfStep(
  { store, entry }: Omit<Applying, 'program'>,
  step: 'fill' | 'drop',
): OpenChange | undefined {
  if (!entry.name.endsWith(`.${step}`)) return undefined;
  return openChanges(store.sql).find(
    ({ namespace, migration }) =>
      namespace === store.namespace && entry.name === `${migration}.${step}`,
  );
}

/** The third step: drops the old columns and all that kept them in step. Throws PRECHECK_FAILED if that loses data. */
export function finishChange(sql: InternalSql, open: OpenChange): void {
  const change = { ...open, migration: `${open.migration}.drop` };
  const { kind, table, old, fresh } = change;
  asStep(sql, change, () => {
    const indexes = kind === 'replace' ? replacedIndexes(sql, change) : [];
    checkValues(sql, change, '1');
    execute(sql, [`drop view ${objectSql(change)}`]);
    arrangeTriggers(sql, table, openChanges(sql));
    const dropped = kind === 'replace' ? old : [];
    const required = fresh.filter(({ isRequired }) => isRequired);
    execute(sql, [
      `drop table ${objectSql(change, 'sync')}`,
      `drop table if exists ${objectSql(change, 'required')}`,
      ...indexes.map((index) => `drop index ${quoteIdentifier(index)}`),
      ...dropped.map(
        (each) => `alter table ${quoteIdentifier(table)} drop column ${quoteIdentifier(each)}`,
      ),
      ...required.map(({ name }) => alterColumn(table, name, 'set not null')),
    ]);
  });
}

/**
 * Call this after a migration or repeatable SQL has changed the schema. It keeps the open changes from firing the
 * triggers that were just created. Throws PRECHECK_FAILED if the new schema would make an open change inexact.
 */
export function keepChangesExact(store: SchemaStore, migration: string, before: Catalog): void {
  const { sql } = store;
  const changes = openChanges(sql);
  for (const change of changes) {
    if (change.migration !== migration) checkStillExact(store, change, migration, before);
    sql.asUser(() => arrangeTriggers(sql, change.table, changes));
  }
}

function checkStillExact(
  store: SchemaStore,
  change: OpenChange,
  migration: string,
  before: Catalog,
): void {
  const { sql } = store;
  const first = store.named(change.migration);
  const isWritten = change.kind === 'replace' || first === undefined || hasOlderCode(store, first);
  const obstacle = sql.asUser(
    () =>
      missingColumn(sql, change) ?? (isWritten ? inexactDependent(sql, change, before) : undefined),
  );
  if (obstacle === undefined) return;
  const how =
    migration === 'repeatable'
      ? 'adding a breaking migration at the end'
      : 'giving it the kind contract';
  const why =
    `${migration} cannot be applied while ${change.migration} is changing columns of ${change.table}: ${obstacle}; ` +
    `apply it after ${change.migration}.drop, for example by ${how}`;
  throw new QuorateError('PRECHECK_FAILED', why);
}

/** Instances that a breaking migration has locked out do not count. In a dry run, they are still registered. */
function hasOlderCode(store: SchemaStore, first: ManifestEntry): boolean {
  const situation = store.situation();
  const { floor } = situation.state;
  return olderParticipants(situation, first).some(
    ({ manifest }) => (situation.programs.get(manifest)?.max ?? floor) >= floor,
  );
}

/** Describes a table or column of the line that no longer exists. */
function missingColumn(sql: InternalSql, change: OpenChange): string | undefined {
  const columns = changedColumns(change);
  const query = `select ${matchExpressions(change, columns)} from ${quoteIdentifier(change.table)}`;
  return rejectionOf(() => sql.connection.prepare(query)?.release());
}
