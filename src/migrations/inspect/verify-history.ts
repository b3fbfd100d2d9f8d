import { chainOf, EMPTY_CHAIN } from '../../common/migration-rules/index.ts';
import { isMisread, type Migrations } from '../define.ts';
import type { HistoryRow } from '../recorded.ts';

/**
 * Checks the applied migrations (`rows`, oldest first) for inconsistencies. Each row's hash must follow from the
 * previous row's, and the last row must match `state`, the database's current version and hash.
 */
export function brokenHistory(
  rows: readonly HistoryRow[],
  state: { readonly version: number; readonly chain: string },
): readonly string[] {
  const line = rows.filter(({ version }) => version > 0);
  const problems: string[] = [];
  let before: HistoryRow | undefined;
  for (const row of line) {
    // The previous hash is unknown for the first row if the history starts above version 1 (squashed migrations).
    const known = before?.chain ?? (row.version === 1 ? EMPTY_CHAIN : undefined);
    if (before !== undefined && row.version !== before.version + 1) {
      problems.push(
        `the history has a gap: ${row.name} has version ${row.version}, but follows version ${before.version}`,
      );
    }
    if (known !== undefined && chainOf(known, row) !== row.chain) {
      problems.push(
        `the history checksum stored with ${row.name} does not match the migrations before it`,
      );
    }
    before = row;
  }
  const end = before ?? { version: 0, chain: state.chain };
  if (end.version !== state.version || end.chain !== state.chain) {
    problems.push(
      `the history, which ends at version ${end.version}, does not match the recorded schema state (version ${state.version})`,
    );
  }
  return problems;
}

/** Where a declared migration differs from what was applied. */
export interface Difference {
  readonly text: string;
  /** For a migration edited after it was applied: the `quorate migrate` arguments that record its new checksum. */
  readonly command?: readonly string[];
}

/** Returns the differences between the declared migrations and the applied ones. */
export function differences(
  migrations: Migrations,
  rows: readonly HistoryRow[],
): readonly Difference[] {
  const list = migrations.asRecorded(rows);
  const { program } = list;
  return rows.flatMap((row) => {
    const { version, name, checksum } = row;
    const own = version > 0 ? program.at(version) : program.entry(name);
    if (own !== undefined && own.name !== name) {
      return {
        text: `migration ${version} was applied as ${name}, but is declared as ${own.name}`,
      };
    }
    const place = program.ordinal(name);
    if (own === undefined && place !== undefined && place !== version) {
      return {
        text: `${name} was applied as migration ${version}, but now has another position in the list`,
      };
    }
    // The migration that replaces squashed old ones (`snapshot`) is not in the list, so read its checksum directly.
    const declared = own?.checksum ?? (place === version ? program.snapshot?.checksum : checksum);
    const step = list.step(name);
    const file = step?.origin?.source ?? name;
    // A baseline records what the file's own tool has applied.
    if (step !== undefined && !row.isBaseline && isMisread(step, row)) {
      const text =
        `${file} was applied by an earlier version of Quorate, which took a comment for the start of an up or down section, ` +
        'and so ran other statements than a new database gets. Correct this database, and then rerecord the migration ' +
        '(docs/migrations/troubleshoot-migrations.md#a-comment-was-taken-for-a-section)';
      return { text, command: ['rerecord', name] };
    }
    const doubt = step?.origin?.notices?.find(({ code }) => code === 'T6');
    if (doubt !== undefined && !row.isBaseline && declared === checksum)
      return { text: `${file}: ${doubt.text}: ${doubt.fix}` };
    if (declared === undefined || declared === checksum) return [];
    const text = `${file} was edited after it was applied: restore it, and put the change into a new migration`;
    return { text, command: ['rerecord', name] };
  });
}
