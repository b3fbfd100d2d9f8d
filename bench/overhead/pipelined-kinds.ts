import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Database, Transaction } from 'quorate';
import { type Build, entryOf } from '../servers/build.ts';
import { install } from '../servers/peer-packages.ts';
import { untilQuiet } from './cpu-time.ts';
import type { Execute } from './scenario.ts';

/** Runs `body` in a transaction. */
export type Transact = (
  body: (execute: Execute) => Promise<void>,
  number: number,
) => Promise<unknown>;

export interface Kind {
  readonly title: string;
  readonly declaresMigrations?: true;
  /** Every transaction whose number is a multiple of this must fail. */
  readonly failsEvery?: number;
  prepare(database: Database, build: Build): Transact | Promise<Transact>;
}

function executeIn(tx: Pick<Transaction, 'execute'>): Execute {
  return (sql, values) => tx.execute(sql, values);
}

function plain(database: Database): Transact {
  return (body) => database.transaction((tx) => body(executeIn(tx)));
}

function endingWith(every: number, last: (tx: Transaction) => Promise<unknown>): Kind['prepare'] {
  return (database) => (body, number) =>
    database.transaction(async (tx) => {
      await body(executeIn(tx));
      if (number % every === 0) await last(tx);
    });
}

function copyingInto(table: string): Kind['prepare'] {
  return async (database) => {
    await database.executeMultiple(`CREATE ${table};
      CREATE TRIGGER copying AFTER INSERT ON note BEGIN INSERT INTO copy VALUES (new.text); END`);
    return plain(database);
  };
}

function returning(database: Database): Transact {
  return (body) =>
    database.transaction((tx) =>
      body((sql, values) =>
        tx.execute(sql.startsWith('SELECT') ? sql : `${sql} RETURNING *`, values),
      ),
    );
}

async function captured(database: Database): Promise<Transact> {
  let hasBegun = false;
  const listen = async (): Promise<void> => {
    for await (const _ of database.changes({ rows: ['note', 'account'] })) hasBegun = true;
  };
  listen().catch((error) => {
    if (error.code !== 'CLOSED') throw error;
  });
  while (!hasBegun) {
    await database.batch([
      'INSERT INTO account VALUES (-1, 0)',
      'DELETE FROM account WHERE id = -1',
    ]);
    await untilQuiet();
  }
  return plain(database);
}

function knexWith(options: object): Kind['prepare'] {
  return async (database, build) => {
    const { default: knex } = await import('knex');
    const { quorateClient } = await import(entryOf(build, 'knex'));
    const orm = knex({ client: quorateClient({ database, ...options }) });
    return (body) => orm.transaction((tx) => body((sql, values) => tx.raw(sql, values)));
  };
}

async function throughDrizzle(database: Database, build: Build): Promise<Transact> {
  const { sql: tag } = await import('drizzle-orm');
  const { drizzle }: typeof import('quorate/drizzle') = await import(entryOf(build, 'drizzle'));
  const orm = drizzle({ database });
  const template = (sql: string): TemplateStringsArray =>
    Object.assign(sql.split('?'), { raw: [] });
  return (body) =>
    orm.transaction((tx) => body((sql, values) => tx.run(tag(template(sql), ...values))));
}

function sequelizeWith(options: object): Kind['prepare'] {
  return async (database, build) => {
    const installed = await install('sequelize', '6.37.8');
    const { Sequelize } = createRequire(join(installed, 'package.json'))('sequelize');
    const { sqlite3 } = await import(entryOf(build, 'sqlite3'));
    const dialectModule = sqlite3({ database });
    const orm = new Sequelize({
      dialect: 'sqlite',
      dialectModule,
      storage: 'app',
      logging: false,
      ...options,
    });
    return (body) =>
      orm.transaction((transaction: unknown) =>
        body((sql, replacements) => orm.query(sql, { replacements, transaction })),
      );
  };
}

export const PIPELINED_KINDS: Readonly<Record<string, Kind>> = {
  'pipelined-plain': { title: 'plain', prepare: plain },
  'pipelined-returning': { title: 'with RETURNING', prepare: returning },
  'pipelined-migrations': {
    title: 'with declared migrations',
    declaresMigrations: true,
    prepare: plain,
  },
  'pipelined-trigger': { title: 'with a trigger', prepare: copyingInto('TABLE copy (text)') },
  'pipelined-fts5': {
    title: 'with an FTS5 trigger',
    prepare: copyingInto('VIRTUAL TABLE copy USING fts5(text)'),
  },
  'pipelined-capture': { title: 'with change data capture', prepare: captured },
  'pipelined-savepoint': {
    title: 'in a savepoint',
    prepare: (database) => (body) =>
      database.transaction((tx) => tx.savepoint((inner) => body(executeIn(inner)))),
  },
  'pipelined-some-savepoints': {
    title: 'one in ten has a savepoint',
    prepare: endingWith(10, (tx) => tx.savepoint((inner) => inner.execute('SELECT 1'))),
  },
  'pipelined-some-errors': {
    title: 'one in ten violates a constraint',
    failsEvery: 10,
    prepare: endingWith(10, (tx) => tx.execute('INSERT INTO account VALUES (0, 0)')),
  },
  'pipelined-some-waits': {
    title: 'one in ten waits for 5 ms',
    prepare: endingWith(10, () => sleep(5)),
  },
  'pipelined-wait': { title: 'each waits for 5 ms', prepare: endingWith(1, () => sleep(5)) },
  'pipelined-drizzle': { title: 'Drizzle', prepare: throughDrizzle },
  'pipelined-knex': {
    title: 'Knex without `settleOutcomes`',
    prepare: knexWith({ settleOutcomes: false }),
  },
  'pipelined-knex-settled': {
    title: 'Knex with `settleOutcomes`',
    prepare: knexWith({ settleOutcomes: true }),
  },
  'pipelined-sequelize': {
    title: 'Sequelize with IMMEDIATE',
    prepare: sequelizeWith({ transactionType: 'IMMEDIATE' }),
  },
};
