/** Runs a statement with SQLite's placeholders on one connection. */
export type Query = (sql: string, values?: readonly (number | string)[]) => Promise<unknown>;

/** The most clients that a load of transfers can have. Each has its own teller and accounts. */
const CLIENTS_MAX = 64;
const ACCOUNTS_EACH = 1_500;
const FILLER = 'x'.repeat(84);

/** Returns the tables of pgbench's TPC-B, without its branches. `serial` is the type of a generated key. */
export function bankSchema(serial: string): string[] {
  const filled = (table: string, rows: number): string[] => [
    `create table ${table}(id integer primary key, balance integer not null, filler text)`,
    `with recursive n(i) as (select 1 union all select i + 1 from n where i < ${rows})
      insert into ${table} select i, 0, '${FILLER}' from n`,
  ];
  return [
    ...filled('account', ACCOUNTS_EACH * CLIENTS_MAX),
    ...filled('teller', CLIENTS_MAX),
    `create table history(id ${serial} primary key, teller integer, account integer, delta integer)`,
  ];
}

/** Runs the statements of one transaction. No two clients touch the same row, so PostgreSQL waits for no row lock. */
export async function transfer(
  query: Query,
  client: number,
  midway?: () => Promise<void>,
): Promise<void> {
  const teller = 1 + client;
  const account = teller + CLIENTS_MAX * Math.floor(Math.random() * ACCOUNTS_EACH);
  const delta = 1 + Math.floor(Math.random() * 100);
  await query('UPDATE account SET balance = balance + ? WHERE id = ?', [delta, account]);
  await query('SELECT balance FROM account WHERE id = ?', [account]);
  if (midway !== undefined) await midway();
  await query('UPDATE teller SET balance = balance + ? WHERE id = ?', [delta, teller]);
  await query('INSERT INTO history(teller, account, delta) VALUES (?, ?, ?)', [
    teller,
    account,
    delta,
  ]);
}
