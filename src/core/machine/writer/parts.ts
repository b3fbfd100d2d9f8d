import type { RequestEnd } from '../messages.ts';
import type { WriteQueue } from './queue.ts';
import type { Sealer } from './sealer.ts';
import type { SessionJob } from './session.ts';
import type { MachineState } from './state.ts';
import type { Transactions } from './transactions.ts';

/** The machine's state together with the components that its other components call. */
export interface MachineParts extends MachineState {
  readonly queue: WriteQueue;
  readonly transactions: Transactions;
  readonly sealer: Sealer;
  finish(job: SessionJob, end?: RequestEnd): boolean;
}
