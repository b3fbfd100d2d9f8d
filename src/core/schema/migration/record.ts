import type {
  ManifestEntry,
  MigrationClaim,
  Program,
  SchemaScript,
} from '../../../common/migration-rules/index.ts';
import type { Rename } from '../../../common/sql/index.ts';
import type { InternalSql } from '../../engine/index.ts';
import { forgetJob } from './job.ts';
import type { Changes, SchemaStep } from './judgement/schema-steps.ts';
import { putRow } from './put-row.ts';
import { SchemaStore, schemaFingerprint } from './store.ts';

/** Maximum number of times that a migration's changed pages are recounted, as storing the count can change more. */
const COUNTS_MAX = 3;
/** Maximum length of a migration's SQL that is kept in the history. */
const TEXT_CHARACTERS_MAX = 64 * 1024;

interface Recorded {
  readonly startedMs: number;
  readonly finishedMs: number;
  /** Fingerprint of the schema before the migration. */
  readonly before: string;
  /** The migration's SQL, stored so that it can be undone after its file was edited; undefined if it is code. */
  readonly script?: SchemaScript | undefined;
  /** The statements with which it has changed the schema, if it is code. */
  readonly ddl?: readonly string[];
  /** What the migration has renamed, if older code keeps the old names. */
  readonly renames?: readonly Rename[];
  /** What it has done to the schema, if older code may go on. */
  readonly step?: SchemaStep | undefined;
  /** The definitions that it has changed, if it has no step. */
  readonly changes?: Changes | undefined;
}

/** Extends the gapless history and its chain (MI2, MI3), and invalidates cached schema checks. Returns the version. */
export function record(
  store: SchemaStore,
  program: Program,
  entry: ManifestEntry,
  claim: Pick<MigrationClaim, 'run' | 'by' | 'release'>,
  { startedMs, finishedMs, before, script, ddl, renames = [], step, changes }: Recorded,
): number {
  const { sql } = store;
  const state = store.state();
  const ordinal = program.ordinal(entry.name);
  const version = ordinal ?? state.version;
  // Take the combined hash of all migrations from the instance: the database may have no record of the earlier ones.
  const chain = program.chain(version) ?? state.chain;
  // Old migrations that were merged into one may include a breaking one, so refuse instances that lack any of them.
  const isFirst = state.version < program.base;
  const floor = entry.kind === 'breaking' ? version : isFirst ? program.base : state.floor;
  const { name, kind, checksum } = entry;
  const contracts = {
    ...state.contracts,
    ...(isFirst && program.manifest.base?.contracts),
    ...(ordinal === undefined && { [name]: checksum }),
  };
  const fingerprint = schemaFingerprint(sql);
  putRow(sql, 'history', {
    ns: store.namespace,
    version: ordinal ?? 0,
    name,
    kind,
    checksum,
    chain,
    run_id: claim.run,
    direction: 'up',
    by_participant: claim.by,
    release: claim.release,
    started_ms: startedMs,
    finished_ms: finishedMs,
    pages: 0,
    fp_before: before,
    fp_after: fingerprint,
    x: JSON.stringify({
      // Checksum ignoring comments, keyed by the exact one to detect staleness: a stored row may have had only that updated.
      bare: script && { [checksum]: script.bare },
      sql: storedText(script?.statements),
      ddl: storedText(ddl),
      ...(renames.length > 0 && { renames, until: entry.renames?.until }),
      step1: step,
      changes1: changes,
    }),
  });
  const renamed = renames.length > 0 ? version : state.renamed;
  store.putState({ version, chain, fingerprint, phase: 'idle', floor, renamed, contracts });
  store.acceptSchema(fingerprint);
  forgetJob(sql, store.namespace, entry.name);
  SchemaStore.touch(sql);
  return version;
}

function storedText(statements: readonly string[] = []): string | undefined {
  const text = statements.join(';\n');
  return text === '' || text.length > TEXT_CHARACTERS_MAX ? undefined : text;
}

/**
 * Stores in the newest row of the history how many pages the transaction changes, including those of the record itself.
 * Throws the errors that the COMMIT would throw, above all TX_TOO_LARGE.
 */
export function recordPages({ connection }: InternalSql): number {
  let pages = connection.flush();
  for (let i = 0; i < COUNTS_MAX; i++) {
    connection.execute(
      `update __quorate_schema_history set pages = ${pages}
        where seq = (select max(seq) from __quorate_schema_history)`,
    );
    const counted = connection.flush();
    // Storing the count may itself have split a page, so repeat until the count is stable.
    if (counted === pages) break;
    pages = counted;
  }
  return pages;
}
