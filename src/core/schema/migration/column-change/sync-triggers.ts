import type { ColumnChange } from '../../../../common/migration-rules/index.ts';
import { quoteIdentifier, quoteText, sameName } from '../../../../common/sql/index.ts';
import {
  expressionOf,
  type OpenChange,
  objectSql,
  probeSql,
  WRITER_COLUMNS,
} from './open-change.ts';

/*
 * The SQL that keeps the old and the new columns of a table in step. It is ordinary SQL, so any SQLite can run it.
 *
 * A trigger on the table never updates the row itself. It inserts a request into the table `…_sync` and deletes it
 * again, and a BEFORE DELETE trigger there carries the request out. The detour has two effects:
 *
 * - While the row is updated, `…_sync` is not empty. That switches the table's own UPDATE triggers off.
 * - A statement's OR IGNORE or OR FAIL also applies to the INSERTs and UPDATEs of its triggers, and would leave a row
 *   with only one side written. A DELETE has no such clause to pass on, so a conflict aborts the statement.
 *
 * A client that writes back what `SELECT *` has given it sets both sides, and those of the other release may be
 * outdated. The values cannot tell which side is meant, so the writer's own columns count (`WRITER_COLUMNS`).
 */

/** The triggers that a change needs on its table. */
export interface SyncTriggers {
  /** They stand in for NOT NULL, so they must fire after the table's own BEFORE triggers. */
  readonly before: readonly string[];
  /** They must fire before the table's own AFTER triggers, which may read the row or end with RAISE(IGNORE). */
  readonly after: readonly string[];
}

