import { QuorateError } from '../../../../common/base/index.ts';
import { mayLose, type SchemaScript } from '../../../../common/migration-rules/index.ts';
import { foldCase } from '../../../../common/sql/index.ts';
import { ACTION, type InternalSql } from '../../../engine/index.ts';
import { LENIENT_REMEDY } from '../query.ts';
import { bothReadings, type Loss, LossTriggers, TURN_OFF, type Writes } from './actions.ts';
import { DanglingReferences, resolvesReferences } from './dangling-references.ts';
import type { Violations } from './violations.ts';

/**
 * Runs statements with foreign keys in a file that has begun without them. Version 0.4.0 ran them without any action. So
 * an action hits a row only if `mayLoseRows` names its table, and the file does not deal with the referring rows itself.
 */
export class TurnedOnKeys {
  readonly dangling: DanglingReferences;
  readonly #sql: InternalSql;
  readonly #script: SchemaScript;
  readonly #mayLoseRows: readonly string[];
  readonly #violations: Violations;
  readonly #triggers: LossTriggers;
  /** Whether the file has left referring rows to an action. Trying out each further DELETE would take quadratic time. */
  #reliesOnActions = false;

  constructor(
    sql: InternalSql,
    script: SchemaScript,
    mayLoseRows: readonly string[],
    violations: Violations,
  ) {
    this.dangling = new DanglingReferences(sql);
    this.#sql = sql;
    this.#script = script;
    this.#mayLoseRows = mayLoseRows;
    this.#violations = violations;
    this.#triggers = new LossTriggers(sql);
  }

  /** Runs the statement at this position of the script with `execute`. */
  run(position: number, writes: Writes, execute: () => void): void {
    const { own, added, losses } = writes;
    const unasked = losses.filter(({ key }) => !mayLose(this.#mayLoseRows, key.child));
    const watched = this.#reliesOnActions ? unasked : losses;
    this.#triggers.watch(watched);
    // The final check is enough for other statements, such as a rebuild's copy of rows that already violate a key.
    if (added.length === 0 && !own.some(({ action }) => action === ACTION.DELETE)) {
      execute();
      return;
    }
    this.#violations.watch(added.map(({ first = '' }) => foldCase(first)));
    const refusal = this.#enforce(position, execute);
    if (refusal === undefined) return;
    this.pause();
    const hasChoice = watched.length > unasked.length && !this.dangling.follows(writes);
    if (hasChoice && !resolvesReferences(this.#sql, refusal, this.#script.statements, position)) {
      this.#reliesOnActions = true;
      this.run(position, writes, execute);
      return;
    }
    this.dangling.postpone(refusal, writes);
    execute();
  }

  /** Call this before a statement runs without foreign keys, and after the last one. */
  pause(): void {
    this.#triggers.watch([]);
  }

  /** Returns the refusal if a key has stopped the statement, which SQLite has then undone. */
  #enforce(position: number, execute: () => void): QuorateError | undefined {
    const { connection } = this.#sql;
    const { areDeferred } = this.#script.keyPragmas[position];
    const remedy = (loss: Loss): string => `${bothReadings(loss)}. ${LENIENT_REMEDY}`;
    let refusal: QuorateError | undefined;
    connection.setForeignKeys(1);
    try {
      connection.execute(`PRAGMA defer_foreign_keys = ${areDeferred ? 'ON' : 'OFF'}`);
      this.#triggers.run(remedy, execute);
    } catch (error) {
      refusal = refusalByKey(error);
      if (refusal === undefined || connection.autocommit) throw error;
    } finally {
      connection.setForeignKeys(0);
    }
    // This makes SQLite forget deferred violations. It would not notice if an unenforced statement resolved them.
    connection.execute('PRAGMA defer_foreign_keys = OFF');
    return refusal;
  }
}

/** Returns the error with its remedy if a key's action or constraint has stopped a statement; otherwise undefined. */
function refusalByKey(error: unknown): QuorateError | undefined {
  if (!(error instanceof QuorateError)) return undefined;
  if (error.code === 'ROWCOUNT_TRIPWIRE') return error;
  const { message, statementIndex } = error;
  // The code does not tell RESTRICT from a trigger's RAISE.
  if (!message.includes('FOREIGN KEY constraint failed')) return undefined;
  const why = `${message}. Change the referring rows first, or ${TURN_OFF}. ${LENIENT_REMEDY}`;
  return new QuorateError('FK_VIOLATION', why, { statementIndex, cause: error });
}
