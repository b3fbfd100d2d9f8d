/**
 * What a migration that runs in batches is doing. An online migration copies rows, adds them to its new indexes, and
 * compares the copy with the table. A backfill is 'repeating' after its `verify` query has found rows that are left.
 */
export type MigrationStage = 'copying' | 'indexing' | 'comparing' | 'repeating';

/** How far a backfill or an online migration has come. */
export interface MigrationProgress {
  /** Number of rows that a backfill has changed in its current pass over the table, or that an online migration has copied. */
  readonly done: number;
  /** Missing during the first pass of a backfill. */
  readonly stage?: MigrationStage | undefined;
  /** Estimated number of rows that are left in this stage. For 'repeating', the number that `verify` has last counted. */
  readonly remaining?: number | undefined;
}

/** Returns a phrase such as "500 rows copied online, about 200 left to compare". `verb` is for progress without a stage. */
export function progressText({ done, stage, remaining }: MigrationProgress, verb: string): string {
  switch (stage) {
    case 'copying':
      return `${done} rows copied online, about ${remaining} left to copy or check`;
    case 'indexing':
      return `${done} rows copied online, about ${remaining} left to index`;
    case 'comparing':
      return `${done} rows copied online, about ${remaining} left to compare`;
    case 'repeating':
      return (
        `${done} rows backfilled in this pass, after the previous one left ${remaining}. ` +
        'It repeats for as long as other writes leave rows to fill'
      );
    default:
      return `${done} rows ${verb}`;
  }
}

/** What a migration is doing, in the words of `RunningMigration`. */
export interface MigrationPhase {
  readonly phase: string;
  readonly progress: string;
}

/** Returns the phase of a migration that runs in batches. */
export function batchPhase(progress: MigrationProgress, isOnline: boolean): MigrationPhase {
  return {
    phase: progress.stage ?? (isOnline ? 'copying' : 'backfilling'),
    progress: progressText(progress, isOnline ? 'copied online' : 'backfilled'),
  };
}
