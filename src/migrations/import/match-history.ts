import { printable, QuorateError } from '../../common/base/index.ts';
import { quoteIdentifier, quoteText } from '../../common/sql/index.ts';
import type { Migrations } from '../define.ts';
import { compareNumbers } from '../numbers.ts';
import type { StepOrigin } from '../steps.ts';
import { flywayVersion } from './flyway.ts';
import type { ForeignHistory, ForeignMigration } from './foreign-history.ts';

export interface HistoryMatch {
  /** The migrations that count as applied, in the order in which the tool has applied them. */
  readonly names: readonly string[];
  /** Remarks for the user about migrations that the tool has skipped, or applied in another order than the list has. */
  readonly notes: readonly string[];
}

const VERSION = /^\d+(?:[._]\d+)*$/;

interface Known {
  readonly name: string;
  readonly origin: StepOrigin;
}

/** A file that does not have the checksum which the tool has recorded for it. */
interface Edited {
  readonly known: Known;
  readonly applied: ForeignMigration;
}

/**
 * Finds the migrations that a tool has applied among those of an instance. Throws QuorateError HISTORY_MISMATCH if one
 * is missing, or was edited since.
 */
export function matchHistory(history: ForeignHistory, migrations: Migrations): HistoryMatch {
  const known = migrations.program.manifest.entries.map(({ name }): Known => {
    return { name, origin: migrations.step(name)?.origin ?? {} };
  });
  const notes: string[] = [];
  const edited: Edited[] = [];
  const places = new Set<number>();
  let highest = -1;
  for (const each of history.applied) {
    if (each.isBaseline === true) {
      const count = known.filter((entry) => compareVersions(entry, each.version) <= 0).length;
      for (let i = 0; i < count; i++) places.add(i);
      highest = Math.max(highest, count - 1);
      continue;
    }
    const place = positionOf(history, each, known);
    if (isEdited(each, known[place])) edited.push({ known: known[place], applied: each });
    if (place < highest) {
      notes.push(
        `${known[place].name} was applied after ${known[highest].name}, although it is listed before it`,
      );
    }
    highest = Math.max(highest, place);
    for (let i = each.andBefore === true ? 0 : place; i <= place; i++) places.add(i);
  }
  if (highest < 0) {
    const why =
      `${history.tool} has not applied any of these migrations, so no baseline is needed: ` +
      'the application will apply all of them when it starts';
    throw new QuorateError('HISTORY_NOT_FOUND', why);
  }
  for (const { name } of known.filter((_, i) => i < highest && !places.has(i))) {
    notes.push(
      `${history.tool} has skipped ${name}, so it counts as pending; if its changes were made in another way, remove it from the list`,
    );
  }
  if (edited.length > 0)
    throw editedError(history, edited, notes.length === 0 ? known[highest].name : undefined);
  return { names: Array.from(places, (place) => known[place].name), notes };
}

function positionOf(
  history: ForeignHistory,
  each: ForeignMigration,
  known: readonly Known[],
): number {
  const names = [each.name, each.name?.replace(/\.(?:[cm]?[jt]s|sql)$/, '')];
  const named = known.findIndex(({ name }) => names.includes(name));
  if (named >= 0) return named;
  const place = known.findIndex((entry) => hasTimeOrVersion(each, entry));
  if (place >= 0) return place;
  // No migration has the recorded timestamp. Match by file hash, since Drizzle's journal may have been regenerated.
  const again =
    each.when === undefined ? -1 : known.findIndex(({ origin }) => hasDigest(each.digest, origin));
  if (again >= 0) return again;
  const why = `${each.label} is applied, but is missing from the migrations; restore its file under the original name`;
  throw mismatch(history, why);
}

function hasTimeOrVersion({ version, when }: ForeignMigration, known: Known): boolean {
  if (when !== undefined) return known.origin.when === when;
  return compareVersions(known, version) === 0;
}

/** Whether a file has this digest, ignoring line ends, which a checkout on another system may have changed. */
function hasDigest(digest: string | undefined, origin: StepOrigin): boolean {
  const { fileDigest, lineEndDigests = [] } = origin;
  return digest !== undefined && (fileDigest === digest || lineEndDigests.includes(digest));
}

/** Compares a migration's version with a tool's; '001.2' equals '1_2'. NaN if either has no numeric version. */
function compareVersions({ name, origin }: Known, version = ''): number {
  const own = origin.version ?? /^V?(\d+(?:[._]\d+)*)/.exec(name)?.[1];
  if (own === undefined || ![own, version].every((each) => VERSION.test(each))) return Number.NaN;
  return compareNumbers(flywayVersion(own), flywayVersion(version));
}

function isEdited({ digest, crc32 }: ForeignMigration, { origin }: Known): boolean {
  const { fileDigest, flywayChecksum } = origin;
  const bySha = digest !== undefined && fileDigest !== undefined && !hasDigest(digest, origin);
  const byCrc = crc32 !== undefined && flywayChecksum !== undefined && crc32 !== flywayChecksum;
  return bySha || byCrc;
}

/**
 * Flyway's checksum is that of a file with its placeholders, which Quorate cannot read, so such a file has to be edited.
 * `--at` skips the comparison for all files, and so all are named. `last` is undefined if `--at` would record another
 * history than the tool's.
 */
function editedError(
  history: ForeignHistory,
  edited: readonly Edited[],
  last: string | undefined,
): QuorateError {
  const files = edited.map(({ known }) => known.origin.source ?? `the file of ${known.name}`);
  const why =
    files.length === 1
      ? `${files[0]} was edited after it was applied; restore the file`
      : `${files.join(', ')} were edited after they were applied; restore the files`;
  const usual = `${why}, and put the change into a new migration`;
  if (history.tool !== 'flyway') return mismatch(history, usual);
  const updates = edited.map(({ known, applied: { version = '' } }) => {
    return `update ${quoteIdentifier(history.table)} set checksum = ${known.origin.flywayChecksum} where version = ${quoteText(version)}`;
  });
  const remedy =
    last === undefined
      ? `store the new checksums, as flyway repair does: ${updates.join('; ')}`
      : `record the history with --at ${last} (in code, the option \`at\`)`;
  const condition = 'If you have only replaced placeholders with the values that Flyway has used';
  return mismatch(history, `${usual}. ${condition}, ${remedy}`);
}

function mismatch({ table }: ForeignHistory, what: string): QuorateError {
  return new QuorateError('HISTORY_MISMATCH', printable(`${table}: ${what}`));
}
