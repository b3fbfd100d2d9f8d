import type { Database } from '../../../src/client/index.ts';

export interface Shop {
  order(hooks: { meanwhile?(): unknown; afterCommit?(): unknown }): Promise<unknown>;
  close(): Promise<void>;
}

interface AdapterOptions {
  readonly database: Database;
  readonly settleOutcomes: boolean;
  readonly transaction: { readonly mode: 'write' | 'concurrent' };
}

/** `load` finds the ORMs that the checkout does not have. */
export const SHOPS: Record<
  string,
  (options: AdapterOptions, load: NodeJS.Require) => Promise<Shop>
>;
