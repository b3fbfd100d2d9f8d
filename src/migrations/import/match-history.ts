import { printable, QuorateError } from '../../common/base/index.ts';
import type { Migrations } from '../define.ts';
import { compareNumbers } from '../numbers.ts';
import type { StepOrigin } from '../steps.ts';
import { flywayVersion } from './flyway.ts';
import type { ForeignHistory, ForeignMigration } from './foreign-history.ts';

export interface HistoryMatch {
  /** The migrations that count as applied: a prefix of the program's list. */
  readonly names: readonly string[];
  /** Remarks for the user about migrations that the tool applied in another order than the list has. */
  readonly notes: readonly string[];
}

interface Known {
  readonly name: string;
  readonly origin: StepOrigin;
}

/**
 * Finds the migrations that a tool has applied among those of a program. Throws QuorateError HISTORY_MISMATCH if one is
 * missing, was edited since, or is applied although an earlier one is not.
 */
export function matchHistory(history: ForeignHistory, migrations: Migrations): HistoryMatch {
  const known = migrations.program.manifest.entries.map(({ name }): Known => {
    return { name, origin: migrations.step(name)?.origin ?? {} };
  });
  const notes: string[] = [];
  const places = new Set<number>();
  let highest = -1;
  for (const each of history.applied) {
    if (each.isBaseline === true) {
      const count = known.filter((entry) => isUpTo(each, entry)).length;
      for (let i = 0; i < count; i++) places.add(i);
      highest = Math.max(highest, count - 1);
      continue;
    }
    const place = placeOf(history, each, known);
    if (place < highest) {
      notes.push(
        `${known[place].name} was applied after ${known[highest].name}; the list says before`,
      );
    }
    highest = Math.max(highest, place);
    for (let i = each.andBefore === true ? 0 : place; i <= place; i++) places.add(i);
  }
  const missing = known.findIndex((_, i) => i <= highest && !places.has(i));
  if (missing >= 0) {
    const why = `${known[missing].name} is not applied, and ${known[highest].name} after it is; apply it with ${history.tool}, or take it out of the list`;
    throw mismatch(history, why);
  }
  if (highest >= 0) return { names: known.slice(0, highest + 1).map(({ name }) => name), notes };
  const why = `${history.tool} has applied none of these migrations: there is nothing to take over, the first copy begins with the first`;
  throw new QuorateError('HISTORY_NOT_FOUND', why);
}

function placeOf(history: ForeignHistory, each: ForeignMigration, known: readonly Known[]): number {
  const place = known.findIndex((entry) => isSame(each, entry));
  if (place >= 0) {
    refuseEdited(history, each, known[place]);
    return place;
  }
  // Fall back on the file's hash: Drizzle's journal may have been regenerated with other timestamps.
  const again =
    each.when === undefined ? -1 : known.findIndex(({ origin }) => hasDigest(each.digest, origin));
  if (again >= 0) return again;
  const why = `${each.label} is applied and not among the migrations; restore its file under the name that it had`;
  throw mismatch(history, why);
}

function isSame({ name, version, when }: ForeignMigration, { name: own, origin }: Known): boolean {
  if (name !== undefined && (own === name || own === withoutEnding(name))) return true;
  if (when !== undefined) return origin.when === when;
  return version !== undefined && plain(version) === plain(origin.version ?? leading(own));
}

/** Whether a file has this digest, ignoring line ends, which a checkout on another system may have changed. */
function hasDigest(digest: string | undefined, origin: StepOrigin): boolean {
  const { fileDigest, lineEndDigests = [] } = origin;
  return digest !== undefined && (fileDigest === digest || lineEndDigests.includes(digest));
}

function isUpTo({ version = '' }: ForeignMigration, { name, origin }: Known): boolean {
  const own = origin.version ?? leading(name);
  if (own === '' || !/^\d+(?:[._]\d+)*$/.test(version)) return false;
  return compareNumbers(flywayVersion(own), flywayVersion(version)) <= 0;
}

function refuseEdited(
  history: ForeignHistory,
  { digest, crc32 }: ForeignMigration,
  { name, origin }: Known,
): void {
  const { fileDigest, flywayChecksum } = origin;
  const bySha = digest !== undefined && fileDigest !== undefined && !hasDigest(digest, origin);
  const byCrc = crc32 !== undefined && flywayChecksum !== undefined && crc32 !== flywayChecksum;
  if (!bySha && !byCrc) return;
  const [theirs, ours] = bySha ? [digest, fileDigest] : [crc32, flywayChecksum];
  const why = `the file of ${name} was edited after it was applied (checksum ${ours}, recorded ${theirs}); restore it, and make a new migration of the change`;
  throw mismatch(history, why);
}

function withoutEnding(name: string): string {
  return name.replace(/\.(?:[cm]?[jt]s|sql)$/, '');
}

function leading(name: string): string {
  return /^V?(\d+(?:[._]\d+)*)/.exec(name)?.[1] ?? '';
}

/** Versions such as '001.2' and '1_2' are equal. */
function plain(version: string): string {
  const parts = version.split(/[._]/).map((part) => part.replace(/^0+(?=\d)/, ''));
  while (parts.length > 1 && parts.at(-1) === '0') parts.pop();
  return parts.join('.');
}

function mismatch({ table }: ForeignHistory, what: string): QuorateError {
  return new QuorateError('HISTORY_MISMATCH', printable(`${table}: ${what}`));
}
