import type { Figures } from './figures.ts';
import type { Transactions } from './order-entry.ts';
import type { OrmWork } from './orms.ts';
import type { StandardWork } from './standard/workloads.ts';
import type { WorkName } from './works.ts';

/** How clients use Quorate. Other databases ignore this. */
export interface Access {
  readonly consistency?: 'linearizable' | 'lease' | 'local';
  /** Transactions run in the mode `concurrent`. */
  readonly concurrent?: true;
  /** The clients use `connect()` instead of the node in their process. */
  readonly remote?: true;
}

/** What the clients in one process do, and for how long. */
export interface Load extends Access {
  readonly work: WorkName | OrmWork | StandardWork;
  readonly clients: number;
  /** Number of the first client, if other processes have clients too. */
  readonly firstClient?: number;
  readonly seconds: number;
  /** Operations per second, started at fixed times; absent = as many as possible. */
  readonly perSecond?: number;
  /** Writes that one process adds to Northwind's reads. They do not count as operations. */
  readonly writesPerSecond?: number;
  readonly pipelined?: true;
}

/** What one process contributes to the check of a standard workload. */
export interface Evidence {
  /** How many of its writes were acknowledged so far. */
  readonly acknowledged: number;
  /** Digests of its answers, by request. */
  readonly answers: Readonly<Record<string, string>>;
}

/** Order of the bench to one of its processes. */
export type Order =
  | ({ readonly order: 'load' } & Load)
  | ({ readonly order: 'transactions' } & Transactions)
  | { readonly order: 'run'; readonly sql: readonly string[] }
  | { readonly order: 'query'; readonly sql: string }
  | { readonly order: 'evidence'; readonly work: StandardWork; readonly access: Access }
  /** Takes the write lock and never gives it back, with further transactions in the queue. */
  | { readonly order: 'hold' }
  | { readonly order: 'progress' }
  | { readonly order: 'usage' }
  | { readonly order: 'leads' }
  | { readonly order: 'version' };

/** Resources that a process has used so far. */
export interface Usage {
  readonly cpuSeconds: number;
  readonly residentBytes: number;
}

/** What a disposable instance has done so far. */
export interface Progress {
  readonly transactions: number;
  /** Whether it has a replica that does not answer reads yet. */
  readonly isCopying: boolean;
}

export type Answer =
  | ({ readonly answer: 'progress' } & Progress)
  | { readonly answer: 'figures'; readonly figures: Figures }
  | { readonly answer: 'usage'; readonly usage: Usage }
  | { readonly answer: 'leads'; readonly leads: boolean }
  | { readonly answer: 'version'; readonly version: string }
  | { readonly answer: 'rows'; readonly rows: readonly object[] }
  | ({ readonly answer: 'evidence' } & Evidence)
  | { readonly answer: 'done' }
  | { readonly answer: 'failed'; readonly message: string };
