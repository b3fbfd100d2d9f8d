import sqliteAsItIs, { type Database } from '@sqlite.org/sqlite-wasm';
import { expect, test } from 'vitest';
import { brokenStatements } from '../../../../../test/support/machine/broken-statements.ts';
import {
  type StatementPairs,
  statementPairs,
} from '../../../../../test/support/machine/statement-pairs.ts';
import { FIRST_SEED, runsOr } from '../../../../../test/support/seeds.ts';
import { must } from '../../../../common/base/index.ts';
import { statementShape } from '../../../../common/sql/index.ts';

const SEEDS = runsOr(30, 4);
/** Values for `?1` and `?2`: rows that exist and rows that do not, duplicates, and NULL. */
const VALUES = [1, 2, 7].flatMap((first) => [1, 3, 8, null].map((second) => [first, second]));

/** Returns the statements for which the migration would wait. */
function alarms({ schema, migration, statements }: StatementPairs): ReadonlySet<string> {
  const shapes = statements.map((each) => must(statementShape(each)));
  const broken = brokenStatements(schema, migration, shapes);
  return new Set(statements.filter((_, i) => broken.has(shapes[i])));
}

interface Outcome {
  /** An application reads a row by position, or by name, for which the last column of that name counts. */
  readonly result: readonly (readonly unknown[])[];
  readonly columns: readonly string[];
  readonly tables: Record<string, unknown[][]>;
  readonly newData: readonly unknown[][];
}

/** Runs a statement and rolls it back. Returns undefined if it fails. */
function outcomeOf(
  database: Database,
  sql: string,
  values: (number | null)[],
  readOldData: StatementPairs['readOldData'],
  readNewData?: string,
): Outcome | undefined {
  const count = sql.includes('?2') ? 2 : Number(sql.includes('?1'));
  database.exec('begin');
  try {
    const columns: string[] = [];
    const bind = values.slice(0, count);
    const options = { bind, columnNames: columns, rowMode: 'array' } as const;
    const result = database.exec(sql, { ...options, returnValue: 'resultRows' });
    const tables = readOldData.map(([table, query]) => [table, database.selectArrays(query)]);
    const newData = readNewData === undefined ? [] : database.selectArrays(readNewData);
    return { result, columns, tables: Object.fromEntries(tables), newData };
  } catch {
    return undefined;
  } finally {
    database.exec('rollback');
  }
}

/** Whether plain SQLite shows, for some values, that the migration has changed what the statement does. */
function isHarmed(old: Database, fresh: Database, sql: string, pairs: StatementPairs): boolean {
  const { readOldData, readNewData } = pairs;
  const written = fresh.selectArrays(readNewData);
  const tried = sql.includes('?') ? VALUES : [[]];
  return tried.some((values) => {
    const before = outcomeOf(old, sql, values, readOldData);
    if (before === undefined) return false;
    const after = outcomeOf(fresh, sql, values, readOldData, readNewData);
    if (after === undefined) return true;
    const seen = ({ result, columns, tables }: Outcome): string => {
      const read = (row: readonly unknown[]): unknown[] =>
        before.columns.map((name, i) => [row[i], row[columns.lastIndexOf(name)]]);
      return JSON.stringify([result.map(read).sort(), tables]);
    };
    const kept = new Set(after.newData.map(String));
    // New data may go with its row. The tables begin with three rows, so with fewer the statement has asked for that.
    const isLost = (row: unknown[]): boolean => {
      const owners = after.tables[String(row[0])];
      return !kept.has(String(row)) && owners.length >= 3 && owners.some(([id]) => id === row[1]);
    };
    return seen(before) !== seen(after) || written.some(isLost);
  });
}

test('a migration waits for each older statement that it harms in plain SQLite, and for few others', async () => {
  const library = await sqliteAsItIs();
  library.config.warn = () => undefined;
  const missed: string[] = [];
  const falseAlarms: string[] = [];
  const counts = { harmed: 0, harmless: 0 };
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    const pairs = statementPairs(seed);
    const { schema, migration, newData, statements } = pairs;
    const [old, fresh] = [schema, `${schema}; ${migration}`].map((sql) => {
      const database = new library.oo1.DB(':memory:', 'c');
      return database.exec(`${sql}; pragma foreign_keys = on`);
    });
    // The newer release writes without the triggers of the older one, so that the older columns stay the same.
    library.capi.sqlite3_db_config(fresh, library.capi.SQLITE_DBCONFIG_ENABLE_TRIGGER, 0, 0);
    fresh.exec(`${newData};`);
    library.capi.sqlite3_db_config(fresh, library.capi.SQLITE_DBCONFIG_ENABLE_TRIGGER, 1, 0);
    const found = alarms(pairs);
    for (const sql of statements) {
      const harmed = isHarmed(old, fresh, sql, pairs);
      counts[harmed ? 'harmed' : 'harmless']++;
      if (harmed !== found.has(sql)) {
        (harmed ? missed : falseAlarms).push(`seed ${seed}: ${sql} | ${migration}`);
      }
    }
    old.close();
    fresh.close();
  }
  expect(missed).toEqual([]);
  expect(counts.harmed).toBeGreaterThan(2 * SEEDS);
  expect(falseAlarms.length, falseAlarms.join('\n')).toBeLessThan(counts.harmless / 50);
});
