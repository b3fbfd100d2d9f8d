import { ExpoConnection } from './expo-connection.ts';

/** The parts of TypeORM's `EntityManager` that are used. `transaction` takes an optional isolation level, and a callback. */
interface Manager {
  readonly queryRunner?: { connect(): Promise<unknown> };
  transaction(...args: unknown[]): Promise<unknown>;
}

/** Lets the client run the callbacks of a `DataSource`'s transactions, so that it finds their deadlocks (TX_DEADLOCK). */
export function watchCallbacks(source: object): void {
  const { manager } = source as { readonly manager: Manager };
  const transaction = manager.transaction.bind(manager);
  manager.transaction = (...args) => transaction(...args.map(watchedIfCallback));
}

function watchedIfCallback(argument: unknown): unknown {
  if (typeof argument !== 'function') return argument;
  return async (manager: Manager): Promise<unknown> => {
    const connection = await manager.queryRunner?.connect();
    const run = (): Promise<unknown> => argument(manager);
    return await (connection instanceof ExpoConnection ? connection.runCallback(run) : run());
  };
}
