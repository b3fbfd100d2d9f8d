import type { ColumnChange } from '../../../../common/migration-rules/index.ts';
import { quoteIdentifier, quoteText } from '../../../../common/sql/index.ts';
import { changedColumns, expressionOf, type OpenChange, objectSql } from './open-change.ts';

/*
 * The SQL that keeps the old and the new columns of a table in step. It is ordinary SQL, so any SQLite can run it.
 *
 * A trigger on the table never updates the row itself. It inserts a request into the table `…_sync` and deletes it
 * again, and a BEFORE DELETE trigger there carries the request out. The detour has two effects:
 *
 * - While the row is updated, `…_sync` is not empty. That switches the table's own UPDATE triggers off.
 * - A statement's OR IGNORE or OR FAIL also applies to the INSERTs and UPDATEs of its triggers, and would leave a row
 *   with only one side written. A DELETE has no such clause to pass on, so a conflict aborts the statement.
 */

/** The triggers that a change needs on its table. */
export interface SyncTriggers {
  /** They stand in for NOT NULL, so they must fire after the table's own BEFORE triggers. */
  readonly before: readonly string[];
  /** They must fire before the table's own AFTER triggers, which may read the row or end with RAISE(IGNORE). */
  readonly after: readonly string[];
}

/** What is asked of `…_sync`: to compute the new columns, to compute the old ones, or to empty the new ones. */
type Request = 'to new' | 'to old' | 'reset';

/** Returns a condition that is true unless the change itself is writing. */
export function notSyncing(change: OpenChange): string {
  return `not exists (select 1 from ${objectSql(change, 'sync')})`;
}

/** Returns the SET list that computes `columns` from their counterparts. */
export function assignments(change: OpenChange, columns: readonly string[]): string {
  return columns
    .map((each) => `${quoteIdentifier(each)} = ${expressionOf(change, each)}`)
    .join(', ');
}

/** Returns a condition that is true for the rows in which `columns` have the values of their expressions. */
export function follow(change: ColumnChange, columns: readonly string[]): string {
  // The unary plus takes the expression's affinity away, so it is converted as if it were stored in the column.
  const tests = columns.map(
    (each) => `${quoteIdentifier(each)} collate binary is +${expressionOf(change, each)}`,
  );
  return `(${tests.join(' and ')})`;
}

export function newNames({ fresh }: OpenChange): readonly string[] {
  return fresh.map(({ name }) => name);
}

/** Returns the statements that create the table `…_sync` with its triggers. */
export function syncTableSql(change: OpenChange): readonly string[] {
  const sync = objectSql(change, 'sync');
  const fresh = newNames(change);
  const resets = fresh.map((each, i) => `${quoteIdentifier(each)} = ${change.defaults[i]}`);
  const carriesOut = (request: Request, sets: string): string =>
    `create trigger ${objectSql(change, request.replace(' ', '_'))} before delete on ${sync}
  when old.sync_request = '${request}' begin
  update or abort ${quoteIdentifier(change.table)} set ${sets} where rowid = old.sync_rowid; end`;
  const table = `create table ${sync} (sync_rowid integer, sync_request text)`;
  const toNew = carriesOut('to new', assignments(change, fresh));
  if (change.kind === 'require') return [table, toNew];
  const toOld = carriesOut('to old', assignments(change, change.old));
  return [table, toNew, toOld, carriesOut('reset', resets.join(', '))];
}

/** Returns the statement that creates `…_required`. Inserting NULL there fails as it would in the column itself. */
export function requiredTableSql(change: OpenChange): string {
  const columns = change.required.map((each) => `${quoteIdentifier(each)} not null`);
  return `create table ${objectSql(change, 'required')} (${columns.join(', ')})`;
}

export function syncTriggers(change: OpenChange): SyncTriggers {
  if (change.kind === 'require') return { before: [], after: replacingNull(change) };
  if (change.isFilling) return { before: [], after: notingStaleRows(change) };
  return { before: refusingNull(change), after: copyingValues(change) };
}

/** For a column that becomes NOT NULL: replaces the NULL that older code writes, or leaves that to the fill. */
function replacingNull(change: OpenChange): string[] {
  const isNull = `new.${quoteIdentifier(change.old[0])} is null`;
  const body = change.isFilling ? markStale(change) : ask(change, "'to new'");
  return [
    trigger(change, 'insert', 'after insert', isNull, body),
    trigger(change, 'update', updateOf(change.old), `${isNull} and ${notSyncing(change)}`, body),
  ];
}

/**
 * During the fill, a write only marks its row for the next batch. It evaluates no expression and meets no new
 * constraint, so a fill that fails leaves nothing that could make a statement of the old release fail.
 */
