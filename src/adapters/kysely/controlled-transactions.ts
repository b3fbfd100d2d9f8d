import { Command, ControlledTransaction, type DialectAdapter } from 'kysely';
import { finishQueries } from '../connection/index.ts';
import { KyselyConnection } from './kysely-connection.ts';

/**
 * Makes `trx.commit()` check for queries that were not awaited, as the end of a callback does. `isOwn` tells Quorate's
 * dialect from others, whose transactions are left alone.
 */
export function watchCommits(isOwn: (adapter: DialectAdapter) => boolean): void {
  const { commit } = ControlledTransaction.prototype;
  ControlledTransaction.prototype.commit = function () {
    const command = commit.call(this);
    const executor = this.getExecutor();
    if (!isOwn(executor.adapter)) return command;
    return new Command(async () => {
      // This queues behind the running query. Kysely refuses further ones only once `command` runs.
      const transaction = await executor.provideConnection(async (connection) =>
        connection instanceof KyselyConnection ? connection.transaction : undefined,
      );
      if (transaction !== undefined) await finishQueries(transaction);
      await command.execute();
    });
  };
}
