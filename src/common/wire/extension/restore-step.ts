import { DecodeError, isBytes, PAGE_SIZE_BYTES, type Value } from '../../base/index.ts';
import type { StatementText } from './value.ts';

/** What a restore does with its source, once the leader has all of it. */
export interface RestoreGoal {
  /** False if the restore must fail when the database exists. */
  readonly replaces: boolean;
  /** The tables to take from the source. Empty = the whole database. */
  readonly tables: readonly string[];
}

/**
 * One request of a restore into a running cluster (docs/spec/protocol-extension.md). The first step names the source:
 * `pages` that the client is going to send, or another database, `from`, which the leader copies piece by piece.
 */
export type RestoreStep =
  | ({ readonly step: 'begin'; readonly pages: number } & RestoreGoal)
  | ({ readonly step: 'begin copy'; readonly from: string } & RestoreGoal)
  | { readonly step: 'pages'; readonly images: Uint8Array }
  | { readonly step: 'copy' }
  | {
      readonly step: 'commit';
      /** Whether the leader refuses if a running instance would repeat a breaking migration. */
      readonly refusesRepetition?: boolean | undefined;
      /** The leader refuses unless the database still has this `contentDigest`. */
      readonly expectedContent?: string | undefined;
    };

/** Number of pages that the step 'copy' takes from the other database, and that a client best sends in one step. */
export const RESTORE_STEP_PAGES = 256;

/** No SQL begins like this, so a node that does not know restores answers with a syntax error. */
const PREFIX = 'restore ';

/** Packs a step into a statement, so that a Run request can carry it. */
export function restoreStatement(step: RestoreStep): StatementText {
  return { sql: PREFIX + step.step, parameters: { kind: 'positional', values: valuesOf(step) } };
}

function valuesOf(step: RestoreStep): readonly Value[] {
  if (step.step === 'pages') return [step.images];
  if (step.step === 'commit')
    return [BigInt(step.refusesRepetition === true), step.expectedContent ?? null];
  if (step.step !== 'begin' && step.step !== 'begin copy') return [];
  const source = step.step === 'begin' ? BigInt(step.pages) : step.from;
  return [source, BigInt(step.replaces), ...step.tables];
}

/** Decodes a statement made by `restoreStatement`. Throws DecodeError. */
export function readRestoreStep({ sql, parameters }: StatementText): RestoreStep {
  if (parameters.kind !== 'positional' || !sql.startsWith(PREFIX)) throw malformed();
  const step = sql.slice(PREFIX.length);
  const [first, second, ...names] = parameters.values;
  if (step === 'copy') return { step };
  if (step === 'commit') {
    const expectedContent = typeof second === 'string' ? second : undefined;
    return { step, refusesRepetition: first === 1n, expectedContent };
  }
  if (step === 'pages' && isBytes(first) && first.length % PAGE_SIZE_BYTES === 0) {
    return { step, images: first };
  }
  const tables = names.filter((name) => typeof name === 'string');
  if (typeof second !== 'bigint' || tables.length < names.length) throw malformed();
  const goal = { replaces: second !== 0n, tables };
  if (step === 'begin copy' && typeof first === 'string') return { step, from: first, ...goal };
  if (step !== 'begin' || typeof first !== 'bigint' || first < 1n) throw malformed();
  return { step, pages: Number(first), ...goal };
}

function malformed(): DecodeError {
  return new DecodeError('a restore request is malformed');
}
