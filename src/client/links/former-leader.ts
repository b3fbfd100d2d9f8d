import type { Deadlines } from '../../common/base/index.ts';
import { Call } from '../call.ts';
import type { Link } from './link.ts';
import { SILENT_MS } from './liveness/liveness.ts';

/** Time that C dqlite has for its answer. Its earlier silence is not known, and it answers nothing during a statement. */
const PLAIN_SILENT_MS = 2_000;
const CHECK_MS = 100;
/** The probe always gets this long, since the node may have been silent only because a statement takes long. */
const ANSWER_MS = 200;
/** A node that is still sending other data after this time is left to the probes of its link. */
const LIMIT_MS = 10_000;

/**
 * Closes the connection to a former leader that has gone silent, so that its requests do not wait for their deadlines.
 * One that still answers keeps them, since only it can tell the outcome of the writes that it was sent.
 */
export async function leaveFormerLeader(link: Link, deadlines: Deadlines): Promise<void> {
  const call = new Call(deadlines, LIMIT_MS);
  let isOver = false;
  const finish = (): void => {
    isOver = true;
    call.finish();
  };
  const probed = link.members(call).then(finish, finish);
  for (let waitedMs = 0; !isSilent(link, waitedMs); waitedMs += CHECK_MS) {
    await call.sleep(CHECK_MS, probed).catch(finish);
    if (isOver) return;
  }
  call.finish();
  link.destroy(
    new Error(`${link.address} has stopped responding, and another node is now the leader`),
  );
}

function isSilent({ quietMs }: Link, waitedMs: number): boolean {
  if (quietMs === undefined) return waitedMs >= PLAIN_SILENT_MS;
  // After `SILENT_MS` the link has sent a probe of its own, which may be older than this one.
  const probedMs = Math.max(waitedMs, quietMs - SILENT_MS);
  return quietMs >= SILENT_MS && probedMs >= ANSWER_MS;
}