/** The columns of a unique index, each with the collation by which the index compares it. */
export type UniqueKey = readonly (readonly [column: string, collation: string])[];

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
export function matchExpressions(change: ColumnChange, columns: readonly string[]): string {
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

/** `keys` are the unique indexes of the change's table. */
export function syncTriggers(change: OpenChange, keys: readonly UniqueKey[]): SyncTriggers {
  if (change.kind === 'require') return { before: [], after: replacingNull(change) };
  if (change.isFilling) return { before: [], after: notingStaleRows(change) };
  return {
    before: [...refusingNull(change), ...refusingFalseConflicts(change, keys)],
    after: copyingValues(change),
  };
}

/** For a column that becomes NOT NULL: replaces the NULL that older code writes, or leaves that to the fill. */
function replacingNull(change: OpenChange): string[] {
  const isNull = `new.${quoteIdentifier(change.old[0])} is null`;
  const body = change.isFilling ? markStale(change) : requestSync(change, "'to new'");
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
  const outdate = `${requestSync(change, "'reset'")} ${markStale(change)}`;
  const isOlder = writerIs(change, 'older');
  const onInsert = `${refuse} where not ${atDefaults(change, 'new.')} and not ${isOlder}; ${outdate}`;
  const isOutdated = `${hasChanged(change.old)} or (${hasChanged(fresh)} and ${isOlder})`;
  // If the older release has also set its own columns, the new ones were reset before this trigger fires.
  const isMeant = `not ${isOlder} or (not ${atDefaults(change, 'new.')} and ${isAsWritten(change, fresh)})`;
  const isEarly = `${hasChanged(fresh)} and ${notSyncing(change)}`;
  return [
    trigger(change, 'insert', 'after insert', '1', onInsert),
    trigger(change, 'early', updateOf(fresh), isEarly, `${refuse} where ${isMeant}; ${outdate}`),
    trigger(change, 'update', updateOf(change.old), isOutdated, outdate),
  ];
}

/**
 * After the fill, each write computes the columns of the other release (MI14). A trigger knows that one side is set, not
 * whether the other is. So three handle an UPDATE, and fire in the reverse order of the list: the older release has set
 * its columns; else the new columns are set; else the old ones.
 */
function copyingValues(change: OpenChange): string[] {
  const { old } = change;
  const fresh = newNames(change);
  const isOlder = writerIs(change, 'older');
  const [changesOld, changesNew] = [hasChanged(old), hasChanged(fresh)];
  const isNews = `(${changesOld} or ${changesNew}) and ${notSyncing(change)}`;
  const givesBoth = `not ${omitsNewColumns(change)} and not ${omitsOldColumns(change)}`;
  const onInsert = `case when ${insertsOldColumns(change)} then 'to new' else 'to old' end`;
  const newCount = `not ${isOlder} or (not ${changesOld} and ${isAsWritten(change, fresh)})`;
  const oldCount = `${changesOld} and not ${changesNew} and ${notSyncing(change)} and not ${isOlder} and ${isAsWritten(change, old)}`;
  const onOwn = refuseAmbiguous(change, changesNew) + requestSync(change, "'to new'", isOlder);
  const onNew = refuseAmbiguous(change, changesOld) + requestSync(change, "'to old'", newCount);
  return [
    trigger(
      change,
      'insert',
      'after insert',
      '1',
      refuseAmbiguous(change, givesBoth) + requestSync(change, onInsert),
    ),
    trigger(change, 'update_old', updateOf(old), oldCount, requestSync(change, "'to new'")),
    trigger(change, 'update_new', updateOf(fresh), isNews, onNew),
    trigger(change, 'update_older', updateOf(old), isNews, onOwn),
  ];
}

/** Returns a statement that refuses a write of both sides if they disagree and the writer's release is unknown. */
function refuseAmbiguous(change: OpenChange, givesBoth: string): string {
  const fresh = newNames(change);
  const agree = inRow(
    change,
    `(${matchExpressions(change, fresh)} or ${matchExpressions(change, change.old)})`,
  );
  const why = `${change.table}.${change.old.join(', ')} and ${fresh.join(', ')} are both written and disagree, while ${change.migration} is changing the one into the other: write only one side, or open the database with its migrations (option schema)`;
  return `select raise(abort, ${quoteText(why)}) where ${givesBoth} and ${writerIs(change, 'undeclared')} and not ${agree}; `;
}

/**
 * SQLite checks a unique index before an outdated value is corrected. If a release writes back one that another row has
 * by now, OR REPLACE would delete that row, and OR IGNORE would skip the write.
 */
function refusingFalseConflicts(change: OpenChange, keys: readonly UniqueKey[]): string[] {
  const { old, table } = change;
  const fresh = newNames(change);
  const isOlder = writerIs(change, 'older');
  const sides = [
    { suffix: 'taken', own: old, other: fresh, inserts: isOlder, updates: isOlder },
    {
      suffix: 'old_taken',
      own: fresh,
      other: old,
      inserts: `not ${insertsOldColumns(change)}`,
      updates: `not ${isOlder}`,
    },
  ];
  return sides.flatMap(({ suffix, own, other, inserts, updates }) => {
    const isOther = ([column]: UniqueKey[number]): boolean =>
      other.some((each) => sameName(each, column));
    const tests = keys.filter((key) => key.every(isOther)).map(hasSameKey);
    if (tests.length === 0) return [];
    const isSame = own.map(quoteIdentifier).map((each) => `${each} is new.${each}`);
    const conflicts = (writer: string, row: string): string =>
      `${writer} and ${notSyncing(change)} and exists (select 1 from ${quoteIdentifier(table)}
    where (${tests.join(' or ')}) and rowid <> ${row}.rowid and not (${isSame.join(' and ')}))`;
    const why = `${table}.${other.join(', ')} is written with an outdated value that another row has: leave that column out, or read the row again`;
    const refuse = `select raise(abort, ${quoteText(why)});`;
    // Whoever writes, the old columns count in an UPDATE that sets no new one.
    return [
      trigger(change, `insert_${suffix}`, 'before insert', conflicts(inserts, 'new'), refuse),
      trigger(
        change,
        `update_${suffix}`,
        updateOf(fresh, 'before'),
        conflicts(updates, 'old'),
        refuse,
      ),
    ];
  });
}

function hasSameKey(key: UniqueKey): string {
  const tests = key
    .map((names) => names.map(quoteIdentifier))
    .map(([column, collation]) => `${column} = new.${column} collate ${collation}`);
  return `(${tests.join(' and ')})`;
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
  const fresh = newNames(change);
  const isOfOld = insertsOldColumns(change);
  const newCount = `not (${writerIs(change, 'older')} and ${notSyncing(change)})`;
  return [
    refusal('old_null', 'before insert', isOfOld, change.old),
    refusal('new_null', 'before insert', `not ${isOfOld}`, fresh),
    refusal('set_old_null', updateOf(change.old, 'before'), '1', change.old),
    refusal('set_new_null', updateOf(fresh, 'before'), newCount, fresh),
  ].flat();
}

function writerIs(change: OpenChange, writer: keyof typeof WRITER_COLUMNS): string {
  if (change.oldDefaults === undefined) return '0';
  return `((select ${WRITER_COLUMNS[writer]} from ${objectSql(change)}) is null)`;
}

/** Returns a condition that is true if the old columns of an INSERT count. */
function insertsOldColumns(change: OpenChange): string {
  return `(${omitsNewColumns(change)} or ${writerIs(change, 'older')})`;
}

/**
 * Returns a condition that is true if an INSERT has omitted the new columns. It is then treated as one of the old
 * release. That is right for the new release too, since the old and the new defaults are known to correspond.
 */
function omitsNewColumns(change: OpenChange): string {
  return omits(change, newNames(change), change.defaults);
}

function omitsOldColumns(change: OpenChange): string {
  return omits(change, change.old, change.oldDefaults ?? change.old.map(() => 'null'));
}

/** The probe only knows the statement's own INSERT. For that of a trigger, and in plain SQLite, the values must tell. */
function omits(
  change: OpenChange,
  columns: readonly string[],
  defaults: readonly string[],
): string {
  const haveDefaults = have('new.', columns, defaults);
  if (change.lacksProbes) return haveDefaults;
  return `(${haveDefaults} and (select ${probeSql(change, columns)} from ${objectSql(change)}) is not null)`;
}

/** Returns a condition that is true if the new columns have their defaults. `row` is 'new.' in a trigger, else ''. */
export function atDefaults(change: OpenChange, row: 'new.' | ''): string {
  return have(row, newNames(change), change.defaults);
}

function have(row: 'new.' | '', columns: readonly string[], values: readonly string[]): string {
  const tests = columns.map(
    (each, i) => `${row}${quoteIdentifier(each)} collate binary is ${values[i]}`,
  );
  return `(${tests.join(' and ')})`;
}

/** Returns a condition that is true if no earlier trigger has replaced what the statement wrote to `columns`. */
function isAsWritten(change: OpenChange, columns: readonly string[]): string {
  const written = columns.map((each) => `new.${quoteIdentifier(each)}`);
  return inRow(change, have('', columns, written));
}

/** Returns a condition that tests the current row as it is stored now. */
function inRow({ table }: OpenChange, condition: string): string {
  return `exists (select 1 from ${quoteIdentifier(table)} where rowid = new.rowid and ${condition})`;
}

function hasChanged(columns: readonly string[]): string {
  const tests = columns.map(quoteIdentifier).map((each) => {
    return `new.${each} collate binary is not old.${each} or typeof(new.${each}) <> typeof(old.${each})`;
  });
  return `(${tests.join(' or ')})`;
}

/** Returns the statements that have `…_sync` update the current row. `request` is an SQL expression for a `Request`. */
function requestSync(change: OpenChange, request: string, when = '1'): string {
  const sync = objectSql(change, 'sync');
  return `insert into ${sync} select new.rowid, ${request} where ${when}; delete from ${sync};`;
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
