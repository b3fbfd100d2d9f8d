import { QuorateError } from '../../../../common/base/index.ts';
import { RESERVED_PREFIX } from '../../../../common/migration-rules/index.ts';
import { foldCase, quoteIdentifier, quoteText } from '../../../../common/sql/index.ts';
import { ACTION, type AuthorizerRequest, type InternalSql } from '../../../engine/index.ts';
import { type ForeignKey, readForeignKeys } from '../catalog.ts';
import { accessRequests } from '../judgement/compile.ts';

const CLEARING = ['SET NULL', 'SET DEFAULT'];

/** An action of a foreign key that deletes rows or clears references. ON UPDATE CASCADE loses nothing. */
export interface Loss {
  readonly key: ForeignKey;
  readonly event: 'DELETE' | 'UPDATE';
  readonly action: string;
}

/** What SQLite compiles into a statement while foreign keys are on. It is all empty if the statement does not compile. */
export interface Writes {
  /** The DELETEs and UPDATEs of the statement itself and of its triggers. */
  readonly own: readonly AuthorizerRequest[];
  /** Those that the actions of foreign keys add. */
  readonly added: readonly AuthorizerRequest[];
  readonly losses: readonly Loss[];
}

/** Compiles a statement with and without foreign keys. The difference is what their actions may do. */
export function writesOf(sql: InternalSql, statement: string): Writes {
  const compiled = (withForeignKeys: boolean): AuthorizerRequest[] =>
    accessRequests(sql.connection, statement, withForeignKeys).filter(
      ({ action }) => action === ACTION.DELETE || action === ACTION.UPDATE,
    );
  const added = compiled(true);
  const own = added.length === 0 ? [] : compiled(false);
  for (const { action, first, second } of own) {
    const at = added.findIndex(
      (each) => each.action === action && each.first === first && each.second === second,
    );
    if (at >= 0) added.splice(at, 1);
  }
  const keys = added.length === 0 ? [] : readForeignKeys(sql);
  const losses = keys.flatMap(lossesOf).filter(({ key, action }) => {
    if (action !== 'CASCADE') return assigns(added, key);
    return added.some(
      (each) => each.action === ACTION.DELETE && foldCase(each.first ?? '') === key.child,
    );
  });
  return { own, added, losses };
}

/** Whether one of the requests updates a referring column of the key. */
export function assigns(requests: readonly AuthorizerRequest[], key: ForeignKey): boolean {
  return requests.some(
    ({ action, first = '', second = '' }) =>
      action === ACTION.UPDATE &&
      foldCase(first) === key.child &&
      key.from.includes(foldCase(second)),
  );
}

export function lossesOf(key: ForeignKey): Loss[] {
  const losses: Loss[] = [];
  const { onDelete, onUpdate } = key;
  if (onDelete === 'CASCADE' || CLEARING.includes(onDelete)) {
    losses.push({ key, event: 'DELETE', action: onDelete });
  }
  if (CLEARING.includes(onUpdate)) losses.push({ key, event: 'UPDATE', action: onUpdate });
  return losses;
}

/** Returns a condition which holds if the key's columns in `row` have the values that the action assigns. */
export function isClearedSql(sql: InternalSql, { key, action }: Loss, row: string): string {
  const conditions = key.from.map((column) => {
    const [[fallback]] =
      sql.texts`select ifnull(dflt_value, 'null') from pragma_table_xinfo(${key.child}, 'main')
      where name = ${column} collate nocase`;
    return `${row}.${quoteIdentifier(column)} is (${action === 'SET DEFAULT' ? fallback : 'null'})`;
  });
  return conditions.join(' and ');
}

export function lossText({ key, event, action }: Loss): string {
  const effect =
    action === 'CASCADE'
      ? `delete rows of ${key.child} that refer`
      : `clear references of ${key.child}.${key.from.join(', ')}`;
  return `ON ${event} ${action} would ${effect} to ${key.writtenParent}`;
}

/**
 * Runs one statement with `execute`, and throws ROWCOUNT_TRIPWIRE as soon as one of these actions hits a row. Temporary
 * triggers notice that: SQLite runs an action once the parent row is gone, and fires the child table's triggers for it.
 * The caller must roll back after any error.
 */
export function refusingLosses<T>(
  sql: InternalSql,
  losses: readonly Loss[],
  remedy: (loss: Loss) => string,
  execute: () => T,
): T {
  const nameOf = (i: number): string => `${RESERVED_PREFIX}loss_${i}`;
  for (const [i, loss] of losses.entries()) executePrivileged(sql, triggerOf(sql, loss, nameOf(i)));
  try {
    const result = execute();
    for (const i of losses.keys()) executePrivileged(sql, `drop trigger temp.${nameOf(i)}`);
    return result;
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    const { cause, statementIndex } = error;
    const hit = losses.find((_, i) => cause instanceof QuorateError && cause.message === nameOf(i));
    if (hit === undefined) throw error;
    const why = `${lossText(hit)}: ${remedy(hit)}`;
    throw new QuorateError('ROWCOUNT_TRIPWIRE', why, { statementIndex });
  }
}

function triggerOf(sql: InternalSql, loss: Loss, name: string): string {
  const { child, parent, from, to } = loss.key;
  const columns = from.map((column) => quoteIdentifier(column));
  const matches = to.map((column, i) => `parent.${quoteIdentifier(column)} = old.${columns[i]}`);
  const conditions = [
    ...columns.map((column) => `old.${column} is not null`),
    `not exists (select 1 from main.${quoteIdentifier(parent)} as parent where ${matches.join(' and ')})`,
  ];
  const deletes = loss.action === 'CASCADE';
  if (!deletes) {
    conditions.push(isClearedSql(sql, loss, 'new'), `not (${isClearedSql(sql, loss, 'old')})`);
  }
  return `create temp trigger ${name} before ${deletes ? 'delete' : 'update'} on main.${quoteIdentifier(child)}
    when ${conditions.join(' and ')} begin select raise(abort, ${quoteText(name)}); end`;
}

function executePrivileged({ connection }: InternalSql, statement: string): void {
  const { privileged } = connection;
  connection.privileged = true;
  try {
    connection.execute(statement, 'names-and-texts');
  } finally {
    connection.privileged = privileged;
  }
}
