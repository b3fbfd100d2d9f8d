import { join } from 'node:path';
import { programDirectory } from '../servers/postgres-programs.ts';
import type { Kind } from './kind.ts';
import { outputOf } from './rig.ts';

const ORDERS = `CREATE TABLE orders (
  id serial PRIMARY KEY, uid uuid NOT NULL UNIQUE, customer int NOT NULL, email text NOT NULL, status varchar(12) NOT NULL,
  total numeric(12, 2), paid boolean NOT NULL, note text, meta jsonb, created timestamptz NOT NULL, updated timestamptz);
  CREATE INDEX ON orders (customer, created); CREATE INDEX ON orders (email)`;
const FLAGS = ['--for', 'kysely', '--store', 'numeric=real'];
const SUMMARY = `SELECT count(*) || ' ' || sum(customer) || ' ' || count(note) || ' ' || max(email) AS summary FROM orders`;

function insertion(rows: number): string {
  return `INSERT INTO orders SELECT i, md5(i::text)::uuid, i * 7919 % 50000, 'user' || i * 104729 % 1000003 || '@example.com',
    (ARRAY['new', 'paid', 'shipped'])[i % 3 + 1], i % 100000 / 100.0, i % 2 = 0,
    CASE WHEN i % 3 > 0 THEN 'Please leave it with the neighbour, no. ' || i END, jsonb_build_object('source', 'web', 'items', i % 7),
    '2025-01-01'::timestamptz + i * interval '13.123 s', '2025-01-02'::timestamptz + i * interval '13.123 s'
    FROM generate_series(1::bigint, ${rows}) AS i`;
}

/** Each call fills a new database. */
export const FROM_POSTGRES: Kind = {
  title: 'moving N rows with three indexes out of PostgreSQL',
  sizes: [20_000, 200_000],
  peers: { 'quorate import': 'pg_dump and psql' },
  async prepare(rig, side, size) {
    const [server, source] = [await rig.postgresUrl(), rig.newName()];
    const [pgDump, psql] = ['pg_dump', 'psql'].map((name) => join(programDirectory(), name));
    const run = async (database: string, sql: string): Promise<string> =>
      (await outputOf([psql, '-XAtq', `${server}/${database}`, '-c', sql])).trim();
    const url = `${server}/${source}`;
    await run('postgres', `CREATE DATABASE ${source}`);
    await run(source, `${ORDERS}; ${insertion(size)}`);
    if (side === 'pg_dump and psql') {
      const pipe = '"$0" "$1" | "$2" -Xq -v ON_ERROR_STOP=1 "$3"';
      return {
        async call(number) {
          await run('postgres', `CREATE DATABASE copy${number}`);
          await outputOf(['sh', '-c', pipe, pgDump, url, psql, `${server}/copy${number}`]);
        },
        check: (number) => run(`copy${number}`, SUMMARY),
      };
    }
    const command = [...rig.command, 'import', ...FLAGS];
    const schema = await outputOf([...command, url, '--print-schema']);
    const { address } = await rig.server();
    return {
      async call(number) {
        await using database = await rig.connect(`copy${number}`);
        await database.executeMultiple(schema);
        await outputOf([...command, '-s', address, database.name, url]);
      },
      async check(number) {
        await using database = await rig.connect(`copy${number}`);
        return (await database.first(SUMMARY))?.summary;
      },
    };
  },
};
