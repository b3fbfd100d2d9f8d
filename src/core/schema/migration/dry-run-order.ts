import {
  inLine,
  type ManifestEntry,
  type MigrationDryRun,
} from '../../../common/migration-rules/index.ts';

/**
 * Whether `contract` migrations (which remove what old code needs) run as early as allowed, or as late as possible. The
 * results of the early order say which migrations must follow a contract.
 */
export type Order = 'early' | { readonly lateAfter: readonly MigrationDryRun[] };

/** Returns the migration that a dry run tries next, among the `pending` ones. */
export function nextInOrder(
  order: Order,
  pending: readonly ManifestEntry[],
  tried: ReadonlyMap<string, MigrationDryRun>,
): ManifestEntry | undefined {
  const due = pending.filter(({ name }) => !tried.has(name));
  const numbered = due.find(inLine);
  if (order === 'early' || numbered === undefined) return due[0];
  const { follows = [] } = order.lateAfter.find(({ name }) => name === numbered.name) ?? {};
  const awaited = follows.find(({ contract }) => !tried.has(contract))?.contract;
  // If the contract is not due, it needs an earlier one.
  return awaited === undefined ? numbered : (due.find(({ name }) => name === awaited) ?? due[0]);
}
