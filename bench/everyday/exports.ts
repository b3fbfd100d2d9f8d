import { type Driver, ownDriver, syncDriver } from './drivers.ts';
import { creation, insertion, PHOTOS, PROFILES, rowsOf, type Table, TICKETS } from './inputs.ts';
import type { Kind } from './kind.ts';
import { outputOf } from './rig.ts';

const VALUES_PER_INSERT = 5_000;

async function load(driver: Driver, name: string, table: Table, count: number): Promise<void> {
  await driver.execute(creation(name, table));
  const rows = rowsOf(table, count);
  const step = table === PHOTOS ? 1 : Math.floor(VALUES_PER_INSERT / rows[0].length);
  for (let at = 0; at < count; at += step) {
    const part = rows.slice(at, at + step);
    await driver.execute(insertion(name, table, part.length), part.flat());
  }
}

function reading(table: Table): Kind['prepare'] {
  return async (rig, side, size) => {
    const [driver, name] = [await rig.driver(side), rig.newName()];
    await load(driver, name, table, size);
    return { call: () => driver.query(`SELECT * FROM ${name} ORDER BY id`) };
  };
}

export const NARROW_ROWS: Kind = {
  title: 'a result of N rows with 5 columns',
  sizes: [5_000, 80_000],
  peers: { 'connect()': 'PostgreSQL' },
  prepare: reading(TICKETS),
};

export const WIDE_ROWS: Kind = {
  title: 'a result of N rows with 60 columns',
  sizes: [200, 4_000],
  peers: {
    embedded: 'better-sqlite3',
    'quorate/better-sqlite3': 'better-sqlite3',
    'connect()': 'PostgreSQL',
    HTTP: 'PostgreSQL',
  },
  prepare: reading(PROFILES),
};

export const BLOBS_OUT: Kind = {
  title: 'a result of N blobs of 1 MiB',
  sizes: [2, 24],
  peers: { embedded: 'better-sqlite3' },
  prepare: reading(PHOTOS),
};

const CHANGE = 'UPDATE ticket SET minutes = minutes + 1';

/** Without a feed, a trigger writes each row to a table, from which the application takes it. */
const OUTBOX = ['old', 'new'].map(
  (row) =>
    `json_object('id', ${row}.id, 'reporter', ${row}.reporter, 'subject', ${row}.subject, 'minutes', ${row}.minutes, 'opened', ${row}.opened)`,
);

type Ticket = Readonly<Record<string, unknown>>;

/** Returns what is the same for each repetition of `CHANGE`. */
function changeOf(before: Ticket | undefined, after: Ticket | undefined): unknown {
  return [before?.id, after?.subject, Number(after?.minutes) - Number(before?.minutes)];
}

export const FEED: Kind = {
  title: 'an UPDATE of N rows, until a listener has them, beside a trigger',
  sizes: [1_500, 15_000],
  peers: { embedded: 'better-sqlite3' },
  async prepare(rig, side, size) {
    if (side === 'embedded') {
      const database = await rig.embedded();
      await load(ownDriver(database), 'ticket', TICKETS, size);
      const feed = database.changes({ rows: ['ticket'] });
      return {
        async call() {
          await database.execute(CHANGE);
          const changes: unknown[] = [];
          while (changes.length < size) {
            const { value } = await feed.next();
            changes.push(changeOf(value.old, value.new));
          }
          return changes;
        },
      };
    }
    const database = await rig.sync(side);
    await load(syncDriver(database), 'ticket', TICKETS, size);
    database.exec(`CREATE TABLE outbox (before, after);
      CREATE TRIGGER changed AFTER UPDATE ON ticket BEGIN INSERT INTO outbox VALUES (${OUTBOX}); END`);
    const take = database.prepare('SELECT before, after FROM outbox ORDER BY rowid');
    return {
      call() {
        database.exec(`BEGIN; DELETE FROM outbox; ${CHANGE}; COMMIT`);
        const pairs = take.all().map((row) => Object.values(row));
        return pairs.map(([before, after]) => changeOf(JSON.parse(before), JSON.parse(after)));
      },
    };
  },
};

export const DUMP: Kind = {
  title: '`.dump` of N rows',
  sizes: [8_000, 80_000],
  peers: { 'quorate shell': 'sqlite3' },
  async prepare(rig, side, size) {
    let shell: readonly string[];
    if (side === 'sqlite3') {
      const path = rig.newPath();
      await load(syncDriver(await rig.sync('better-sqlite3', path)), 'ticket', TICKETS, size);
      shell = [side, path];
    } else {
      const database = await rig.connect();
      await load(ownDriver(database), 'ticket', TICKETS, size);
      shell = [...rig.command, 'shell', '-s', (await rig.server()).address, database.name];
    }
    let script = '';
    return {
      async call() {
        script = await outputOf([...shell, '.dump']);
      },
      // The shells quote differently, so the answer is what the script restores.
      async check() {
        const restored = await rig.sync('better-sqlite3', ':memory:');
        restored.exec(script);
        return restored.prepare('SELECT * FROM ticket ORDER BY id').all();
      },
    };
  },
};
