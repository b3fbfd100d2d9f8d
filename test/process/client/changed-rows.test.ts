import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Database, type QuorateNode, type RowChange, startNode } from '../../../dist/index.js';
import { quoteIdentifier } from '../../../src/common/sql/index.ts';
import type { Api, ApiSession } from '../../apis/api.ts';
import { nativeApis } from '../../apis/native.ts';
import { protocolApis } from '../../apis/protocols.ts';
import { freePort } from '../../support/processes/processes.ts';
import { RowMirror, rowTexts } from '../../support/row-mirror.ts';
import { type RowProgram, rowProgram } from '../../support/row-programs.ts';
import { FIRST_SEED, runsOr } from '../../support/seeds.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* On every way to write, a mirror that is fed by `db.changes({ rows })` stays equal to its tables. */

const [NODE, HTTP] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
/** Number of schemas, which take turns on the ways. For a longer search: QUORATE_RUNS=1000 */
const SCHEMAS = runsOr(20);
const PLAIN = { rows: 'plain' } as const;

const dir = directoryForFile('changed-rows');
let node: QuorateNode;

beforeAll(async () => {
  node = await startNode({ dir, address: NODE, http: { address: HTTP }, log: () => undefined });
  await node.ready();
});

afterAll(async () => {
  await node.close();
});

/** A way that sends each statement through `send`, which gets only single writes and schema changes. */
function withoutTransactions(
  name: string,
  send: (db: Database, sql: string) => Promise<unknown>,
): Api {
  const open = async (database: string): Promise<ApiSession> => ({
    run: async (sql) => {
      if (/^(?:insert|update|delete|create|alter)/.test(sql))
        await send(node.database(database), sql);
      return { rows: [] };
    },
    close: async () => undefined,
  });
  return { name, open };
}

function allApis(): Api[] {
  let keys = 0;
  return [
    ...nativeApis(node).filter(({ name }) => !name.includes('named')),
    ...protocolApis(NODE, HTTP),
    withoutTransactions('a script', (db, sql) => db.executeMultiple(`${sql}; ${sql}`)),
    withoutTransactions('an idempotency key', (db, sql) =>
      db.execute(sql, [], { key: `${++keys}` }),
    ),
    withoutTransactions('a batch that repeats a statement', (db, sql) => db.batch([sql, sql, sql])),
    withoutTransactions('concurrent writes', (db, sql) =>
      Promise.allSettled([sql, sql, sql].map((each) => db.execute(each))),
    ),
  ];
}

/** Feeds a mirror with the changes of some tables. */
class Listener {
  readonly mirror = new RowMirror();
  readonly #db: Database;
  readonly #tables: readonly string[];
  readonly #changes: AsyncIterableIterator<RowChange>;

  constructor(db: Database, tables: readonly string[]) {
    this.#db = db;
    this.#tables = tables;
    this.#changes = db.changes({ rows: [...tables, 'mark'], after: 0 });
    for (const table of tables) this.mirror.set(table, []);
  }

  /** Applies all changes up to the next one of the table `mark`. */
  async readToMark(): Promise<void> {
    for (;;) {
      const { value } = await this.#changes.next();
      if (value.table === 'mark') return;
      this.mirror.apply(value);
    }
  }

  async expectEqualTables(): Promise<void> {
    await this.#db.execute('update mark set n = n + 1');
    await this.readToMark();
    for (const table of this.#tables) {
      const rows = await this.#db.query(`select * from ${quoteIdentifier(table)}`, [], PLAIN);
      expect(this.mirror.rowsOf(table), table).toEqual(rowTexts(rows));
    }
  }

  async close(): Promise<void> {
    await this.#changes.return?.();
  }

  async reload(): Promise<void> {
    for (const table of this.#tables) {
      this.mirror.set(
        table,
        await this.#db.query(`select * from ${quoteIdentifier(table)}`, [], PLAIN),
      );
    }
  }
}

/** Returns the number of changed rows. */
async function check(api: Api, name: string, program: RowProgram): Promise<number> {
  const db = node.database(name);
  await db.batch([...program.schema, 'create table mark as select 0 as n']);
  const listener = new Listener(db, program.tables);
  await listener.readToMark();
  const session = await api.open(name);
  for (const { statements, changesColumns } of program.steps) {
    if (changesColumns) await listener.expectEqualTables();
    // Many statements violate a constraint, as they are meant to.
    for (const sql of statements) await session.run(sql).catch(() => undefined);
    if (changesColumns) await listener.reload();
  }
  await session.close();
  await listener.expectEqualTables();
  await listener.close();
  await db.deleteDatabase();
  await db.close();
  return listener.mirror.count;
}

test('the changed rows are exact on every way to write', {
  timeout: 300_000 + SCHEMAS * 5_000,
}, async () => {
  const apis = allApis();
  let changes = 0;
  // The ways run side by side, since each mostly waits for the disk.
  const runs = apis.map(async (api, i) => {
    for (let seed = FIRST_SEED + i; seed < FIRST_SEED + SCHEMAS; seed += apis.length) {
      const count = await check(api, `d${seed}`, rowProgram(seed)).catch((cause) => {
        throw new Error(`seed ${seed}, through ${api.name}`, { cause });
      });
      changes += count;
    }
  });
  await Promise.all(runs);
  expect(SCHEMAS).toBeGreaterThanOrEqual(apis.length);
  expect(changes).toBeGreaterThan(SCHEMAS * 10);
});
