import type { Clock, Limits } from '../../../common/base/index.ts';
import type { DryRunStep, SchemaScript } from '../../../common/migration-rules/index.ts';
import type { Engine, EngineOptions, InternalSql } from '../../engine/index.ts';
import type { Catalog } from './catalog.ts';

/** What a dry run needs from its thread. */
export interface DryRunPlatform extends Pick<EngineOptions, 'temporaryFile'> {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly limits: Pick<Limits, 'rehearsalBytes' | 'transactionBytes'>;
  /** SQLite's progress callback, called about every thousand operations. Returning true interrupts the statement. */
  readonly interrupted: (mayNest: boolean) => boolean;
  /** Told which migration is being tried, and how far that has come. */
  readonly onProgress?: ((name: string, progress: string) => void) | undefined;
  /** Asked about a migration that exceeds a limit. `before` is the schema that it has found. */
  readonly whyNotOnline?: (
    sql: InternalSql,
    before: Catalog,
    script: SchemaScript,
    step: DryRunStep,
  ) => string | undefined;
}
