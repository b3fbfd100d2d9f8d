import { namesText } from '../base/index.ts';
import { firstKeyword } from '../sql/index.ts';
import { inLine, type Program } from './manifest.ts';
import type { ContractWork } from './migration-request.ts';
import { isApplied } from './release-compatibility.ts';
import { DEFINING, WRITING } from './schema-script.ts';
import type { SchemaState } from './schema-state.ts';

/** A pending contract that could delete or overwrite the rows which a later migration writes. */
export interface RowConflict {
  readonly contract: string;
  /** Says so in words, with the remedy. */
  readonly why: string;
}

/**
 * Returns the pending contracts that are listed before a numbered migration, and can run before it. A contract that waits
 * for that migration, or for a later one, was written for its rows.
 */
export function earlierContracts(program: Program, state: SchemaState, name: string): Set<string> {
  const found = new Set<string>();
  if (program.ordinal(name) === undefined) return found;
  const { entries } = program.manifest;
  const position = entries.findIndex((entry) => entry.name === name);
  for (const entry of entries.slice(0, Math.max(0, position))) {
    if (inLine(entry) || isApplied(program, state, entry.name)) continue;
    const isMet = (other: string): boolean => found.has(other) || isApplied(program, state, other);
    if (program.needed(entry).every(isMet)) found.add(entry.name);
  }
  return found;
}

/** Whether a statement may write rows, and is no CREATE, ALTER or DROP. */
export function writesRows(statement: string): boolean {
  const keyword = firstKeyword(statement);
  return WRITING.has(keyword) && !DEFINING.has(keyword);
}

export function rowConflict(
  migration: string,
  { name, soaks }: ContractWork,
  tables: readonly string[],
): RowConflict {
  const delay = soaks ? ', and which its soakMs delays' : '';
  const why =
    `it writes to ${namesText(tables)}, so it must follow the earlier contract ${name}, which may delete or change rows there${delay}. ` +
    `If that contract leaves the rows of ${migration} alone, add ${migration} to its option \`after\`, or number ${migration} before it`;
  return { contract: name, why };
}
