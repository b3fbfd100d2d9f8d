import { writeFileSync } from 'node:fs';
import { type Driver, libsqlDriver, ownDriver, type SyncDatabase, syncDriver } from './drivers.ts';
import { creation, type Input, insertion, PHOTOS, rowsOf, type Table, TICKETS } from './inputs.ts';
import type { Kind, Work } from './kind.ts';
import { outputOf } from './rig.ts';

/** Each call creates a table and fills it. The answer is that table's content. */
function filling(driver: Driver, table: Table, fill: (name: string) => unknown): Work {
  return {
    async call(number) {
      await driver.execute(creation(`import${number}`, table));
      await fill(`import${number}`);
    },
    check: (number) => driver.query(`SELECT * FROM import${number} ORDER BY id`),
  };
}

/** `writer` prepares its statements, and returns the function that writes a row. */
function loop(
  writer: (database: SyncDatabase, name: string) => (row: readonly Input[]) => unknown,
): Kind['prepare'] {
  return async (rig, side, size) => {
    const [database, rows] = [await rig.sync(side), rowsOf(TICKETS, size)];
    return filling(syncDriver(database), TICKETS, (name) => {
      const write = writer(database, name);
      database.exec('BEGIN');
      for (const row of rows) write(row);
      database.exec('COMMIT');
    });
  };
}

export const INSERT_LOOP: Kind = {
  title: 'N INSERTs in a transaction',
  sizes: [1_000, 10_000],
  peers: { 'quorate/better-sqlite3': 'better-sqlite3', 'quorate/node-sqlite': 'node:sqlite' },
  prepare: loop((database, name) => {
    const insert = database.prepare(insertion(name, TICKETS));
    return (row) => insert.run(...row);
  }),
};

export const READ_THEN_WRITE: Kind = {
  title: 'N INSERTs in a transaction, each after a lookup',
  sizes: [500, 5_000],
  peers: { 'quorate/better-sqlite3': 'better-sqlite3' },
  prepare: loop((database, name) => {
    const find = database.prepare(`SELECT subject FROM ${name} WHERE id = ?`);
    const insert = database.prepare(insertion(name, TICKETS));
    return (row) => find.get(row[0]) ?? insert.run(...row);
  }),
};

export const BATCH: Kind = {
  title: 'a batch of N INSERTs, beside COPY',
  sizes: [2_500, 25_000],
  peers: { HTTP: 'PostgreSQL' },
  async prepare(rig, side, size) {
    const rows = rowsOf(TICKETS, size);
    if (side === 'PostgreSQL') {
      const lines = rows.map((row) => `${row.join('\t')}\n`).join('');
      const copy = (name: string): unknown => rig.psql(`COPY ${name} FROM STDIN`, lines);
      return filling(await rig.driver(side), TICKETS, copy);
    }
    const client = await rig.libsql();
    return filling(libsqlDriver(client), TICKETS, (name) => {
      const sql = insertion(name, TICKETS);
      const statements = rows.map((args) => ({ sql, args }));
      return client.batch(statements, 'write');
    });
  },
};

export const CSV_FILE: Kind = {
  title: '`.import` of N rows of CSV',
  sizes: [10_000, 100_000],
  peers: { 'quorate shell': 'sqlite3' },
  async prepare(rig, side, size) {
    const [file, path] = [rig.newPath(), rig.newPath()];
    const lines = rowsOf(TICKETS, size).map((row) => `${row.join()}\n`);
    writeFileSync(file, lines.join(''));
    const through = (driver: Driver, shell: readonly string[]): Work =>
      filling(driver, TICKETS, (name) =>
        outputOf([...shell, `.import --csv --skip 0 "${file}" ${name}`]),
      );
    if (side === 'sqlite3')
      return through(syncDriver(await rig.sync('better-sqlite3', path)), [side, path]);
    const [database, { address }] = [await rig.connect(), await rig.server()];
    return through(ownDriver(database), [...rig.command, 'shell', '-s', address, database.name]);
  },
};

export const BLOBS_IN: Kind = {
  title: 'N INSERTs of 1 MiB each',
  sizes: [2, 24],
  peers: { embedded: 'better-sqlite3' },
  async prepare(rig, side, size) {
    const [driver, rows] = [await rig.driver(side), rowsOf(PHOTOS, size)];
    return filling(driver, PHOTOS, async (name) => {
      for (const row of rows) await driver.execute(insertion(name, PHOTOS), row);
    });
  },
};
