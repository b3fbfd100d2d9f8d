import type { EditableCopy } from '../../../backups/index.ts';
import { foldCase, quoteIdentifier, sameName } from '../../../common/sql/index.ts';
import { type Converter, converterFor } from '../values/index.ts';
import type { Column, Table } from './catalog.ts';
import type { Choices } from './choices.ts';
import { comparisonOf } from './comparisons.ts';
import type { Findings } from './findings.ts';

export type Target = EditableCopy['sql'];

const TABLES = `select name from pragma_table_list where schema = 'main' and type = 'table'
  and name not glob 'sqlite_*' and name not glob '__quorate*' and name not glob '_quorate_change_*' order by name`;
const COLUMNS = 'select name, type, hidden <> 0, "notnull" from pragma_table_xinfo(?)';
const PARENTS = 'select distinct "table" from pragma_foreign_key_list(?)';
/** The triggers with which a migration keeps an old and a new column in step. */
const IS_MIGRATING = `select 1 from sqlite_schema where type = 'trigger' and tbl_name = ? collate nocase
  and name glob '_quorate_change_*'`;

export interface ColumnPlan {
  readonly source: Column;
  readonly convert: Converter;
}

/** How a table of PostgreSQL is copied. */
export interface TablePlan {
  readonly source: Table;
  /** The name of the table in the target. */
  readonly name: string;
  readonly columns: readonly ColumnPlan[];
}

export interface Planning {
  readonly target: Target;
  readonly choices: Choices;
  /** Whether the rows that a table has may be deleted. */
  readonly replaces: boolean;
  readonly problems: Findings;
  readonly notes: Findings;
}

/** Finds the target of each table and column. The plan is complete only if no problem is added. */
export function planImport(tables: readonly Table[], planning: Planning): TablePlan[] {
  const { target, problems, notes } = planning;
  const unmatched = new Map(target.texts(TABLES).map(([name]) => [foldCase(name), name]));
  const plans: TablePlan[] = [];
  for (const source of withDistinctNames(tables, problems)) {
    const name = unmatched.get(foldCase(source.name));
    unmatched.delete(foldCase(source.name));
    if (name !== undefined) plans.push(planTable(source, name, planning));
    else problems.add(missingTable(source, tables), `${source.schema}.${source.name}`);
  }
  for (const name of unmatched.values())
    notes.add('unchanged, since nothing was imported into it', name);
  return parentsFirst(plans, target);
}

function missingTable({ oid, parent }: Table, tables: readonly Table[]): string {
  const isShownByParent = tables.some(({ importedApart }) => importedApart.includes(oid));
  const remedy = isShownByParent
    ? `import its rows into ${parent}, which it inherits from, with --omit`
    : 'leave it out with --omit';
  return `the database has no such table. Create it with a migration, or ${remedy}`;
}

/** Returns the first table of each name. SQLite has one schema, and ignores case. */
export function withDistinctNames(tables: readonly Table[], problems: Findings): Table[] {
  const byName = new Map<string, Table>();
  for (const table of tables) {
    const first = byName.get(foldCase(table.name));
    if (first === undefined) byName.set(foldCase(table.name), table);
    else {
      problems.add(
        'these tables would have the same name. Leave one out with --omit SCHEMA.TABLE',
        `${first.schema}.${first.name} and ${table.schema}.${table.name}`,
      );
    }
  }
  return [...byName.values()];
}

function planTable(source: Table, name: string, planning: Planning): TablePlan {
  const { target, choices, problems, notes } = planning;
  if (
    !planning.replaces &&
    target.rows(`select 1 from ${quoteIdentifier(name)} limit 1`).length > 0
  )
    problems.add('the table has rows already. To delete them, pass --replace', name);
  if (target.rows(IS_MIGRATING, name).length > 0)
    problems.add('a migration of the table is unfinished. See quorate migrate status', name);
  if (source.importedApart.length > 0)
    notes.add('lacks the rows of the inheriting tables that were imported on their own', name);

  const unmatched = target.texts(COLUMNS, name).map(([column, type, isGenerated, isRequired]) => ({
    column,
    type,
    isGenerated: isGenerated === '1',
    isRequired: isRequired === '1',
  }));
  const columns = source.columns.flatMap((column): ColumnPlan | [] => {
    const { label, type, format } = column;
    const at = unmatched.findIndex((each) => sameName(each.column, column.name));
    if (at < 0) {
      problems.add('the table has no such column. Add it, or leave it out with --omit', label);
      return [];
    }
    const [found] = unmatched.splice(at, 1);
    if (found.isGenerated) {
      notes.add('not copied, but computed by SQLite', label);
      return [];
    }
    const comparison = comparisonOf(column);
    if (comparison !== undefined) notes.add(comparison, label);
    if (column.sequenceOptions !== null)
      notes.add(`not copied (options of the sequence: ${column.sequenceOptions})`, label);
    if (type.name === 'bpchar')
      notes.add('PostgreSQL ignored the spaces that it may end with', label);
    const count = (what: string): void => notes.add(what, label);
    const convert = converterFor(type, found.type, format, choices, count);
    const isList = choices.tool === 'prisma' && type.kind === 'array';
    if (typeof convert === 'function')
      return { source: isList && found.isRequired ? emptyIfNull(column) : column, convert };
    problems.add(convert.choice, `${label} (${type.name})`);
    return [];
  });
  for (const { column, isGenerated } of unmatched)
    if (!isGenerated) notes.add('filled with its default', `${name}.${column}`);
  return { source, name, columns };
}

/** Prisma leaves a list NULL until it is set, and reads that as an empty list. */
function emptyIfNull(column: Column): Column {
  return { ...column, printed: (value) => `coalesce(${column.printed(value)}, '{}')` };
}

/** Orders the tables as an application would fill them, as far as cycles allow. Triggers of search indexes rely on that. */
function parentsFirst(plans: readonly TablePlan[], target: Target): TablePlan[] {
  const waiting = new Map(plans.map((plan) => [foldCase(plan.name), plan]));
  const ordered: TablePlan[] = [];
  const add = (name: string): void => {
    const plan = waiting.get(foldCase(name));
    if (plan === undefined) return;
    waiting.delete(foldCase(name));
    for (const [parent] of target.texts(PARENTS, name)) add(parent);
    ordered.push(plan);
  };
  for (const { name } of plans) add(name);
  return ordered;
}
