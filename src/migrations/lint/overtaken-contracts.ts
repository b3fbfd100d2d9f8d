import type { MigrationDryRun } from '../../common/migration-rules/index.ts';
import { type Change, changeOf, splitStatements, wordsOf } from '../../common/sql/index.ts';
import type { Migrations } from '../define.ts';
import type { Step } from '../steps.ts';
import { finding, type LintFinding } from './finding.ts';

/**
 * Warns of each contract that a later migration may overtake, if the contract rebuilds a table which that one changes, or writes
 * to a table which that one names. Without a database, nothing says whether the contract is still pending.
 */
export function overtakenContracts(
  migrations: Migrations,
  tried: readonly MigrationDryRun[],
): LintFinding[] {
  const steps = migrations.program.manifest.entries.flatMap(
    ({ name }) => migrations.step(name) ?? [],
  );
  const named = new Map(
    tried.map(({ name, tables = [] }) => [name, tables.map((each) => each.name)]),
  );
  return steps.flatMap((contract) => {
    const { name, kind, origin, after } = contract;
    if (kind !== 'contract' || origin?.isMade) return [];
    const changes = changesOf(contract);
    const old = named.get(name) ?? [];
    const rebuilt = old.filter((table) => rebuilds(changes, table));
    const written = old.filter(
      (table) => !rebuilt.includes(table) && does(changes, table, 'insert', 'update', 'delete'),
    );
    const sharedWith = (later: Step): string[] => [
      ...rebuilt.filter((table) =>
        changesOf(later).some((each) => 'table' in each && each.table === table),
      ),
      ...written.filter((table) => named.get(later.name)?.includes(table)),
    ];
    const last = steps.findLastIndex((each) => each === contract || after?.includes(each.name));
    const overtaking = steps
      .slice(last + 1)
      .filter((each) => !each.after?.includes(name) && sharedWith(each).length > 0);
    if (overtaking.length === 0) return [];
    const names = overtaking.map((each) => each.name).join(', ');
    const tables = [...new Set(overtaking.flatMap(sharedWith))].join(', ');
    const text = `while this contract waits for older instances, ${names} may be applied first. The contract then rebuilds or writes to ${tables}, and may fail or undo that work`;
    const fix =
      `no action is needed if every database applies the contract before ${names} is released. ` +
      `Otherwise write the contract for the later schema and rows, and then list ${names} in its option \`after\``;
    return finding('O4', 'warn', name, text, fix);
  });
}

function changesOf(step: Step): Change[] {
  if (step.step === 'code') return [];
  return splitStatements(step.step === 'sql' ? step.sql : step.run).map((each) =>
    changeOf(wordsOf(each)),
  );
}

function does(
  changes: readonly Change[],
  table: string,
  ...kinds: readonly Change['kind'][]
): boolean {
  return changes.some(
    (each) => kinds.includes(each.kind) && 'table' in each && each.table === table,
  );
}

function rebuilds(changes: readonly Change[], table: string): boolean {
  const isRenamedTo = changes.some((each) => each.kind === 'rename-table' && each.to === table);
  return (
    does(changes, table, 'drop-table', 'rename-table') &&
    (isRenamedTo || does(changes, table, 'create-table'))
  );
}
