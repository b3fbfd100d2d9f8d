import { ignoreFailure, onAbort, type Timer } from '../../common/base/index.ts';
import { HEARTBEAT_MS } from '../../common/migration-rules/index.ts';
import type { Instance, SchemaPlatform } from './reconciliation.ts';

/**
 * Keeps a connection to the leader until the instance closes, so that the leader can take a missing connection for the
 * end of the process. The coordinator's rounds cannot do that: they are rarer, and wait for the write lock.
 */
export function sendHeartbeats(
  { client, participant: { id }, closing: { signal } }: Instance,
  { clock, pauses = clock }: SchemaPlatform,
): void {
  let timer: Timer | undefined;
  function beat(): void {
    timer = pauses.after(HEARTBEAT_MS, beat);
    const call = { timeoutMs: 2 * HEARTBEAT_MS, signal };
    client.ask({ op: 'heartbeat', id }, call).catch((error: unknown) => {
      if (!signal.aborted) ignoreFailure(error);
    });
  }
  beat();
  onAbort(signal, () => timer?.cancel());
}
