import { schemaAccess } from '../../client/index.ts';
import { ignoreFailure, onAbort, type Timer } from '../../common/base/index.ts';
import { HEARTBEAT_MS } from '../../common/migration-rules/index.ts';
import type { Instance, SchemaPlatform } from './reconciliation.ts';

/** For each node, a function for each open database that starts its heartbeats. They share an id, so only one sends. */
const sendersOf = new WeakMap<object, Set<() => void>>();

/**
 * Keeps a connection to the leader until the instance closes, so that the leader can take a missing connection for the
 * end of the process. The coordinator's rounds cannot do that: they are rarer, and may wait for the write lock.
 */
export function sendHeartbeats(
  { client, database, participant: { id, kind }, closing: { signal } }: Instance,
  { clock, pauses = clock }: SchemaPlatform,
): void {
  const owner = kind === 'node' ? schemaAccess(database).context : client;
  const senders = sendersOf.get(owner) ?? new Set();
  sendersOf.set(owner, senders.add(beat));
  let timer: Timer | undefined;
  function beat(): void {
    timer = pauses.after(HEARTBEAT_MS, beat);
    const call = { timeoutMs: 2 * HEARTBEAT_MS, signal };
    client.ask({ op: 'heartbeat', id }, call).catch((error: unknown) => {
      if (!signal.aborted) ignoreFailure(error);
    });
  }
  if (senders.size === 1) beat();
  onAbort(signal, () => {
    senders.delete(beat);
    if (timer === undefined) return;
    timer.cancel();
    const [successor] = senders;
    successor?.();
  });
}
