import { join } from 'node:path';
import { connect, type Database, defineMigrations, sqlMigration } from '../../dist/index.js';
import { freePort } from '../support/processes/processes.ts';
import { type Program, startProgram } from '../support/processes/program.ts';

/** A transfer of leadership gives up after this time. The default is too short for CPUs that are shared with a browser. */
const ELECTION_TIMEOUT = '3s';

export interface StageNode {
  readonly program: Program;
  readonly address: string;
  readonly url: string;
}

/** Starts one node with a dashboard, which is enough for most tests. `Program.killAll` ends it. */
export async function startNode(
  directory: string,
  options: readonly string[] = [],
  port?: number,
): Promise<StageNode> {
  const http = `127.0.0.1:${await freePort()}`;
  const { program, address } = await startProgram(
    directory,
    ['--http', http, '--election-timeout', ELECTION_TIMEOUT, ...options],
    `127.0.0.1:${port ?? (await freePort())}`,
  );
  return { program, address, url: `http://${http}` };
}

/** Three nodes with a dashboard each, data, and somebody who writes all the time. */
export class Stage {
  readonly nodes: readonly StageNode[];
  readonly database: ReturnType<typeof connect>;
  /** Two releases of a program; the newer one waits for the older one. */
  #releases: readonly ReturnType<typeof connect>[] = [];
  #isOver = false;
  #writing: Promise<void> = Promise.resolve();

  private constructor(nodes: readonly StageNode[]) {
    this.nodes = nodes;
    const servers = nodes.map(({ address }) => address);
    this.database = connect({ servers, database: 'shop' });
  }

  /** `firstPort`: 0 = any that are free. */
  static async open(root: string, options: readonly string[] = [], firstPort = 0): Promise<Stage> {
    const ports: number[] = [];
    for (const place of [0, 1, 2])
      ports.push(firstPort === 0 ? await freePort() : firstPort + place);
    const peers = ['--peers', ports.map((port) => `127.0.0.1:${port}`).join()];
    const nodes = await Promise.all(
      ports.map((port) => startNode(join(root, String(port)), [...peers, ...options], port)),
    );
    const stage = new Stage(nodes);
    await fill(stage.database);
    await stage.#migrate();
    stage.#writing = stage.#write();
    return stage;
  }

  async #migrate(): Promise<void> {
    const servers = this.nodes.map(({ address }) => address);
    const release = (name: string, count: number): ReturnType<typeof connect> => {
      const migrations = defineMigrations({ entries: MIGRATIONS.slice(0, count) });
      return connect({ servers, database: 'accounts', schema: { migrations, release: name } });
    };
    const older = release('1.4.0', 2);
    await older.schema?.ready();
    this.#releases = [older, release('1.5.0', 3)];
  }

  async #write(): Promise<void> {
    for (let order = 0; !this.#isOver; order++) {
      const wanted = 4 + Math.round(4 * Math.sin(order / 25));
      const statements = Array.from({ length: wanted }, () =>
        this.database
          .execute(ORDER, [order % 400, 1 + (order % 5)], { timeoutMs: 5_000 })
          .catch(() => undefined),
      );
      await Promise.all(statements);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }

  async leader(): Promise<StageNode> {
    const leader = await this.database.cluster.leader();
    const node = this.nodes.find(({ address }) => address === leader?.address);
    if (node === undefined) throw new Error('nobody leads');
    return node;
  }

  async close(): Promise<void> {
    this.#isOver = true;
    await this.#writing;
    await Promise.all([this.database, ...this.#releases].map((database) => database.close()));
    await Promise.all(this.nodes.map(({ program }) => program.stop('SIGKILL')));
  }
}

const MIGRATIONS = [
  sqlMigration(
    '0001_account',
    'create table account (id integer primary key, mail text, name text)',
    {
      kind: 'expand',
    },
  ),
  sqlMigration('0002_invoice', 'create table invoice (id integer primary key, account integer)', {
    kind: 'expand',
  }),
  sqlMigration('0003_no_name', 'alter table account drop column name', { kind: 'breaking' }),
];

const ORDER =
  "insert into orders (customer, item, quantity, at) values (?, 1 + abs(random()) % 12, ?, datetime('now'))";
const ITEMS = ['Lamp', 'Chair', 'Desk', 'Shelf', 'Rug', 'Clock', 'Mirror', 'Vase', 'Sofa', 'Stool'];

async function fill(database: Database): Promise<void> {
  await database.executeMultiple(`
    create table customers (id integer primary key, name text not null, city text, since text);
    create table items (id integer primary key, name text not null, price real not null);
    create table orders (id integer primary key, customer integer references customers, item integer, quantity integer, at text);
    create index orders_customer on orders (customer);
    create view sales as select i.name, sum(o.quantity) as sold from orders o join items i on i.id = o.item group by i.name;
    create table notes (id integer primary key, text text, photo blob);
    insert into notes (text, photo) values ('<img src=x onerror="document.title=1">', randomblob(3000)), (null, null);
  `);
  await database.execute(`
    with recursive n (i) as (select 1 union all select i + 1 from n where i < 400)
    insert into customers select i, 'Customer ' || i, char(65 + i % 20) || 'ville', date('2024-01-01', i || ' days') from n`);
  const items = ITEMS.map((name, at) => [name, 19.5 + at * 12.25]);
  await database.batch(
    items.map((item) => ['insert into items (name, price) values (?, ?)', item] as const),
  );
  await database.execute(`
    with recursive n (i) as (select 1 union all select i + 1 from n where i < 20000)
    insert into orders (customer, item, quantity, at)
    select 1 + i % 400, 1 + i * 7 % 10, 1 + i % 4, datetime('2026-01-01', (i * 20) || ' minutes') from n`);
}
