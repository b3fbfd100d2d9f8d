import { createHash } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { untilQuiet } from './cpu-time.ts';
import {
  applicationSchema,
  filledItems,
  type Handle,
  type Scenario,
  type Work,
} from './scenario.ts';

const ADD = 'INSERT INTO t3 (name) VALUES (?)';
const NEWEST = 'SELECT max(id) AS id FROM t3';
const FIRST_ITEM = 'SELECT * FROM item WHERE id = 0';
const DELIVERY_LIMIT_MS = 120_000;

function tenantReads(tenants: readonly Handle[]): Work {
  // A fixed random order, since a round robin would be the worst case of every cache.
  const order = createHash('shake128', { outputLength: 2 ** 17 }).digest();
  return {
    warmUp: 8_000,
    calls: 2_000,
    call: (number) =>
      tenants[order.readUInt32LE(4 * number) % tenants.length].query(
        'SELECT * FROM t3 WHERE id = 1',
      ),
  };
}

/** Native SQLite has no listeners, so it runs the query of the one tenant that has changed. */
async function tenantWrites(tenants: readonly Handle[]): Promise<Work> {
  for (let n = 0; n < 400; n++) await tenants[n % tenants.length].execute(ADD, ['warm-up']);
  const feeds = tenants.map(({ own }) => own?.live(NEWEST, [], { tables: ['t3'] }));
  for (const feed of feeds) await feed?.next();
  const updates = feeds.map((feed) => feed?.next());
  return {
    warmUp: 5,
    calls: 5,
    async call(number) {
      await tenants[number].execute(ADD, ['new']);
      const update = await updates[number];
      if (update === undefined) return tenants[number].query(NEWEST);
      await untilQuiet();
      return update.value;
    },
  };
}

export const TENANTS: Scenario = {
  api: 'embedded',
  rows: {
    'tenant-read': 'a read among N tenants',
    'tenant-write': 'a write while each of N tenants has a live query',
  },
  counts: { small: 200, large: 2_000 },
  async setUp(open, count) {
    const tenants = Array.from({ length: count }, (_, n) => open(`tenant-${n}`));
    const schema = applicationSchema(20);
    for (const [n, tenant] of tenants.entries())
      await tenant.script(`BEGIN; ${schema}; INSERT INTO t3 (name) VALUES ('tenant ${n}'); COMMIT`);
    return (row) => (row === 'tenant-read' ? tenantReads(tenants) : tenantWrites(tenants));
  },
};

/** Each call changes a row, and returns what every listener has received. Native SQLite runs a query for each. */
async function deliveries(db: Handle, count: number, kind: string): Promise<Work> {
  const { own } = db;
  const write = (price: number): unknown =>
    db.execute('UPDATE item SET price = ? WHERE id = 0', [price]);
  const shape = { warmUp: 2_000 / count, calls: Math.max(2, 1_000 / count), units: count };
  if (own === undefined) {
    const call = (price: number): unknown => {
      write(price);
      return Array.from({ length: count }, () => db.query(FIRST_ITEM));
    };
    return { ...shape, call };
  }

  const stop = new AbortController();
  const { signal } = stop;
  setMaxListeners(0, signal);
  const received = Array.from(
    { length: count },
    (): readonly (Record<string, unknown> | null | undefined)[] => [],
  );
  const listening = received.map(async (_, n) => {
    if (kind === 'live-query') {
      for await (const rows of own.live(FIRST_ITEM, [], { tables: ['item'], signal }))
        received[n] = rows;
    } else {
      for await (const change of own.changes({ rows: ['item'], signal }))
        received[n] = [change.new];
    }
  });
  // A row feed does not say when it has begun, so write until each has delivered something.
  for (let price = -1; received.some((rows) => rows.length === 0); price--) {
    await write(price);
    await untilQuiet();
  }
  return {
    ...shape,
    async call(price) {
      await write(price);
      const deadline = Date.now() + DELIVERY_LIMIT_MS;
      do {
        if (Date.now() > deadline) throw new Error('a change was not delivered');
        await sleep(40);
      } while (received.some(([row]) => row?.price !== price));
      return received;
    },
    async finish() {
      stop.abort();
      await Promise.allSettled(listening);
    },
  };
}

export const DELIVERIES: Scenario = {
  api: 'embedded',
  rows: {
    'live-query': 'delivery to each of N live queries',
    'row-feed': 'delivery to each of N row feeds',
  },
  counts: { small: 100, large: 1_000 },
  async setUp(open, count) {
    const db = open('app');
    await db.script(`BEGIN; ${filledItems(1_000)}; ${applicationSchema(50)}; COMMIT`);
    return (row) => deliveries(db, count, row);
  },
};
