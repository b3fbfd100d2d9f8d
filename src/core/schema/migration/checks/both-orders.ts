import { DEFINING } from '../../../../common/migration-rules/index.ts';
import {
  changeOf,
  firstKeyword,
  type Rename,
  splitStatements,
  wordsOf,
} from '../../../../common/sql/index.ts';
import { type InternalSql, orSqlError } from '../../../engine/index.ts';
import type { Catalog } from '../catalog.ts';
import { refusalIn } from '../judgement/compile.ts';
import { EmptyDatabase } from '../judgement/empty-database.ts';
import {
  type Definitions,
  keyOf,
  type LaterMigration,
  readDefinitions,
} from '../judgement/schema-steps.ts';
import { undoRenames } from '../renames/schema-names.ts';
import { storedSchema } from '../stored-schema.ts';

const NOTHING: Definitions = new Map();

/**
 * The schemas that a late migration and those that have overtaken it give in either order. In both, the late one's renames are
 * undone, so that an index which only follows a renamed column counts as unchanged.
 */
export interface BothOrders {
  readonly actual: Definitions;
  /** Whether a rename could not be undone, so that whatever has followed it has really changed. */
  readonly hasReusedName: boolean;
  /** Empty if the listed order fails, or the history lacks what is needed to run it. */
  listed(): Definitions;
}

/** Call this after the late migration's `statements`. `before` is the schema that they have found. */
export function bothOrders(
  sql: InternalSql,
  before: Catalog,
  statements: readonly string[],
  overtaking: readonly LaterMigration[],
): BothOrders {
  const renames = renamesIn(statements, before).toReversed();
  const host = sql.connection;
  // CREATE TABLE AS may run for long, so the migration's time limit applies here too.
  const progress = (mayNest: boolean): boolean => host.file.hooks.progress?.(mayNest) === true;
  let hasReusedName = false;
  const runOn = (definitions: Definitions, all: readonly string[]): Definitions => {
    const run = (empty: InternalSql): Definitions => {
      if (!all.every((statement) => works(empty, statement))) return NOTHING;
      for (const rename of renames)
        if (orSqlError(() => undoRenames(empty, [rename])) !== undefined) hasReusedName = true;
      return readDefinitions(empty);
    };
    return EmptyDatabase.of(host, storedSchema(sql), definitions).use(host, run, { progress });
  };
  const current = readDefinitions(sql);
  const actual = renames.length === 0 ? current : runOn(current, []);
  const start = schemaWithout(before, overtaking);
  const later = overtaking.flatMap((each) => splitStatements(each.sql ?? ''));
  let listed: Definitions | undefined;
  return {
    actual,
    hasReusedName,
    listed() {
      listed ??= start ? runOn(start, [...statements, ...later]) : NOTHING;
      return listed;
    },
  };
}

/** Leaves out the last step of a rebuild, which renames a new table. */
function renamesIn(statements: readonly string[], before: Catalog): Rename[] {
  return statements.flatMap((statement): Rename[] => {
    const change = changeOf(wordsOf(statement));
    if (change.kind === 'rename-column')
      return [{ table: change.table, from: change.column, to: change.to }];
    const isOfOldTable = change.kind === 'rename-table' && before.userTables.has(change.table);
    return isOfOldTable ? [{ from: change.table, to: change.to }] : [];
  });
}

/** Returns undefined unless the history says how to undo these migrations, and how to repeat them. */
function schemaWithout(
  { objects }: Catalog,
  migrations: readonly LaterMigration[],
): Definitions | undefined {
  const definitions = new Map(objects.map((each) => [keyOf(each), each.definition]));
  for (const { changes, sql, keptSchema } of migrations.toReversed()) {
    if (keptSchema) continue;
    if (changes === undefined || sql === undefined) return undefined;
    for (const [key, [old]] of Object.entries(changes)) {
      if (old === null) definitions.delete(key);
      else definitions.set(key, old);
    }
  }
  return definitions;
}

/** Statements that change rows are only compiled, since they may take long, or need rows that are missing here. */
function works({ connection }: InternalSql, statement: string): boolean {
  try {
    if (DEFINING.has(firstKeyword(statement))) connection.execute(statement, 'names-and-texts');
    else connection.prepare(statement, 'names-and-texts')?.release();
    return true;
  } catch (error) {
    refusalIn(error);
    return false;
  }
}
