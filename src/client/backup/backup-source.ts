import { hangUp, type LogIndex } from '../../common/base/index.ts';
import type { Call } from '../call.ts';
import type { ClientContext } from '../client-context.ts';
import type { DatabaseRequest, RunRequest } from '../links/link.ts';
import { controlRequest } from '../transactions/server-transaction.ts';
import type { BackupOptions, CallOptions, DatabaseOptions } from '../types/index.ts';
import type { BackupSource } from './receive-backup.ts';

/** Time limit in ms for finding a node to take a backup from. */
const FIND_MS = 10_000;

/** The part of a database handle that the search needs. */
interface Handle {
  readonly name: string;
  readonly context: Pick<ClientContext, 'dispatcher' | 'pool'>;
  readonly defaults: DatabaseOptions;
  runOf(request: DatabaseRequest, options: CallOptions): RunRequest;
  within<T>(options: CallOptions, run: (call: Call) => Promise<T>): Promise<T>;
}

/**
 * Connects to a node whose data is fresh enough for the backup. The connection is opened before freshness is
 * checked, so if the node restarts after the check, perhaps with an older state, the connection ends too.
 */
export function connectToFreshNode(
  handle: Handle,
  options: BackupOptions,
): Promise<BackupSource & { readonly index: LogIndex }> {
  const { signal, consistency = 'linearizable' } = options;
  const timeoutMs = Math.min(options.timeoutMs ?? FIND_MS, FIND_MS);
  const { dispatcher, pool } = handle.context;
  const request = controlRequest('select 1', false);
  const readFrom = options.readFrom ?? handle.defaults.readFrom;
  const run = handle.runOf(request, { consistency, readFrom });
  return handle.within({ signal, timeoutMs }, (call) =>
    dispatcher.run(run, call, async (link) => {
      const { address } = link;
      const connection = await pool.dialWithin(address, call);
      try {
        // Skip the schema version check, since an application that is too old for the schema may still make a backup.
        const { index } = await link.run({ ...run, declaration: '' }, call);
        return { connection, address, database: handle.name, index };
      } catch (error) {
        hangUp(connection);
        throw error;
      }
    }),
  );
}
