// The calls of the package itself.
import type { Executor, Row, Transaction } from '../../dist/index.js';
import {
  type Answer,
  type Api,
  type DatabaseSource,
  type OwnTransaction,
  WithOwnTransactions,
} from './api.ts';

type Place = Pick<Executor<Row>, 'execute' | 'stream' | 'batch'>;

const execute =
  (place: Place) =>
  async (sql: string): Promise<Answer> => {
    const { columns, rows, rowsAffected } = await place.execute(sql);
    return { columns, rows: rows.map((row) => [...row]), rowsAffected };
  };

const named =
  (place: Place) =>
  async (sql: string): Promise<Answer> => {
    const { rows, rowsAffected } = await place.execute(sql, [], { rows: 'plain' });
    return { rows: rows.map((row) => ({ ...row })), rowsAffected };
  };

const stream =
  (place: Place) =>
  async (sql: string): Promise<Answer> => {
    const rows: unknown[][] = [];
    for await (const row of place.stream(sql)) rows.push([...row]);
    return { rows };
  };

const batch =
  (place: Place) =>
  async (sql: string): Promise<Answer> => {
    const [{ columns, rows, rowsAffected }] = await place.batch([sql]);
    return { columns, rows: rows.map((row) => [...row]), rowsAffected };
  };

const own = (run: (place: Place) => OwnTransaction['run'], tx: Transaction): OwnTransaction => ({
  run: run(tx),
  commit: () => tx.commit(),
  rollback: () => tx.rollback(),
});

/** Single calls, calls on a connection, and both with transactions of the API. */
export function nativeApis(node: DatabaseSource): readonly Api[] {
  const ways = { execute, named, stream, batch };
  return Object.entries(ways).flatMap(([way, run]) => {
    const isAtomic = way === 'batch';
    return [
      {
        isAtomic,
        name: `db.${way}`,
        open: async (name) => ({ run: run(node.database(name)), close: async () => undefined }),
      },
      {
        isAtomic,
        name: `db.${way}, db.transaction`,
        open: async (name) => {
          const db = node.database(name);
          const session = { run: run(db), close: async () => undefined };
          return new WithOwnTransactions(session, async () => own(run, await db.transaction()));
        },
      },
      {
        isAtomic,
        name: `connection.${way}`,
        open: async (name) => {
          const connection = await node.database(name).connection();
          return { run: run(connection), close: () => connection.close() };
        },
      },
      {
        isAtomic,
        name: `connection.${way}, connection.transaction`,
        open: async (name) => {
          const connection = await node.database(name).connection();
          const session = { run: run(connection), close: () => connection.close() };
          return new WithOwnTransactions(session, async () =>
            own(run, await connection.transaction()),
          );
        },
      },
    ];
  });
}
