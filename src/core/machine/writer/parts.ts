import type { RequestEnd } from '../messages.ts';
import type { MachineState } from './machine-state.ts';
import type { SchemaParticipants } from './migrations/schema-participants.ts';
import type { WriteQueue } from './queue.ts';
import type { Sealer } from './sealer.ts';
import type { Tickets } from './tickets.ts';
import type { Transactions } from './transactions.ts';
import type { WriterJob } from './writer-session.ts';

/** The SQL thread's shared state, plus the components that the rest of the state machine calls. */
export interface MachineParts extends MachineState {
  readonly queue: WriteQueue;
  readonly transactions: Transactions;
  readonly sealer: Sealer;
  readonly tickets: Tickets;
  /** Returns what this leader knows about the running instances. */
  participants(): SchemaParticipants;
  finish(job: WriterJob, end?: RequestEnd): boolean;
}
