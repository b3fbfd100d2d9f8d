import {
  CHANGE_PREFIX,
  type ColumnDefinition,
  columnDefinition,
} from '../../../../common/migration-rules/index.ts';
import { foldCase, quoteIdentifier, sameName } from '../../../../common/sql/index.ts';
import { ACTION, type InternalSql, inSavepoint } from '../../../engine/index.ts';
import { isRejection } from '../query.ts';
import { tableDefinitions } from './column-uses.ts';
import { type ChangeRecord, expressionOf } from './open-change.ts';
import { type NamedChange, REBUILD, refusal } from './refusal.ts';
import { matchExpressions } from './sync-triggers.ts';

/** A table with one row, in which the old and the new column definitions are tried side by side. */
const PROBE = `${CHANGE_PREFIX}probe`;

type Comparison = Pick<ChangeRecord, 'defaults' | 'oldDefaults' | 'required'>;

/** Throws PRECHECK_FAILED unless the table exists, has rowids, and has the old columns as ordinary columns. */
export function checkTable(sql: InternalSql, change: NamedChange): void {
  const { table } = change;
  const [[type, hasRowid] = []] = sql.texts`select type, iif(wr, '', 'yes') from pragma_table_list
    where schema = 'main' and name = ${table} collate nocase`;
  if (type !== 'table') throw refusal(change, `there is no ordinary table ${table}`);
  const hidesRowid = sql.has`select 1 from pragma_table_xinfo(${table}) where name = 'rowid' collate nocase
    and not (pk and not exists (select 1 from pragma_index_list(${table}) where origin = 'pk'))`;
  if (hasRowid === '' || hidesRowid) {
    const what = hidesRowid ? 'has a column named rowid' : 'is a WITHOUT ROWID table';
    throw refusal(change, `${table} ${what}; ${REBUILD}`);
  }
  for (const column of change.old) {
    const found = sql.first`select pk or hidden from pragma_table_xinfo(${table}) where name = ${column} collate nocase`;
    if (found === undefined) throw refusal(change, `${table} has no column ${column}`);
    if (Number(found[0]) === 0) continue;
    throw refusal(change, `${column} is generated or part of the primary key; ${REBUILD}`);
  }
}

/**
 * Compares the definitions of the old and the new columns, before anything is changed. Throws PRECHECK_FAILED if a
 * constraint or default has no successor, or if it would act on the INSERTs of the release that omits its column.
 */
export function compareDefinitions(sql: InternalSql, change: NamedChange): Comparison {
  const { text, parts } = tableDefinitions(sql, change.table);
  const old = change.old.map((column) => {
    const words = parts.find(([first]) => sameName(first.written, column)) ?? [];
    return { ...columnDefinition(text, words), name: column };
  });
  const all = [...old, ...change.fresh];
  for (const { name, hasConflictClause } of all) {
    if (hasConflictClause) throw refusal(change, `${name} has an ON CONFLICT clause; ${REBUILD}`);
  }
  const unique = old.find(({ index }) => index !== undefined);
  if (unique !== undefined) {
    const why = `SQLite cannot drop ${unique.name}, because it has a UNIQUE constraint; ${REBUILD}`;
    throw refusal(change, why);
  }
  const checked = old.find(({ hasCheck }) => hasCheck);
  if (checked !== undefined && !change.fresh.some(({ hasCheck }) => hasCheck)) {
    const why = `the CHECK constraint of ${checked.name} (${checked.sql}) would be lost: add "check (…)" to the definition of ${change.fresh[0].name}`;
    throw refusal(change, why);
  }
  return inSavepoint(sql, () => {
    createProbe(sql, change, all);
    checkForeignKeys(sql, change);
    const defaultOf = ({ name }: ColumnDefinition): string =>
      sql.texts(`select quote(${quoteIdentifier(name)}) from ${PROBE}`)[0][0];
    const required = all.filter((each) => each.isRequired && defaultOf(each) === 'NULL');
    // Without any default, a NOT NULL column makes an INSERT that omits all these columns fail, in both releases.
    const mayBeOmitted = required.length === 0 || all.some((each) => defaultOf(each) !== 'NULL');
    checkExpressions(sql, change);
    if (mayBeOmitted) checkDefaults(sql, change, old);
    return {
      defaults: change.fresh.map(defaultOf),
      oldDefaults: old.map(defaultOf),
      required: required.map(({ name }) => name),
    };
  });
}

