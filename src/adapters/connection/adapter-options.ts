import { refuseUnknownOptions } from '../../common/base/index.ts';

const COMMON = ['database', 'settleOutcomes', 'driverDefaults'];
const OF_TRANSACTIONS = ['mode', 'idleMs', 'timeoutMs'];

/** Throws INVALID_ARGUMENT for an unknown option of an adapter. `own` lists those that not every adapter has. */
export function checkAdapterOptions(
  adapter: string,
  options: { readonly database: unknown; readonly transaction?: object | undefined },
  own: readonly string[] = [],
): void {
  refuseUnknownOptions(adapter, options, [...COMMON, ...own]);
  refuseUnknownOptions(`the transaction of ${adapter}`, options.transaction, OF_TRANSACTIONS);
}
