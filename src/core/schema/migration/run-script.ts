import { QuorateError } from '../../../common/base/index.ts';
import type { SchemaScript } from '../../../common/migration-rules/index.ts';
import {
  type DoubleQuotes,
  type InternalSql,
  inSavepoint,
  keepingSettings,
} from '../../engine/index.ts';
import { refuseCopyOfMissingColumn } from './checks/missing-columns.ts';
import { refuseRuinedIndex } from './checks/ruined-indexes.ts';
import { keepingRowids } from './kept-rowids.ts';
import { executeCounted, statementFailure } from './query.ts';
import { RecreatedObjects } from './recreated-objects.ts';

/** Is called for each statement of a script, and runs it with `execute`. */
type Follow = (statement: string, execute: () => void, cursor: ScriptCursor) => void;

/** The current statement of a script. */
export interface ScriptCursor {
  readonly position: number;
  /** Passes this statement and the later ones to `follow`, and then undoes them, also if it throws. */
  tryRest(follow: Follow): void;
}

/** Runs a migration's statements, which may not write to Quorate's internal tables. Throws MIGRATION_FAILED. */
export function runScript(
  sql: InternalSql,
  name: string,
  script: SchemaScript,
  quotes: DoubleQuotes | undefined,
  follow: Follow,
): void {
  const { connection } = sql;
  const { statements, pragmas } = script;

  function executeAt(position: number): void {
    const statement = statements[position];
    try {
      refuseRuinedIndex(sql, statement, quotes === 'names-and-texts');
      executeCounted(connection, keepingRowids(sql, script, statement), quotes);
      if (quotes === 'names-and-texts') refuseCopyOfMissingColumn(sql, statement);
    } catch (error) {
      const place = `${name}: statement ${position + 1} of ${statements.length} failed`;
      throw statementFailure(error, place, statement, position);
    }
  }

  function runFrom(start: number, each: Follow): void {
    for (let position = start; position < statements.length; position++) {
      for (const pragma of pragmas.get(position) ?? []) connection.execute(pragma);
      const tryRest = (trial: Follow): void => runAndUndo(sql, () => runFrom(position, trial));
      each(statements[position], () => executeAt(position), { position, tryRest });
    }
  }

  const recreated = new RecreatedObjects(sql, script);
  sql.asUser(() => {
    runFrom(0, (statement, execute, cursor) => {
      recreated.prepareFor(cursor.position);
      follow(statement, execute, cursor);
    });
    recreated.finish(name);
  });
  if (!connection.autocommit) return;
  throw new QuorateError(
    'MIGRATION_FAILED',
    `${name} ended its own transaction, which a migration must not do`,
  );
}

function runAndUndo(sql: InternalSql, run: () => void): void {
  const { connection } = sql;
  const counters = { ...connection.counters };
  try {
    // Turning defer_foreign_keys off forgets the deferred violations, so the rollback, which restores them, comes last.
    inSavepoint(sql, () => keepingSettings(connection, run));
  } finally {
    Object.assign(connection.counters, counters);
  }
}