/** ADD COLUMN tests the CHECK on the existing row, and refuses a default that is not constant or has a foreign key. */
function createProbe(
  sql: InternalSql,
  change: NamedChange,
  all: readonly ColumnDefinition[],
): void {
  const { connection } = sql;
  connection.execute(`create table ${PROBE} (${PROBE}); insert into ${PROBE} default values`);
  for (const { name, sql: definition } of all) {
    try {
      connection.execute(`alter table ${PROBE} add column ${quoteIdentifier(name)} ${definition}`);
    } catch (error) {
      if (!isRejection(error)) throw error;
      const why =
        `the definition of ${name} (${definition}) does not work while one release omits the column from its INSERT statements: ${error.message}. ` +
        'A default must be constant and cannot be combined with a foreign key. ' +
        `A CHECK constraint may use only its own column, and must accept the default, or NULL if there is none. Otherwise ${REBUILD}`;
      throw refusal(change, why);
    }
  }
  const others = sql.texts`select name from pragma_table_xinfo(${change.table})
    where lower(name) not in (select lower(name) from pragma_table_xinfo(${PROBE}))`;
  for (const [name] of others) {
    connection.execute(`alter table ${PROBE} add column ${quoteIdentifier(name)}`);
  }
}

/** A key's successor has the same parent table and actions. ON UPDATE may differ if it refers to another column. */
function checkForeignKeys(sql: InternalSql, change: NamedChange): void {
  const keys = sql.texts`select f.[from], lower(f."table"), f.on_delete, f.on_update,
      lower(ifnull(f."to", (select name from pragma_table_info(f."table") where pk)))
    from pragma_foreign_key_list(${PROBE}) f`;
  const isOld = ([column]: readonly string[]): boolean =>
    change.old.some((each) => sameName(each, column));
  for (const [column, parent, onDelete, onUpdate, target] of keys.filter(isOld)) {
    const hasSuccessor = keys.some((key) => {
      const isSame = key[1] === parent && key[2] === onDelete;
      return !isOld(key) && isSame && (key[3] === onUpdate || key[4] !== target);
    });
    if (hasSuccessor) continue;
    const actions = Object.entries({ delete: onDelete, update: onUpdate })
      .filter(([, action]) => action !== 'NO ACTION')
      .map(([event, action]) => ` on ${event} ${foldCase(action)}`);
    const clause = `references ${parent} (${target})${actions.join('')}`;
    const why = `the foreign key of ${column} would be lost: add "${clause}" to the definition of ${change.fresh[0].name}`;
    throw refusal(change, why);
  }
}

/** Each expression must compile, and may not read the columns on its own side, which it is meant to compute. */
function checkExpressions(sql: InternalSql, change: NamedChange): void {
  const { connection } = sql;
  for (const side of [change.old, change.fresh.map(({ name }) => name)]) {
    for (const column of side) {
      const read: string[] = [];
      connection.onAccess = ({ action, first, second = '' }): void => {
        if (action === ACTION.READ && first === PROBE) read.push(second);
      };
      try {
        connection.prepare(fromProbe(change, expressionOf(change, column)))?.release();
      } catch (error) {
        if (!isRejection(error)) throw error;
        throw refusal(change, `the expression for ${column} is not valid: ${error.message}`);
      } finally {
        connection.onAccess = undefined;
      }
      const own = side.find((each) => read.some((name) => sameName(name, each)));
      if (own === undefined) continue;
      const why = `the expression for ${column} must not read ${own}: compute the new columns from the old ones, and the old columns from the new ones`;
      throw refusal(change, why);
    }
  }
}

/** An INSERT that omits all these columns may come from either release, so both must mean the same row by it. */
function checkDefaults(
  sql: InternalSql,
  change: NamedChange,
  old: readonly ColumnDefinition[],
): void {
  for (const { name } of [...change.fresh, ...old]) {
    if (sql.count(fromProbe(change, matchExpressions(change, [name]))) === 1) continue;
    const values = `quote(${quoteIdentifier(name)}), quote(${expressionOf(change, name)})`;
    const [[own, computed]] = sql.texts(fromProbe(change, values));
    const hasOldDefault = old.some(
      (each) => sql.count(fromProbe(change, `${quoteIdentifier(each.name)} is not null`)) === 1,
    );
    const remedy =
      hasOldDefault && !change.old.includes(name)
        ? `to keep the old default, add "default ${computed}" to the definition of ${name}`
        : 'make the defaults and the expressions agree';
    const why = `in a row inserted without these columns, the default of ${name} gives ${own}, but its expression gives ${computed}; ${remedy}`;
    throw refusal(change, why);
  }
}

function fromProbe({ table }: NamedChange, expressions: string): string {
  return `select ${expressions} from ${PROBE} as ${quoteIdentifier(table)}`;
}
