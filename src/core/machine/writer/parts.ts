import type { WriteQueue } from './queue.ts';
import type { RequestTable } from './request-table.ts';
import type { Sealer } from './sealer.ts';
import type { MachineState } from './state.ts';
import type { Transactions } from './transactions.ts';

/** The machine's state together with the components that its other components call. */
export interface MachineParts extends MachineState {
  readonly queue: WriteQueue;
  readonly transactions: Transactions;
  readonly sealer: Sealer;
  readonly requests: RequestTable;
}
