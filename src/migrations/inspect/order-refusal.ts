import { QuorateError, shellCommand } from '../../common/base/index.ts';
import type { MigrationDryRun, Swap } from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';

/** Why the order of a pair of migrations may matter. */
export interface Doubt {
  readonly swap: Swap;
  readonly why: string;
}

/** The dry runs of a list on an empty database. The second has the database's order, which a move would give the list. */
export type BothOrders = readonly [
  listed: readonly MigrationDryRun[],
  moved: readonly MigrationDryRun[],
];

/**
 * Returns the error for a list whose order may matter. Moving the overtaken migrations and accepting the order both apply
 * them late, so neither is advised without what that does in the dry run. `open` are the pairs that nothing has accepted.
 */
export function orderRefusal(
  recorded: Migrations,
  applied: ReadonlySet<string>,
  open: readonly Swap[],
  { swap: [first, second], why }: Doubt,
  runs: BothOrders,
): QuorateError {
  const line = recorded.program.line.map(({ name }) => name);
  const overtaken = new Set(recorded.swaps.map(([name]) => name));
  const late = line.filter((name) => overtaken.has(name) && !applied.has(name));
  const accept = shellCommand`quorate migrate accept-order ${[...new Set(open.flat())]}`;
  const cause = `${first} is listed before ${second}, which this database has applied first. The order may matter, because ${why}.`;
  const code = applied.has(first) ? 'SCHEMA_DIVERGED' : 'MIGRATION_OUT_OF_ORDER';
  const refusal = (advice: string): QuorateError => new QuorateError(code, `${cause} ${advice}`);
  const last = line.findLast((name) => applied.has(name));
  const harm = harmOf(late, runs);
  if (harm !== undefined) {
    return refusal(
      `Applied after ${last}, ${harm}. Write or generate it again for the schema that this database has, ` +
        `and list it after ${last}; if another database has applied it, see docs/migrations/hot-fixes.md. ` +
        `To apply it as it is all the same, run ${accept}`,
    );
  }
  if (applied.has(first)) {
    return refusal(
      'If no database has applied them in the listed order, restore the original order. ' +
        `Otherwise make sure that ${first} works after ${second} and undoes none of its changes, and then run ${accept}`,
    );
  }
  const names = late.join(', ');
  const isLast = line.every((name) => applied.has(name) || overtaken.has(name));
  const place = isLast ? 'to the end of the list' : `directly behind ${last}`;
  return refusal(
    `Make sure that ${names} can run after ${last}, without undoing what this database has applied. ` +
      `If no database has applied ${names} yet, move ${late.length === 1 ? 'it' : 'them'} ${place}. ` +
      `Otherwise keep the list, and then run ${accept}`,
  );
}

/** Says what the `late` migrations do in the database's order that they do not in the listed one; undefined = nothing. */
function harmOf(late: readonly string[], [listed, moved]: BothOrders): string | undefined {
  const harms = moved.flatMap(({ name, outcome, message, footprint }) => {
    const usual = listed.find((each) => each.name === name && each.outcome === 'applied');
    // One that fails in the listed order was not written for it.
    if (!late.includes(name) || usual === undefined) return [];
    if (outcome === 'failed') return `${name} fails on an empty database (${message})`;
    const intended = usual.footprint?.changes ?? [];
    const others = footprint?.changes?.filter((change) => !intended.includes(change)) ?? [];
    return others.length === 0 ? [] : `${name} would also make these changes: ${others.join('; ')}`;
  });
  return harms.length === 0 ? undefined : harms.join('; and ');
}
