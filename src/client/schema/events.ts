import type { QuorateError } from '../../common/base/public.ts';
import type { MigrationStage } from './status-types.ts';

/** Migration events, for logging, metrics and progress displays. */
export type SchemaEvent =
  | {
      readonly kind: 'registered';
      readonly namespace: string;
      readonly version: number;
      /** Counter that grows with every change of the schema's state. */
      readonly generation: number;
    }
  /** The schema is now compatible with this instance's code, so the instance may use the database. */
  | { readonly kind: 'serving'; readonly namespace: string; readonly version: number }
  /**
   * The schema is incompatible with this instance's code, so the instance may not use the database. `reason` says what
   * would help.
   */
  | {
      readonly kind: 'waiting';
      readonly namespace: string;
      readonly code: string;
      readonly reason: string;
    }
  | { readonly kind: 'started'; readonly namespace: string; readonly name: string }
  | {
      readonly kind: 'batch';
      readonly namespace: string;
      readonly name: string;
      readonly done: number;
      /** These two are as in `MigrationProgress`. */
      readonly stage?: MigrationStage | undefined;
      readonly remaining?: number | undefined;
    }
  | {
      readonly kind: 'committed';
      readonly namespace: string;
      readonly name: string;
      readonly version: number;
      readonly pages: number;
      readonly ms: number;
    }
  /** Another instance has applied the migration `name` while this instance was trying to. */
  | { readonly kind: 'superseded'; readonly namespace: string; readonly name: string }
  /** A migration must wait for instances with older code, an operator's hold or earlier migrations. It is retried. */
  | {
      readonly kind: 'blocked';
      readonly namespace: string;
      readonly name: string;
      readonly error: QuorateError;
    }
  | {
      readonly kind: 'failed';
      readonly namespace: string;
      readonly name: string;
      readonly error: QuorateError;
    }
  /** This instance's migrations do not match the database, and waiting does not help. */
  | { readonly kind: 'refused'; readonly error: QuorateError }
  /** The instance was using the database, but a migration that breaks its code has now been applied. */
  | { readonly kind: 'fenced'; readonly error: QuorateError }
  /** A running instance with older code has blocked a migration for longer than `policy.lagging` allows. */
  | {
      readonly kind: 'lagging';
      readonly namespace: string;
      readonly name: string;
      readonly participant: string;
      readonly release: string;
      readonly waitedMs: number;
    }
  /** An instance with older code blocks a migration, and has been silent for longer than `policy.absent` allows. */
  | {
      readonly kind: 'absent';
      readonly namespace: string;
      readonly name: string;
      readonly participant: string;
      readonly release: string;
      readonly silentMs: number;
    }
  /** Migrations no longer wait for the instance `participant`, because of `policy.lagging` or `policy.absent`. */
  | { readonly kind: 'excluded'; readonly namespace: string; readonly participant: string }
  /** This instance has run a migration task. If `error` is set, the task has failed and will be retried. */
  | {
      readonly kind: 'task';
      readonly namespace: string;
      readonly name: string;
      readonly error?: QuorateError;
    }
  /**
   * A migration hook has run. If `error` is set, the hook has failed and will run again, and no migration is undone.
   * `hook: 'listener'` reports instead that a listener of these events, or of `database.on`, has thrown.
   */
  | {
      readonly kind: 'hook';
      readonly hook: 'beforeAll' | 'afterAll' | 'before' | 'after' | 'onReady' | 'listener';
      /** Name of the migration for `before` and `after`; otherwise ''. */
      readonly name: string;
      readonly error?: QuorateError;
    }
  /** Emitted after a `failed` event if the cause is that somebody changed the schema without a migration. */
  | {
      readonly kind: 'drift';
      readonly namespace: string;
      readonly name: string;
      readonly error: QuorateError;
    }
  /** Emitted after a `failed` event if the migration will not be tried again until an operator allows it. */
  | {
      readonly kind: 'stuck';
      readonly namespace: string;
      readonly name: string;
      readonly error: QuorateError;
    };
