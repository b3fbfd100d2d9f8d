import { must, QuorateError, shellCommand } from '../../common/base/index.ts';
import type { Footprint, MigrationDryRun, Swap } from '../../common/migration-rules/index.ts';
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
  const risks = late.map((name) => riskOf(recorded, name, runs)).join('');
  if (harm !== undefined) {
    return refusal(
      `Applied after ${last}, ${harm}. ${risks}Write or generate it again for the schema that this database has, ` +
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
    `${risks}Make sure that ${names} can run after ${last}, without undoing what this database has applied. ` +
      `If no database has applied ${names} yet, move ${late.length === 1 ? 'it' : 'them'} ${place}. ` +
      `Otherwise keep the list, and then run ${accept}`,
  );
}

/** Says what the `late` migrations do differently in the database's order than in the listed one; undefined = nothing. */
function harmOf(late: readonly string[], [listed, moved]: BothOrders): string | undefined {
  const made = new Set(moved.flatMap(({ footprint }) => footprint?.changes ?? []));
  const harms = moved.flatMap(({ name, outcome, message }) => {
    const intended = footprintIn(listed, name)?.changes;
    // One that fails in the listed order was not written for it.
    if (!late.includes(name) || intended === undefined) return [];
    if (outcome === 'failed') return `${name} fails on an empty database (${message})`;
    const changes = footprintIn(moved, name)?.changes;
    if (changes === undefined) return [];
    const others = changes.filter((change) => !intended.includes(change));
    if (others.length > 0) return `${name} would also make these changes: ${others.join('; ')}`;
    // IF NOT EXISTS leaves another definition of the same name as it is.
    const omitted = intended.filter((change) => !made.has(change));
    return omitted.length === 0
      ? []
      : `${name} would not make these changes: ${omitted.join('; ')}`;
  });
  return harms.length === 0 ? undefined : harms.join('; and ');
}

/** Returns a sentence about what a late migration may lose besides what `harmOf` finds; '' if it can lose nothing. */
function riskOf(recorded: Migrations, name: string, [listed, moved]: BothOrders): string {
  const overtaking = recorded.swaps.flatMap(([first, second]) => (first === name ? second : []));
  const isKnown = (each: string): boolean =>
    recorded.step(each)?.step !== 'code' && footprintIn(moved, each) !== undefined;
  if (footprintIn(listed, name) === undefined || ![name, ...overtaking].every(isKnown))
    return `Quorate could not compare the two orders, and so cannot tell what ${name} would undo. `;
  const { writes } = must(footprintIn(moved, name));
  if (writes.length === 0) return '';
  const tables = writes.includes('*') ? 'any table' : writes.join(', ');
  return `${name} may write to ${tables}, and Quorate cannot tell whether that changes or deletes what was stored by ${overtaking.join(', ')} or its release. `;
}

function footprintIn(run: readonly MigrationDryRun[], name: string): Footprint | undefined {
  return run.find((each) => each.name === name && each.outcome === 'applied')?.footprint;
}
