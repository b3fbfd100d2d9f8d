import { type ColumnChange, changeObjectName } from '../../common/migration-rules/index.ts';
import {
  foldCase,
  isBlank,
  quoteIdentifier,
  quoteText,
  sameName,
  tokens,
  unquoted,
} from '../../common/sql/index.ts';
import { plainParts, shapeCheck, textOf, unfinishedCheck } from '../column-change-sql.ts';
import { batchMigration, type Check, type Step, sqlMigration } from '../steps.ts';

/*
 * Serves stored data: databases have recorded the checksums of this SQL, so it must never change. It runs only for
 * column changes that an earlier release began. For all others, the leader derives exact SQL from the table
 * (`core/schema/migration/column-change`).
 */

const BATCH_ROWS = 1000;

/** Returns the migrations NAME, NAME.fill and NAME.drop of a column change. */
export function threeSteps(name: string, parsed: ColumnChange, soakMs: number | undefined): Step[] {
  const { kind, table, fresh } = parsed;
  const [only] = fresh;
  const parts = kind === 'require' ? requiredColumn(parsed) : replacedColumns(parsed);
  const origin = { isMade: true };
  const on = quoteIdentifier(table);
  const prefix = [table, ...fresh.map((each) => each.name)].join('_');
  const trigger = (end: string): string => quoteIdentifier(`${prefix}_${end}`);
  const created = parts.triggers.map(([end, event, when, sets]) => {
    return `create trigger ${trigger(end)} after ${event} on ${on} when ${when} begin
  update ${on} set ${sets} where rowid = new.rowid; end`;
  });
  const dropped = parts.triggers.map(([end]) => `drop trigger ${trigger(end)}`);
  const required = fresh
    .filter(({ isRequired }) => isRequired)
    .map((each) => `alter table ${on} alter column ${quoteIdentifier(each.name)} set not null`);
  const add = [...parts.add, ...created];
  const drop = [...dropped, ...parts.drop, ...required];
  const before = [unfinishedCheck(parsed)];
  if (kind === 'rename') before.push(shapeCheck(parsed, only));
  const first = sqlMigration(name, textOf(add), { kind: 'expand', checks: { before }, origin });
  return [
    first,
    batchMigration(`${name}.fill`, {
      table,
      key: 'rowid',
      rows: BATCH_ROWS,
      run: `update ${on} set ${parts.fill} where rowid > :after and rowid <= :upto and ${parts.isOpen}`,
      verify: `select count(*) from ${on} where ${parts.isOpen}`,
      checks: { after: [filledCheck(parsed)] },
      origin,
    }),
    sqlMigration(`${name}.drop`, textOf(drop), { kind: 'contract', soakMs, origin }),
  ];
}

type Trigger = readonly [name: string, event: string, when: string, sets: string];

interface Parts {
  readonly add: readonly string[];
  readonly triggers: readonly Trigger[];
  /** For filling existing rows: `fill` is the UPDATE's SET list, and `isOpen` selects the rows not yet filled. */
  readonly fill: string;
  readonly isOpen: string;
  readonly drop: readonly string[];
}