function notingStaleRows(change: OpenChange): string[] {
  const fresh = newNames(change);
  const why = `${change.table}.${fresh.join(', ')} cannot be written until ${change.migration}.fill is complete`;
  const refuse = `select raise(abort, ${quoteText(why)})`;
  // An outdated value is removed, because a foreign key or a unique index would still act on it.
  const outdate = `${ask(change, "'reset'")} ${markStale(change)}`;
  const onInsert = `${refuse} where not ${omitsNewColumns(change)}; ${outdate}`;
  return [
    trigger(change, 'insert', 'after insert', '1', onInsert),
    trigger(change, 'update', updateOf(change.old), hasChanged(change.old), outdate),
    trigger(change, 'early', updateOf(fresh), notSyncing(change), `${refuse};`),
  ];
}

/** After the fill, each write computes the columns of the other release. If it sets both, the new columns count. */
function copyingValues(change: OpenChange): string[] {
  const all = changedColumns(change);
  const onInsert = `case when ${omitsNewColumns(change)} then 'to new' else 'to old' end`;
  const onUpdate = `case when ${hasChanged(newNames(change))} then 'to old' else 'to new' end`;
  const isNews = `${hasChanged(all)} and ${notSyncing(change)}`;
  return [
    trigger(change, 'insert', 'after insert', '1', ask(change, onInsert)),
    trigger(change, 'update', updateOf(all), isNews, ask(change, onUpdate)),
  ];
}

/**
 * Stands in for NOT NULL, with the same error code and under the statement's own conflict clause: inserting NULL into
 * `…_required` fails, unless the clause is OR IGNORE, in which case the row is skipped.
 */
function refusingNull(change: OpenChange): string[] {
  const { required } = change;
  const refusal = (suffix: string, event: string, when: string, columns: readonly string[]) => {
    const tested = required.filter((each) => columns.includes(each));
    if (tested.length === 0) return [];
    const value = (column: string): string => `new.${quoteIdentifier(column)}`;
    const hasNull = tested.map((each) => `${value(each)} is null`).join(' or ');
    const values = required.map((each) => (tested.includes(each) ? value(each) : '0'));
    const body = `insert into ${objectSql(change, 'required')} values (${values.join(', ')}); select raise(ignore);`;
    return trigger(change, suffix, event, `${when} and (${hasNull})`, body);
  };
  const all = changedColumns(change);
  const isOfOld = omitsNewColumns(change);
  return [
    refusal('old_null', 'before insert', isOfOld, change.old),
    refusal('new_null', 'before insert', `not ${isOfOld}`, newNames(change)),
    refusal('set_null', updateOf(all, 'before'), '1', all),
  ].flat();
}

/**
 * Returns a condition that is true if an INSERT has left the new columns at their defaults. It is then treated as one of
 * the old release. That is right for the new release too, since the old and the new defaults are known to correspond.
 */
function omitsNewColumns(change: OpenChange): string {
  return atDefaults(change, 'new.');
}

/** Returns a condition that is true if the new columns have their defaults. `row` is 'new.' in a trigger, else ''. */
export function atDefaults(change: OpenChange, row: 'new.' | ''): string {
  const tests = newNames(change).map(
    (each, i) => `${row}${quoteIdentifier(each)} collate binary is ${change.defaults[i]}`,
  );
  return `(${tests.join(' and ')})`;
}

function hasChanged(columns: readonly string[]): string {
  const tests = columns.map(quoteIdentifier).map((each) => {
    return `new.${each} collate binary is not old.${each} or typeof(new.${each}) <> typeof(old.${each})`;
  });
  return `(${tests.join(' or ')})`;
}

/** Returns the statements that have `…_sync` update the current row. `request` is an SQL expression for a `Request`. */
function ask(change: OpenChange, request: string): string {
  const sync = objectSql(change, 'sync');
  return `insert into ${sync} values (new.rowid, ${request}); delete from ${sync};`;
}

function markStale(change: OpenChange): string {
  const stale = objectSql(change, 'stale');
  return `insert into ${stale} select new.rowid where not exists (select 1 from ${stale} where stale_rowid = new.rowid);`;
}

function updateOf(columns: readonly string[], time = 'after'): string {
  return `${time} update of ${columns.map(quoteIdentifier).join(', ')}`;
}

/** Returns a CREATE TRIGGER statement in the form in which SQLite stores it. */
function trigger(change: OpenChange, suffix: string, event: string, when: string, body: string) {
  return `CREATE TRIGGER ${objectSql(change, suffix)} ${event} on ${quoteIdentifier(change.table)}
  when ${when} begin
  ${body} end`;
}
