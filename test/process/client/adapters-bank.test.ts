import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createDatabase } from 'db0';
import createKnex, { type Knex } from 'knex';
import { Kysely, sql } from 'kysely';
import { expect, onTestFinished, test } from 'vitest';
import { quorateConnector } from '../../../dist/adapters/db0/index.js';
import { drizzle } from '../../../dist/adapters/drizzle/index.js';
import { quorateClient } from '../../../dist/adapters/knex/index.js';
import { QuorateDialect } from '../../../dist/adapters/kysely/index.js';
import { createClient } from '../../../dist/adapters/libsql/index.js';
import { PrismaQuorate } from '../../../dist/adapters/prisma/index.js';
import { sqlite3 } from '../../../dist/adapters/sqlite3/index.js';
import { typeormDriver } from '../../../dist/adapters/typeorm/index.js';
import { connect, type Database, quorateErrorOf } from '../../../dist/index.js';
import { runnerConnection } from '../../support/adapters/typeorm-connection.ts';
import { IS_FULL_RUN } from '../../support/full-run.ts';
import { IS_SEARCH, runsOr } from '../../support/seeds.ts';
import { FailingCluster } from '../failing-cluster.ts';

/*
 * A bank through every adapter, while leaders are killed and handed over. Each adapter has a database of its own, and a
 * teller who keeps a record of what was acknowledged. QUORATE_RUNS sets the number of leaders that are killed.
 */

const KILLS = runsOr(IS_FULL_RUN ? 3 : 1);
/** `booking` has no unique column, so a write that ran twice shows. Its foreign key is violated on purpose. */
const TABLES = `create table account (id integer primary key, balance integer); insert into account values (1, 0), (2, 0);
  create table booking (number integer, kind text, branch integer references account)`;

interface Teller {
  run(statement: string): PromiseLike<unknown>;
  transaction(statements: readonly string[]): PromiseLike<unknown>;
  close?(): PromiseLike<unknown>;
  /** Whether the tool has one connection, on which foreign keys can be switched off for good. */
  readonly keepsPragmas?: true;
}

async function inOrder(statements: readonly string[], run: Teller['run']): Promise<void> {
  for (const statement of statements) await run(statement);
}

function knexTeller(knex: Knex): Teller {
  return {
    run: (text) => knex.raw(text),
    transaction: (all) => knex.transaction((trx) => inOrder(all, (text) => trx.raw(text))),
    close: () => knex.destroy(),
  };
}

const settleOutcomes = true;
const TELLERS: Record<string, (database: Database) => Teller | Promise<Teller>> = {
  'db0 script'(database) {
    const db = createDatabase(quorateConnector({ database, settleOutcomes }));
    return {
      run: (text) => db.prepare(text).run(),
      transaction: (all) => db.exec(['BEGIN', ...all, 'COMMIT'].join(';')),
    };
  },
  'Drizzle with retries'(database) {
    const db = drizzle({ database, settleOutcomes });
    return {
      run: (text) => db.run(text),
      transaction: (all) =>
        db.transaction((tx) => inOrder(all, (text) => tx.run(text)), { retries: 20 }),
    };
  },
  Knex: (database) =>
    knexTeller(createKnex({ client: quorateClient({ database, settleOutcomes }) })),
  'Knex with a pool of one'(database) {
    const client = quorateClient({ database, settleOutcomes });
    return { ...knexTeller(createKnex({ client, pool: { min: 1, max: 1 } })), keepsPragmas: true };
  },
  Kysely(database) {
    const db = new Kysely({ dialect: new QuorateDialect({ database, settleOutcomes }) });
    return {
      run: (text) => sql.raw(text).execute(db),
      transaction: (all) =>
        db.transaction().execute((tx) => inOrder(all, (text) => sql.raw(text).execute(tx))),
    };
  },
  'libsql batch'(database) {
    const client = createClient({ database, settleOutcomes });
    return { run: (text) => client.execute(text), transaction: (all) => client.batch([...all]) };
  },
  async Prisma(database) {
    const adapter = await new PrismaQuorate({ database, settleOutcomes }).connect();
    const query = (text: string) => ({ sql: text, args: [], argTypes: [] });
    return {
      run: (text) => adapter.queryRaw(query(text)),
      async transaction(all) {
        const tx = await adapter.startTransaction();
        await inOrder(all, (text) => tx.executeRaw(query(text))).catch(async (error: unknown) => {
          await tx.rollback();
          throw error;
        });
        await tx.commit();
      },
    };
  },
  async 'sqlite3 under Knex'(database) {
    const { constructor: Dialect } = createKnex({
      client: 'sqlite3',
      useNullAsDefault: true,
    }).client;
    const client = class extends (Dialect as typeof Knex.Client) {
      _driver(): unknown {
        return sqlite3({ database });
      }
    };
    const knex = createKnex({ client, connection: { filename: 'unused' }, useNullAsDefault: true });
    return { ...knexTeller(knex), keepsPragmas: true };
  },
  async TypeORM(database) {
    const driver = await runnerConnection(typeormDriver({ database, settleOutcomes }));
    const run = (text: string) => driver.runAsync(text);
    const transaction = (all: readonly string[]) =>
      inOrder(['BEGIN TRANSACTION', ...all, 'COMMIT'], run).catch(async (error: unknown) => {
        await run('ROLLBACK');
        throw error;
      });
    return { run, transaction, close: () => driver.closeAsync(), keepsPragmas: true };
  },
};

