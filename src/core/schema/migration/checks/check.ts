import { QuorateError } from '../../../../common/base/index.ts';
import type { Catalog } from '../catalog.ts';
import type { NewNames } from '../table-tracker.ts';

/**
 * One check of one run of a migration, which may be a file or a function. It is created before the first statement, and
 * refuses the migration by throwing. `all-checks.ts` lists them in their order.
 */
export interface MigrationCheck {
  /** Called before each statement. */
  prepareFor?(statement: string): void;
  /** In a file, this takes the place of `prepareFor`, and must call `execute`. A function runs its statements itself. */
  follow?(statement: string, execute: () => void, position: number): void;
  /** Called if a statement or a check has failed. It may throw another error, or return advice to add to a statement's. */
  onFailure?(error: unknown): string | undefined;
  /** Called after the last statement. It may still change the schema. */
  end?(): void;
  /** Called after every `end`, with the schema that the migration leaves. */
  check?(after: Catalog, tableNames: NewNames): void;
}

/** Creates a check for a migration, or returns undefined if it does not apply. */
export type CreateCheck<Migration> = (migration: Migration) => MigrationCheck | undefined;

/** The checks of one run of a migration. Each method calls them in their order. */
export class Checks<Migration> {
  readonly #checks: readonly MigrationCheck[];

  constructor(list: readonly CreateCheck<Migration>[], migration: Migration) {
    this.#checks = list.flatMap((create) => create(migration) ?? []);
  }

  /** Runs a file's statement with `execute`. Earlier checks enclose later ones. */
  follow(statement: string, execute: () => void, position: number): void {
    const continueAt = (index: number): void => {
      const check = this.#checks.at(index);
      if (check === undefined) execute();
      else if (check.follow) check.follow(statement, () => continueAt(index + 1), position);
      else {
        check.prepareFor?.(statement);
        continueAt(index + 1);
      }
    };
    try {
      continueAt(0);
    } catch (error) {
      throw withAdvice(error, this.onFailure(error));
    }
  }

  /** Call this before each statement of a function. */
  prepareFor(statement: string): void {
    for (const check of this.#checks) check.prepareFor?.(statement);
  }

  /** Returns what to add to the error of the latest statement, if anything. */
  onFailure(error: unknown): string | undefined {
    return this.#checks.map((check) => check.onFailure?.(error)).find(Boolean);
  }

  end(): void {
    for (const check of this.#checks) check.end?.();
  }

  check(after: Catalog, tableNames: NewNames): void {
    try {
      for (const check of this.#checks) check.check?.(after, tableNames);
    } catch (error) {
      this.onFailure(error);
      throw error;
    }
  }
}

function withAdvice(error: unknown, advice: string | undefined): unknown {
  if (advice === undefined || !(error instanceof QuorateError)) return error;
  const { code, message, rawCode, extendedCode, statementIndex } = error;
  const details = { rawCode, extendedCode, statementIndex, cause: error };
  return new QuorateError(code, `${message}; ${advice}`, details);
}
