import { schemaAccess } from '../../client/index.ts';
import { ignoreFailure, onAbort, type Timer } from '../../common/base/index.ts';
import { HEARTBEAT_MS } from '../../common/migration-rules/index.ts';
import type { Instance, SchemaPlatform } from './reconciliation.ts';

/** The open databases of each node. They share the node's id, so only the first one sends. */
const databasesOf = new WeakMap<object, Set<object>>();

/**
 * Keeps a connection to the leader until the instance closes, so that the leader can take a missing connection for the
 * end of the process. The coordinator's rounds cannot do that: they are rarer, and wait for the write lock.
 */
export function sendHeartbeats(
  { client, database, participant: { id, kind }, closing: { signal } }: Instance,
  { clock, pauses = clock }: SchemaPlatform,
): void {
  const owner = kind === 'node' ? schemaAccess(database).context : client;
  const databases = databasesOf.get(owner) ?? new Set();
  databasesOf.set(owner, databases.add(client));
  let timer: Timer | undefined;
  function beat(): void {
    timer = pauses.after(HEARTBEAT_MS, beat);
    const [first] = databases;
    if (first !== client) return;
    const call = { timeoutMs: 2 * HEARTBEAT_MS, signal };
    client.ask({ op: 'heartbeat', id }, call).catch((error: unknown) => {
      if (!signal.aborted) ignoreFailure(error);
    });
  }
  beat();
  onAbort(signal, () => {
    timer?.cancel();
    databases.delete(client);
  });
}
