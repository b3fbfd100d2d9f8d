import { type Database, schemaAccess } from '../../../src/client/index.ts';
import type { Clock } from '../../../src/common/base/index.ts';
import { heartbeatSender } from '../../../src/common/migration-rules/index.ts';

/** After this silence, migrations may or may not wait for an instance. It allows for drifting clocks and a deposed leader. */
const SURELY_PRESENT_MS = 3_000;
/** A migration that the leader began during a silence is committed within this time, or not at all. */
const COMMITTED_MS = 10_000;

/** Observes the heartbeats of an instance that starts now. The returned function says whether migrations must wait for it. */
export function watchHeartbeats(database: Database, clock: Pick<Clock, 'now'>): () => boolean {
  const access = schemaAccess(database);
  const send = access.schemaRequest.bind(access);
  let heardAt = clock.now();
  let unsureUntil = Number.NEGATIVE_INFINITY;
  const isSilent = (): boolean => clock.now() - heardAt >= SURELY_PRESENT_MS;
  access.schemaRequest = async (json, options) => {
    const sentAt = clock.now();
    const answer = await send(json, options);
    if (heartbeatSender(json) === undefined) return answer;
    if (isSilent()) unsureUntil = clock.now() + COMMITTED_MS;
    heardAt = Math.max(heardAt, sentAt);
    return answer;
  };
  return () => !isSilent() && clock.now() >= unsureUntil;
}
