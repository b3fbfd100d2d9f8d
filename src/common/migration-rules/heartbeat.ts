import { ignoreFailure } from '../base/index.ts';
import { parseSchemaRequest } from './migration-request.ts';
import type { Participant } from './schema-state.ts';

/** Interval at which an instance that declares migrations tells the leader that it is running. */
export const HEARTBEAT_MS = 1_000;
/**
 * How long migrations wait for such an instance after its last contact, once its connection or the leader is gone.
 * Together with an election, this should stay within 5 s.
 */
export const RECONNECT_MS = 3_600;
/** The copy of a table in an online migration is removed if no instance has worked on it for this long. */
export const ABANDONED_MS = 30_000;
/** Longer requests are not heartbeats, and need not be parsed. */
const CHARACTERS_MAX = 128;

/** Returns the id of the instance if a schema request is a heartbeat. */
export function heartbeatSender(json: string): string | undefined {
  if (json.length > CHARACTERS_MAX) return undefined;
  try {
    const request = parseSchemaRequest(json);
    return request.op === 'heartbeat' ? request.id : undefined;
  } catch (error) {
    // The SQL thread reports a malformed request.
    ignoreFailure(error);
    return undefined;
  }
}

/** Returns the time that a participant has left to reconnect; undefined if it is connected, or sends no heartbeats. */
export function graceLeftMs(
  { id, heartbeats }: Pick<Participant, 'id' | 'heartbeats'>,
  presence: { disconnectedMs?(id: string): number | undefined },
): number | undefined {
  const ms = heartbeats ? presence.disconnectedMs?.(id) : undefined;
  return ms === undefined ? undefined : RECONNECT_MS - ms;
}
