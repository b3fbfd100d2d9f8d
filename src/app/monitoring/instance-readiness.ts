import type { Database, SchemaOptions } from '../../client/index.ts';
import { overallReadiness, type QuorateError, type Readiness } from '../../common/base/index.ts';
import type { RunningSchema } from '../../migrations/index.ts';

/** A database that the application has opened with the option `schema`, which lists the migrations that it needs. */
interface OpenSchema {
  readonly database: Pick<Database, 'name' | 'closed'>;
  readonly schema: Pick<RunningSchema, 'readiness' | 'refusal' | 'reports'>;
  readonly mode: SchemaOptions['mode'];
}

/**
 * Decides whether this instance of the application is ready to serve requests. That requires its embedded node to be
 * ready, and each database that was opened with the option `schema` to have the migrations that the application needs.
 */
export class InstanceReadiness {
  #schemas: readonly OpenSchema[] = [];

  /** Replaces the earlier migrations of the same handle, which a hot reload has closed. */
  add(opened: OpenSchema): void {
    const others = this.#schemas.filter(({ database }) => database !== opened.database);
    this.#schemas = [...others, opened];
  }

  /** Returns the readiness of the instance, given that of its node. */
  of(node: Readiness): Readiness {
    return overallReadiness([node, this.application]);
  }

  get application(): Readiness {
    return readinessOf(this.#open());
  }

  /**
   * The state of migrations that `node.ready()` waits for, and the error that it throws. Databases that need an action
   * of the application after `ready()` are not awaited: those that migrate only when it calls `up`, and those that were
   * never migrated, for which it may first import another tool's migration history.
   */
  get awaited(): { readonly readiness: Readiness; readonly refusal: QuorateError | undefined } {
    const awaited = this.#open().filter(({ mode, schema: { reports } }) => {
      return (
        mode !== 'wait' && (reports.length === 0 || reports.some(({ version }) => version > 0))
      );
    });
    const [refusal] = awaited.flatMap(({ schema }) => schema.refusal ?? []);
    return { readiness: readinessOf(awaited), refusal };
  }

  #open(): readonly OpenSchema[] {
    this.#schemas = this.#schemas.filter(({ database }) => !database.closed);
    return this.#schemas;
  }
}

function readinessOf(schemas: readonly OpenSchema[]): Readiness {
  return overallReadiness(
    schemas.map(({ database, schema: { readiness } }) => {
      const { state, reason } = readiness;
      return state === 'serving' ? readiness : { state, reason: `${database.name}: ${reason}` };
    }),
  );
}
