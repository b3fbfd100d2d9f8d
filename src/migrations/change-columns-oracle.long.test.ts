import sqliteAsItIs from '@sqlite.org/sqlite-wasm';
import { expect, test } from 'vitest';
import type { World } from '../../proof/sim/world/world.ts';
import { Copy, seededStory } from '../../test/support/migrations/copies.ts';
import {
  OPERATIONS,
  type OrdinaryChange,
  ordinaryChange,
  type Twins,
} from '../../test/support/migrations/ordinary-changes.ts';
import { FIRST_SEED, runsOr } from '../../test/support/seeds.ts';
import { QuorateError } from '../common/base/index.ts';
import { changeColumns } from './change-columns.ts';
import { defineMigrations } from './define.ts';
import { sqlMigration } from './steps.ts';

/** Schemas for each operation. `QUORATE_RUNS=250` runs 1,000 in all. */
const SCHEMAS = runsOr(3);
const STATEMENTS = { before: 6, beside: 30, after: 12 };
const SCHEMA = `select name, sql from sqlite_schema where tbl_name not glob '__quorate_*' order by name`;
const TRIGGERS = `select sql from sqlite_schema where type = 'trigger' and tbl_name <> 'listing' order by rowid`;

const library = await sqliteAsItIs();
library.config.warn = () => undefined;

/** The rows of a statement and the number that it has changed, or the extended code of its error. */
type Outcome = { readonly rows: unknown[][]; readonly changes: number } | string;

/** Plain SQLite with the original schema, and the comparison with it. */
class Oracle {
  readonly #database = new library.oo1.DB(':memory:', 'c');
  readonly #change: OrdinaryChange;

  constructor(change: OrdinaryChange) {
    this.#change = change;
    this.#database.exec(`pragma foreign_keys = off; ${change.first}; pragma foreign_keys = on`);
    library.capi.sqlite3_extended_result_codes(this.#database.pointer ?? 0, 1);
  }

  /** Runs a statement in both databases, and expects the same outcome. */
  async compare({ database }: Copy, { sql, plain }: Twins): Promise<void> {
    const isQuery = sql.startsWith('select');
    const actual = await database.execute(sql).then(
      ({ rows, rowsAffected }): Outcome => ({
        rows: rows.map((row) => Array.from(row)),
        changes: isQuery ? 0 : rowsAffected,
      }),
      (error: unknown) => (error instanceof QuorateError && error.extendedCode) || String(error),
    );
    expect(actual, sql).toEqual(this.#run(plain, isQuery));
  }

  #run(sql: string, isQuery: boolean): Outcome {
    try {
      const rows = this.#database.exec(sql, { rowMode: 'array', returnValue: 'resultRows' });
      return { rows, changes: isQuery ? 0 : this.#database.changes() };
    } catch (error) {
      return /SQLITE_\w+/.exec(String(error))?.[0] ?? String(error);
    }
  }

  /** Replaces NULL in a column that becomes NOT NULL, without firing triggers. */
  replaceNull(): void {
    const { replacement } = this.#change;
    if (replacement === '') return;
    const { sqlite3_db_config: configure, SQLITE_DBCONFIG_ENABLE_TRIGGER: triggers } = library.capi;
    configure(this.#database, triggers, 0, 0);
    this.#database.exec(replacement);
    configure(this.#database, triggers, 1, 0);
  }

  close(): void {
    this.#database.close();
  }
}

function same(sql: string): Twins {
  return { sql, plain: sql };
}

/** Lets two releases write in turn while the change is made. Returns false if the change was refused. */
async function play(world: World, change: OrdinaryChange, oracle: Oracle): Promise<boolean> {
  const { schema, contract, replacement } = change;
  const first = sqlMigration('0001', `pragma foreign_keys = off; ${change.first}`);
  const drops = contract === '' ? [] : [sqlMigration('0002', contract, { kind: 'contract' })];
  // Small batches let the old release write between them.
  const steps = changeColumns('0003', change.line).map((step) =>
    step.step === 'batch' ? { ...step, rows: 2, pauseMs: 15 } : step,
  );
  const old = new Copy(world, 'old', defineMigrations({ entries: [first] }));
  await old.schema.ready();
  const ownStatements = schema.turns
    .flatMap(({ statements }) => statements)
    .map((each) => same(each(schema.original)));
  const writeOld = async (turn: number, isShared = false): Promise<void> => {
    const own = turn % 2 === 0 ? ownStatements.pop() : undefined;
    await oracle.compare(old, own ?? change.draw('old', isShared));
  };
  const compareOld = async (): Promise<void> => {
    for (const each of schema.dump) await oracle.compare(old, same(each(schema.original)));
  };
  for (let i = 0; i < STATEMENTS.before; i++) await writeOld(i);
  const before = await old.database.query(SCHEMA);
  const triggers = await old.database.query(TRIGGERS);

  const fresh = new Copy(world, 'new', defineMigrations({ entries: [first, ...drops, ...steps] }));
  let outcome: 'ready' | QuorateError | undefined;
  void fresh.schema.ready().then(
    () => (outcome = 'ready'),
    (error: QuorateError) => (outcome = error),
  );
  for (let i = 0; outcome === undefined; i++) {
    // The moment at which an existing NULL is replaced is not defined, so the old release does not look meanwhile.
    if (replacement === '' && i < STATEMENTS.beside) await writeOld(i);
    await world.sleep(5);
  }
  if (outcome !== 'ready') {
    expect(outcome.message).toMatch(/^0003(\.drop)? cannot change /);
    expect(await old.database.query(SCHEMA)).toEqual(before);
    await compareOld();
    return false;
  }

  for (let i = 0; i < STATEMENTS.beside; i++) {
    oracle.replaceNull();
    await compareOld();
    await oracle.compare(fresh, change.dump);
    if (i % 3 === 0) await writeOld(i / 3, true);
    else await oracle.compare(fresh, change.draw('new', true));
  }
  oracle.replaceNull();
  await old.database.close();
  await fresh.schema.wait();
  for (let i = 0; i < STATEMENTS.after; i++) {
    await oracle.compare(fresh, change.draw('new'));
    await oracle.compare(fresh, change.dump);
  }
  expect(await fresh.database.query(TRIGGERS)).toEqual(triggers);
  expect(JSON.stringify(await fresh.database.query(SCHEMA))).not.toContain('_quorate_');
  await oracle.compare(fresh, same('select * from pragma_integrity_check'));
  return true;
}

test.each(OPERATIONS)(
  'a generated change (%s) is exact for both releases, or is refused before anything changes',
  { timeout: 60_000 + SCHEMAS * 5_000 },
  async (operation) => {
    let exact = 0;
    for (let i = 0; i < SCHEMAS; i++) {
      const seed = FIRST_SEED + i * OPERATIONS.length + OPERATIONS.indexOf(operation);
      const change = ordinaryChange(seed, operation);
      const oracle = new Oracle(change);
      await seededStory(seed, async (world) => {
        const isCarriedOut = await play(world, change, oracle);
        if (isCarriedOut) exact++;
        // A column that becomes NOT NULL keeps its constraints, so it has other obstacles than one that is replaced.
        if (operation !== 'require') expect(isCarriedOut).toBe(change.isPossible);
      }).catch((cause: unknown) => {
        throw new Error(`seed ${seed}: ${change.line}\n${change.first}`, { cause });
      });
      oracle.close();
    }
    expect(exact).toBeGreaterThanOrEqual(SCHEMAS / 4);
    if (SCHEMAS > 10) console.log(`${operation}: ${exact} exact, ${SCHEMAS - exact} refused`);
  },
);
