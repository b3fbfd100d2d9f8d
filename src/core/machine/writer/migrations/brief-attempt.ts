import type { SchemaScript } from '../../../../common/migration-rules/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import { judgeWithoutRows, type MigrationContext, type Untimed } from '../../../schema/index.ts';
import { NeedsDryRun, takeTimeout } from './dry-run-first.ts';
import { BreaksOlderCode } from './migration-failures.ts';
import { type SchemaWork, writeWithin } from './schema-work.ts';

/*
 * A migration that has not passed a dry run is tried for a moment. It cannot touch many rows in that time, so it is not
 * run without rows first. Whatever passes on the real rows would pass without them, so only a failure needs that run.
 */

const BRIEF_MS = 70;
/** SQLite parses the whole schema for each ALTER TABLE. */
const MS_PER_OBJECT = 0.1;

/**
 * Like `writeWithin`, but also stops after a moment. Work that depends only on the schema does not count for that, since
 * it would take as long after a dry run.
 */
export function writeBriefly<T>(
  work: SchemaWork,
  limitMs: number,
  run: (sql: InternalSql, untimed: Untimed) => T,
): T {
  const { session } = work.job;
  const { clock } = work.state;
  return writeWithin(work, limitMs, (sql) => {
    const latest = session.transactionDeadline;
    const stopIn = (ms: number): void => {
      session.transactionDeadline = Math.min(latest, clock.now() + ms);
    };
    const objects = sql.count`select count(*) from main.sqlite_schema where sql is not null`;
    stopIn(BRIEF_MS + objects * MS_PER_OBJECT);
    return run(sql, (look) => {
      const leftMs = session.transactionDeadline - clock.now();
      if (leftMs > 0) stopIn(Number.POSITIVE_INFINITY);
      try {
        return look();
      } finally {
        stopIn(leftMs);
      }
    });
  });
}

/** Runs a migration without rows. Throws if that shows that it has to wait, or needs a dry run. */
export function requireFitWithoutRows(context: MigrationContext, script: SchemaScript): void {
  const isVerdict = (error: unknown): boolean =>
    error instanceof BreaksOlderCode || error instanceof NeedsDryRun;
  judgeWithoutRows(context, script, isVerdict);
}

/**
 * Call this after a brief attempt has been rolled back. Throws BreaksOlderCode if the migration has to wait whatever the
 * rows are, which counts before its failure on them. Returns whether it needs a dry run to find that out.
 */
export function judgeAfterFailure(
  work: SchemaWork,
  context: MigrationContext,
  script: SchemaScript,
  limitMs: number,
): boolean {
  try {
    writeBriefly(work, limitMs, (_, untimed) =>
      requireFitWithoutRows({ ...context, untimed }, script),
    );
    return false;
  } catch (error) {
    if (takeTimeout(work) || error instanceof NeedsDryRun) return true;
    throw error;
  }
}
