import { codeOf, ignoreFailure, type QuorateError } from '../../common/base/index.ts';
import type { Call } from '../call.ts';
import { hasCode } from '../call-errors.ts';
import type { ClientContext, DeclaredCode } from '../client-context.ts';
import type { RunRequest } from '../links/link.ts';
import type { CallOptions } from '../types/index.ts';

/** A query that is refused like any other while the database lacks a migration. */
const PROBE = 'select 1 from sqlite_schema limit 1';

/** The part of a database handle that its declaration needs. */
interface Handle {
  readonly name: string;
  readonly context: Pick<ClientContext, 'declared' | 'templates'>;
  query(sql: string, args: [], options: CallOptions): Promise<unknown>;
}

/** What a handle's requests declare: the database's own migrations, or else those of a template that it follows. */
export class Declaration {
  readonly #handle: Handle;
  #isProbing = false;

  constructor(handle: Handle) {
    this.#handle = handle;
  }

  current(): DeclaredCode | undefined {
    const { name, context } = this.#handle;
    const own = context.declared.get(name);
    return own !== undefined || context.templates.size === 0 ? own : this.#inherited();
  }

  #inherited(): DeclaredCode | undefined {
    const { name, context } = this.#handle;
    for (const template of context.templates) {
      const declared = template.declaredFor(name);
      if (declared !== undefined) return declared;
    }
    return undefined;
  }

  /** Changes the database's own declaration, for all handles of the client. */
  update(changes: Partial<DeclaredCode>): void {
    const { name, context } = this.#handle;
    const own = context.declared.get(name) ?? { declaration: '', sent: undefined };
    context.declared.set(name, { ...own, ...changes });
  }

  /** Drops the database's own declaration if it follows a template, whose declaration then holds again. */
  returnToTemplate(): void {
    if (this.#inherited() !== undefined) this.#handle.context.declared.delete(this.#handle.name);
  }

  /** For `Call.giveUp`. */
  readonly giveUp = (failure: Error): QuorateError | undefined => {
    const isBehind = hasCode(failure, 'SCHEMA_TOO_OLD') || hasCode(failure, 'SCHEMA_UNREGISTERED');
    return isBehind ? this.current()?.whenBehind?.(this.#handle.name) : undefined;
  };

  /** Returns the request to send. A database may turn out to need another declaration than its template's. */
  forRetry(run: RunRequest, { lastFailure }: Call): RunRequest {
    if (codeOf(lastFailure) !== 'SCHEMA_UNREGISTERED') return run;
    return { ...run, declaration: this.current()?.declaration ?? run.declaration };
  }

  /**
   * Statements in a transaction or on a dedicated connection are not retried, so they cannot wait for a migration. For
   * a database that follows a template, a query does that waiting before the first of them. Returns undefined if there
   * is no need.
   */
  untilAccepted({ signal, timeoutMs }: CallOptions): Promise<unknown> | undefined {
    const { name } = this.#handle;
    const accepted = this.current()?.accepted;
    if (accepted === undefined || accepted.has(name)) return undefined;
    return this.#handle.query(PROBE, [], { signal, timeoutMs }).then(() => accepted.add(name));
  }

  /** For a local read, which cannot wait at all: the next one should find the database migrated. */
  acceptInBackground(): void {
    const probe = this.#isProbing ? undefined : this.untilAccepted({});
    if (probe === undefined) return;
    this.#isProbing = true;
    void probe.catch(ignoreFailure).then(() => {
      this.#isProbing = false;
    });
  }
}
