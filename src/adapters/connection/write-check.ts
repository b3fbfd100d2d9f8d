import {
  type Args,
  databaseHandleOf,
  type Transaction,
  type Transactional,
} from '../../client/index.ts';
import { sharedValue } from '../../common/base/index.ts';

/** Lets the owner of a database handle refuse recorded writes while their transaction has the write lock. */
export interface WriteCheck {
  /** Whether a write must be checked. Outside a transaction, that costs it further requests. */
  selects(sql: string): boolean;
  /** Called at the first selected write of a transaction. */
  begin(): TransactionCheck;
}

export interface TransactionCheck {
  wrote(sql: string, args: Args | undefined, rowsAffected: number): void;
  /** If this throws, the transaction is rolled back. The marker's table exists. */
  beforeCommit(transaction: Transaction<object>): Promise<void>;
  committed(): void;
}

const checks = sharedValue('write-checks', () => new WeakMap<object, WriteCheck>());

export function checkWrites(database: Transactional, check: WriteCheck): void {
  checks.set(databaseHandleOf(database), check);
}

/** Returns the check of a database, if it selects this write. */
export function checkOf(database: Transactional<object>, sql: string): WriteCheck | undefined {
  const check = checks.get(databaseHandleOf(database));
  return check?.selects(sql) === true ? check : undefined;
}