/** Returns the SQL for replacing columns: old and new ones coexist for a while, kept in sync by triggers. */
function replacedColumns({ table, old, fresh, values }: ColumnChange): Parts {
  const on = quoteIdentifier(table);
  const names = fresh.map((each) => each.name);
  const isRename = values.size === 0;
  const source = (column: string): string => {
    const other = isRename ? (sameName(column, names[0] ?? '') ? old[0] : names[0]) : undefined;
    return other === undefined ? (values.get(foldCase(column)) ?? '') : quoteIdentifier(other);
  };
  const all = [...old, ...names];
  /** Returns the SET list that computes `columns` from their counterparts. `row` is 'new.' in a trigger, else ''. */
  const sets = (columns: readonly string[], row: string): string =>
    columns.map((c) => `${quoteIdentifier(c)} = ${ofRow(source(c), all, row)}`).join(', ');
  const follows = (columns: readonly string[], row: string): string =>
    columns
      .map((c) => `${row}${quoteIdentifier(c)} is (${ofRow(source(c), all, row)})`)
      .join(' and ');
  const isEmpty = (row: string): string =>
    names.map((c) => `${row}${quoteIdentifier(c)} is null`).join(' and ');
  const list = (columns: readonly string[]): string => columns.map(quoteIdentifier).join(', ');
  const newIsRight = follows(names, 'new.');
  const oldIsRight = follows(old, 'new.');
  const [fromOld, fromNew] = [sets(names, 'new.'), sets(old, 'new.')];
  const indexes = fresh.flatMap(({ name, index }) => {
    return index === undefined ? [] : { name: `${table}_${name}`, index, column: name };
  });
  const [first = ''] = old;
  const [only = ''] = names;
  return {
    add: [
      ...fresh.map((column) => {
        const { type = column.sql, collation = '' } = plainParts(column) ?? {};
        return `alter table ${on} add column ${quoteIdentifier(column.name)} ${type}${collation}`;
      }),
      // Newer code no longer writes the old columns, so they must accept NULL.
      ...old.map((c) => `alter table ${on} alter column ${quoteIdentifier(c)} drop not null`),
      ...indexes.map(({ name, index, column }) => {
        return `create ${index} ${quoteIdentifier(name)} on ${on} (${quoteIdentifier(column)})`;
      }),
    ],
    triggers: [
      ['old_row', 'insert', `${isEmpty('new.')} and not (${newIsRight})`, fromOld],
      ['new_row', 'insert', `not (${isEmpty('new.')}) and not (${newIsRight})`, fromNew],
      // Sync old to new and back, but never echo the other trigger's update: the expressions may not be inverses.
      ['old', `update of ${list(old)}`, `not (${newIsRight}) and not (${oldIsRight})`, fromOld],
      ['new', `update of ${list(names)}`, `not (${oldIsRight}) and not (${newIsRight})`, fromNew],
    ],
    fill: sets(names, ''),
    isOpen: `${isEmpty('')} and not (${follows(names, '')})`,
    // A rename ends by dropping the new column and renaming the old one, so its indexes and constraints survive.
    drop: isRename
      ? [
          ...indexes.map(({ name }) => `drop index ${quoteIdentifier(name)}`),
          `alter table ${on} drop column ${quoteIdentifier(only)}`,
          `alter table ${on} rename column ${quoteIdentifier(first)} to ${quoteIdentifier(only)}`,
        ]
      : old.map((c) => `alter table ${on} drop column ${quoteIdentifier(c)}`),
  };
}

/** Makes a column required, while older code may continue to write NULL. */
function requiredColumn({ fresh: [column], values }: ColumnChange): Parts {
  const own = quoteIdentifier(column.name);
  const fill = `${own} = ${values.get(foldCase(column.name))}`;
  return {
    add: [],
    triggers: [
      ['row', 'insert', `new.${own} is null`, fill],
      ['value', `update of ${own}`, `new.${own} is null`, fill],
    ],
    fill,
    isOpen: `${own} is null`,
    drop: [],
  };
}

/**
 * Returns a check that keeps a leader of an older version from completing a fill that a later version began. It would
 * not start to keep the columns in step.
 */
function filledCheck(change: ColumnChange): Check {
  return {
    sql: `select name from sqlite_schema where name = ${quoteText(changeObjectName(change, 'stale'))}`,
    message:
      "the leader's version of Quorate cannot complete this backfill: upgrade that member, then repair this migration",
  };
}

/** Prefixes the column names in an expression with `row`, such as 'new.', for use in a trigger. */
function ofRow(expression: string, columns: readonly string[], row: string): string {
  if (row === '') return expression;
  let result = '';
  let last = '';
  for (const token of tokens(expression)) {
    const piece = expression.slice(token.start, token.end);
    const isName = token.kind === 'word' || token.kind === 'quoted';
    const name = token.kind === 'quoted' ? unquoted(piece) : piece;
    const isColumn = isName && last !== '.' && columns.some((each) => sameName(each, name));
    result += isColumn ? `${row}${piece}` : piece;
    if (!isBlank(token)) last = piece;
  }
  return result;
}