class Bank {
  readonly acknowledged: number[] = [];
  transfers = 0;
  rolledBack = 0;
  readonly name: string;
  readonly database: Database;

  constructor(name: string, servers: readonly string[]) {
    this.name = name;
    this.database = connect({ servers, database: name.replaceAll(' ', '-') });
  }

  /** Throws if a single statement fails, or a transaction fails without being rolled back. */
  async work(isOver: () => boolean): Promise<void> {
    const teller = await TELLERS[this.name](this.database);
    if (teller.keepsPragmas) await teller.run('PRAGMA foreign_keys = OFF');
    const branch = teller.keepsPragmas ? 99 : 1;
    for (let number = 0; !isOver(); number++) {
      const book = (kind: string) => `insert into booking values (${number}, '${kind}', ${branch})`;
      if (number % 3 === 0) await teller.run(book('fee'));
      else if (number % 3 === 1) {
        await teller.run(`${book('interest')} returning number`);
      } else {
        const moves = [-1, 1].map(
          (sum, i) => `update account set balance = balance + ${sum} where id = ${i + 1}`,
        );
        try {
          await teller.transaction([...moves, book('transfer')]);
          this.transfers++;
        } catch (error) {
          if (quorateErrorOf(error)?.outcome !== 'rolled-back') throw error;
          this.rolledBack++;
          continue;
        }
      }
      this.acknowledged.push(number);
    }
    await teller.close?.();
  }
}

test('every adapter recovers by itself, and no write is lost or doubled', async () => {
  const root = mkdtempSync(join(tmpdir(), 'quorate-bank-'));
  const cluster = await FailingCluster.start(root);
  const banks = Object.keys(TELLERS).map((name) => new Bank(name, cluster.servers));
  let isOver = false;
  onTestFinished(async () => {
    isOver = true;
    await Promise.all(banks.map(({ database }) => database.close({ graceMs: 0 })));
    await cluster.stop();
    rmSync(root, { recursive: true });
  });
  for (const { database } of banks) await database.executeMultiple(TABLES);
  const working = Promise.all(banks.map((bank) => bank.work(() => isOver)));
  const allProgress = async (): Promise<void> => {
    const before = banks.map(({ acknowledged }) => acknowledged.length);
    const stuck = () =>
      banks
        .filter(({ acknowledged }, i) => acknowledged.length < before[i] + 6)
        .map(({ name }) => name);
    await expect.poll(stuck, { timeout: 60_000 }).toEqual([]);
  };
  const faults = async (): Promise<void> => {
    for (let round = 0; round < 2 * KILLS && !isOver; round++) {
      await allProgress();
      await (round % 2 === 0 ? cluster.killLeader() : cluster.handOver());
    }
    await allProgress();
    isOver = true;
  };
  const faulting = faults();
  await working.finally(async () => {
    isOver = true;
    await faulting.catch(() => undefined);
  });
  await faulting;

  for (const { name, database, acknowledged, transfers, rolledBack } of banks) {
    const booked = await database.query('select number from booking order by number');
    expect(
      booked.map(({ number }) => number),
      name,
    ).toEqual(acknowledged);
    const balances = await database.query('select balance from account order by id');
    expect(
      balances.map(({ balance }) => balance),
      name,
    ).toEqual([0 - transfers, transfers]);
    if (/(retries|batch|script)$/.test(name)) expect(rolledBack, name).toBe(0);
  }
  if (IS_SEARCH) {
    console.table(
      banks.map(({ name, acknowledged, rolledBack }) => ({
        name,
        acknowledged: acknowledged.length,
        rolledBack,
      })),
    );
  }
});
