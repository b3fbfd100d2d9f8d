import { LIMITS, limitNamed } from '../../../src/common/base/index.ts';
import type { Machine, Reader } from '../../../src/core/machine/index.ts';
import { Violation } from '../invariants/violation.ts';
import type { SimulatedProcess } from './process.ts';
import type { World } from './world.ts';

/** Time for what is still on its way, such as a slow statement. A limit that ends a transaction meanwhile hides nothing. */
const SETTLE_MS = 15_000;
/** Time for the checkpoints that shorten the page file after a snapshot was received. They follow each other without a gap. */
const CHECKPOINTS_MS = 30_000;
const LOOK_MS = 20;
const TIME_LIMITS = [limitNamed('transactionIdleMs'), limitNamed('transactionTotalMs')];

/** Amounts by what they count. */
type Held = Readonly<Record<string, number>>;

/**
 * HELD: throws unless each node comes to hold nothing for its clients. Call it when they have finished their work and
 * before anybody writes, which would end an idle transaction. They are still connected, so they cannot rely on their
 * connections to clean up. If one may have been cut off (`mayLoseTickets`), only its time limit ends a ticket.
 */
export async function checkNothingIsHeld(world: World, mayLoseTickets: boolean): Promise<void> {
  // A node keeps the sessions of a relay that has lost power until their connections end.
  const halfOpenMs = world.network.halfOpenUntilMs - world.scheduler.now();
  await untilNone(world, Math.max(SETTLE_MS, halfOpenMs + LOOK_MS), heldBy);
  await untilNone(world, CHECKPOINTS_MS, ({ threads }) => ({
    'pins of a checkpoint': threads === undefined ? 0 : pinsOf(threads.machine, threads.reader),
  }));
  const ticketsMs = mayLoseTickets ? 2 * LIMITS.transactionTotalMs : SETTLE_MS;
  await untilNone(world, ticketsMs, ({ threads }) => ({
    tickets: threads?.machine.tickets.size ?? 0,
  }));
}

async function untilNone(
  world: World,
  limitMs: number,
  count: (member: SimulatedProcess) => Held,
): Promise<void> {
  const deadline = world.scheduler.now() + limitMs;
  for (const member of [...world.fleet.processes, ...world.replicas.fleet.processes]) {
    while (member.node !== undefined) {
      const held = Object.entries(count(member)).filter(([, amount]) => amount !== 0);
      if (held.length === 0) break;
      if (world.scheduler.now() > deadline) {
        const text = held.map(([what, amount]) => `${what}: ${amount}`).join(', ');
        throw new Violation('HELD', `node ${member.id} still holds ${text}`);
      }
      await world.sleep(LOOK_MS);
    }
  }
}

function heldBy({ node, threads, temporaryFiles }: SimulatedProcess): Held {
  if (node === undefined || threads === undefined) return {};
  const { machine, reader } = threads;
  const sessions = [...machine.sessions.values(), ...reader.sessions.values()];
  return {
    'write locks': [...machine.databases.values()].filter(
      ({ owner, store }) => owner !== undefined && !store.writeLock.isIdle,
    ).length,
    transactions: sessions.filter(({ inTransaction }) => inTransaction).length - keptLocks(machine),
    'transactions that a time limit has ended': timedOut(machine, reader),
    requests: machine.jobs.size + reader.jobs.size,
    pins: Math.max(0, pinsOf(machine, reader) - machine.cuts.checkpointPins),
    drafts: node.drafts.open,
    'bytes of scripts': node.drafts.scriptBytes,
    'reader connections': reader.held.connections,
    'temporary files': temporaryFiles?.open ?? 0,
  };
}

/** A node remembers these until their clients end them too, so they show each leak that a limit has stopped. */
function timedOut(machine: Machine, reader: Reader): number {
  const reasons = [
    ...[...machine.sessions.values()].map(({ aborted }) => aborted?.failure),
    ...[...reader.sessions.values()].map(({ aborted }) => aborted),
  ];
  return reasons.filter((reason) => TIME_LIMITS.some((limit) => reason?.message.includes(limit)))
    .length;
}

/** A program keeps the write lock for its next transaction, but any other writer takes it away at once. */
function keptLocks({ sessions }: Machine): number {
  return [...sessions.values()].filter(({ lent }) => lent?.store.writeLock.isIdle === true).length;
}

/** This also finds the drafts and transactions of programs in the process. A reader keeps one pin for each feed. */
function pinsOf(machine: Machine, reader: Reader): number {
  const stores = [...[...machine.databases.values()].map(({ store }) => store), ...machine.retired];
  const pins = stores.reduce((sum, store) => sum + store.pinCount, 0);
  return Math.max(0, pins - keptLocks(machine) - reader.held.trackedDatabases);
}
