import type { ForeignKey } from '../catalog.ts';

export interface KeyOptions {
  readonly mayLoseRows: readonly string[];
  /** Whether to read the migration as version 0.4.0 did (`lenientUntil`). */
  readonly lenient?: boolean | undefined;
  /** Whether a function has TypeORM's runner, which 0.4.0 lacked. `lenient` then only lets it leave violations. */
  readonly typeorm?: boolean | undefined;
  /** The DROPs of a function whose actions an earlier run has turned out to need. */
  readonly actingDrops?: readonly number[] | undefined;
  /** Whether the client runs a function again that has thrown. One of version 0.4.0 does not. */
  readonly mayRerun?: boolean | undefined;
  /** Whether a key was added by a migration that this one was written without. */
  readonly isAddedLater?: (key: ForeignKey) => boolean;
}
