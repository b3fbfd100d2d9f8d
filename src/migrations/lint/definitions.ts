import {
  defaultRemedy,
  type NeedlessRebuild,
  type TableFacts,
} from '../../common/migration-rules/index.ts';
import type { MigrationDryRun } from '../../common/migration-rules/public.ts';
import { foldCase, sameName } from '../../common/sql/index.ts';
import { whyCannotAdd } from './added-column.ts';
import { finding, type LintFinding } from './finding.ts';

/** Reports the defaults that cannot be right, and the rebuilds that ADD COLUMN could replace. */
export function definitionFindings(tried: MigrationDryRun): LintFinding[] {
  const { name, wrongDefaults = [], needlessRebuilds = [], tables = [] } = tried;
  const defaults = wrongDefaults.map((each) => {
    const level = each.kind === 'json' ? 'error' : 'warn';
    const found = finding('V5', level, name, each.why, defaultRemedy(each));
    return { ...found, table: foldCase(each.table) };
  });
  // The statements would repeat a wrong default.
  const rebuilds = needlessRebuilds
    .filter(({ table }) => !wrongDefaults.some((each) => sameName(each.table, table)))
    .filter((each) => canAdd(each, tables));
  return [...defaults, ...rebuilds.map((each) => addColumnAdvice(name, each))];
}

function canAdd({ table, statements }: NeedlessRebuild, tables: readonly TableFacts[]): boolean {
  const isStrict = tables.find(({ name }) => sameName(name, table))?.isStrict;
  return statements.every((each) => whyCannotAdd(table, isStrict, each, false) === undefined);
}

function addColumnAdvice(
  migration: string,
  { table, statements, isOrderSame }: NeedlessRebuild,
): LintFinding {
  const text = `the rebuild of ${table} copies every row only to add columns, which ADD COLUMN does without copying`;
  const order = isOrderSame
    ? ''
    : ' (the old columns then keep their order, and new ones come last)';
  const fix =
    'unless a database has already applied the migration, replace the rebuild, and the statements that create ' +
    `the table's existing indexes and triggers again${order}, with: ${statements.join('; ')};`;
  return { ...finding('S6', 'info', migration, text, fix), table: foldCase(table) };
}
