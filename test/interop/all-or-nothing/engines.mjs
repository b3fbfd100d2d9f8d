// The two databases under an ORM, each with the same tables, and with a connection that no ORM uses.
import { subscribe } from 'node:diagnostics_channel';
import pg from 'pg';
import { connect, QuorateError, quorateErrorOf, retryTransaction } from 'quorate';

export const tables = (
  key,
) => `create table account (id integer primary key, balance integer not null);
  create table note (id ${key}, text text not null, account integer references account deferrable initially deferred);
  create table line (note integer references note, position integer, text text, primary key (note, position))`;

/** An error after which both engines' `retry` runs the transaction again. */
export const transient = () =>
  new QuorateError('TX_ABORTED', 'try again', { outcome: 'rolled-back', retryable: true });

// Without a listener, a lost connection ends the process, and not every ORM adds one.
for (const { prototype } of [pg.Client, pg.Pool]) {
  const { emit } = prototype;
  prototype.emit = function (event, ...args) {
    if (event === 'error' && this.listenerCount(event) === 0) return false;
    return emit.call(this, event, ...args);
  };
}

export async function postgres(server, name) {
  const administrator = new pg.Pool({ connectionString: `${server}/postgres` });
  await administrator.query(`create database "${name}"`);
  await administrator.end();
  const url = `${server}/${name}`;
  const pool = new pg.Pool({ connectionString: url });
  await pool.query(tables('serial primary key'));
  let isDisconnected = false;
  return {
    url,
    query: async (sql) => (await pool.query(sql)).rows,
    async disconnect() {
      isDisconnected = true;
      await pool.query(`select pg_terminate_backend(pid, 60000) from pg_stat_activity
        where datname = current_database() and state = 'idle in transaction'`);
    },
    retry: (run) =>
      run().catch((error) => {
        if (!isDisconnected && !quorateErrorOf(error)?.retryable) throw error;
        isDisconnected = false;
        return run();
      }),
  };
}

export async function quorate(address, name, mode) {
  const sockets = [];
  const [database, other] = [1, 2].map(() =>
    connect({ servers: [address], database: `${name}-${mode}` }),
  );
  await other.executeMultiple(tables('integer primary key'));
  // Only the sockets of `database` follow.
  subscribe('net.client.socket', ({ socket }) => sockets.push(socket));
  return {
    mode,
    config: { database, settleOutcomes: true },
    query: async (sql) => (await other.execute(sql, [], { rows: 'plain' })).rows,
    async disconnect() {
      for (const socket of sockets.splice(0)) socket.destroy();
    },
    retry: retryTransaction,
  };
}
