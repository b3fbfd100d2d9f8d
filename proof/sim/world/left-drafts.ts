import { Violation } from '../invariants/violation.ts';
import { DATABASE, type World } from './world.ts';

/** Far less than the time limit of a draft, which would end a forgotten one. */
const SETTLE_MS = 5_000;
const LOOK_MS = 100;

/**
 * Throws if a node keeps a draft, a script or a pinned old version. Call it when all transactions have ended and a later
 * write has been applied. The clients are still connected, so they cannot rely on their connections to clean up.
 */
export async function checkNoDraftIsLeft(world: World): Promise<void> {
  const deadline = world.scheduler.now() + SETTLE_MS;
  for (let left = leftOver(world); left !== undefined; left = leftOver(world)) {
    if (world.scheduler.now() > deadline) throw new Violation('M35', left);
    await world.sleep(LOOK_MS);
  }
}

function leftOver({ fleet }: World): string | undefined {
  for (const { id, node, stores } of fleet.processes) {
    if (node === undefined || stores === undefined) continue;
    const { open, scriptBytes } = node.drafts;
    // This also finds the drafts of readers and of programs in the process.
    const pinned = stores.find(DATABASE)?.retainedBytes ?? 0;
    if (open === 0 && scriptBytes === 0 && pinned === 0) continue;
    return `${id} keeps ${open} drafts, ${scriptBytes} bytes of scripts and ${pinned} pinned bytes`;
  }
  return undefined;
}
