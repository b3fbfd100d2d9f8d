import { expect, test } from 'vitest';
import { codeOf, EnginePair, rows } from '../../../../test/support/engine-pair.ts';
import { IS_SEARCH } from '../../../../test/support/seeds.ts';
import { SQLITE } from '../../../common/base/index.ts';
import { LOGGED, ROW_LOG_TABLES } from '../../../common/sql/index.ts';
import type { Connection } from '../connections/connection.ts';
import type { FaultPoint } from '../options.ts';

const SCHEMA = [
  'create table parent (id integer primary key, name unique, loud as (upper(name)))',
  'create table child (parent references parent on delete cascade, note)',
  "insert into parent values (1, 'a'), (2, 'b')",
  "insert into child values (1, printf('%.9000c', 'x')), (2, 'y')",
  ...ROW_LOG_TABLES,
  `create view ${LOGGED}parent as select 1`,
  `create view ${LOGGED}child as select 1`,
];

/** All that a statement may change, including the log and the triggers. */
function contents(connection: Connection): string {
  const tables = rows(connection, "select name from sqlite_schema where type = 'table'").flat();
  const all = [
    'name, sql from sqlite_schema order by name',
    ...tables.map((name) => `* from ${name}`),
  ];
  return JSON.stringify(all.map((query) => rows(connection, `select ${query}`)));
}

/** Runs `sql` with a fault at the `count`-th point of a kind, and commits whatever is left of its transaction. */
class Trial {
  #left = Number.POSITIVE_INFINITY;
  readonly #pair: EnginePair;
  readonly before: string;

  constructor(kind: FaultPoint) {
    const strikes = (point: FaultPoint): boolean => point === kind && this.#left-- === 0;
    this.#pair = new EnginePair({ faults: { strikes } });
    for (const sql of SCHEMA) this.#pair.write(sql);
    this.before = contents(this.#pair.writer);
  }

  /** Returns the result code, the contents afterwards, and whether the fault has struck. Then undoes everything. */
  run(begin: string, sql: string, count: number): { code: number; after: string; struck: boolean } {
    const hooks = { progress: () => false, exhaust: () => true };
    const connection = this.#pair.open({ hooks }, 'head');
    connection.execute(begin);
    this.#left = count;
    const code = codeOf(() => rows(connection, sql));
    const struck = this.#left < 0;
    this.#left = Number.POSITIVE_INFINITY;
    if (begin === '') expect(connection.autocommit).toBe(true);
    else if (!connection.autocommit) connection.execute('commit');
    const after = contents(connection);
    this.#pair.revert();
    return { code, after, struck };
  }
}

const STATEMENTS = [
  "replace into parent values (3, 'a'), (4, 'c')",
  'update child set note = 1 returning parent',
  'drop table parent',
];
/** Distance between the points that are tried. A search tries all of them. */
const STRIDE = IS_SEARCH ? 1 : 61;

test.each(['step', 'page', 'allocation'] as const)(
  'a statement that fails at any %s changes its tables and the log together, or neither (E11)',
  (kind) => {
    const trial = new Trial(kind);
    for (const sql of STATEMENTS) {
      const whole = trial.run('', sql, Number.POSITIVE_INFINITY).after;
      for (const begin of ['', 'begin']) {
        let failures = 0;
        for (let count = 0; ; count += kind === 'page' ? 1 : STRIDE) {
          const { code, after, struck } = trial.run(begin, sql, count);
          const possible = code === SQLITE.OK ? [whole] : [trial.before, whole];
          expect(possible.includes(after), `${begin}; ${sql} at ${count}: ${code}`).toBe(true);
          if (code !== SQLITE.OK) failures++;
          if (!struck) break;
        }
        expect(failures).toBeGreaterThan(0);
      }
    }
  },
);
