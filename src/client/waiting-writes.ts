import { QuorateError, SQLITE, shortenedLine } from '../common/base/index.ts';
import { statementShape } from '../common/sql/index.ts';
import type { Call } from './call.ts';
import { withMessage } from './call-errors.ts';
import type { RunRequest } from './links/link.ts';
import { changesData } from './links/statement-effects.ts';

const SQL_CHARACTERS = 100;
const INTERNAL_TABLE = '__quorate_';

/** An open transaction that may hold the write lock. */
interface Blocker {
  readonly settings: { readonly owner: { readonly name: string }; readonly limit: Call };
  readonly blocksWrites: boolean;
  /** The SQL of the first write of its client that was sent outside of it and has not failed. Only `WaitingWrites` sets it. */
  waitingWrite: string | undefined;
}

/**
 * Notes which write of this client waits at the leader for one of its transactions. If the leader rolls that transaction
 * back for idling, the write commits without it, which the application must learn if it has meant both as one.
 */
export class WaitingWrites {
  readonly blockers = new Set<Blocker>();

  /** Calls `send`, which sends a request. */
  watch<T>(run: RunRequest, call: Call, send: () => Promise<T>): Promise<T> {
    if (this.blockers.size === 0 || !run.write || run.inTransaction) return send();
    const blockers = [...this.blockers].filter(
      (each) => each.waitingWrite === undefined && blocks(each, run, call),
    );
    if (blockers.length === 0) return send();
    const own = run.statements.find(({ sql }) => changesData(sql) && !sql.includes(INTERNAL_TABLE));
    if (own === undefined) return send();
    for (const each of blockers) each.waitingWrite = own.sql;
    return send().catch((error: unknown) => {
      for (const each of blockers) each.waitingWrite = undefined;
      throw error;
    });
  }
}

/** A tenant's error must say nothing of other callers. */
function blocks(
  { blocksWrites, settings }: Blocker,
  { database }: RunRequest,
  call: Call,
): boolean {
  const { tenant, credential } = settings.limit;
  const isSameCaller = tenant === call.tenant && credential === call.credential;
  return blocksWrites && isSameCaller && settings.owner.name === database;
}

/** A statement that arrives after its idle transaction was rolled back gets TX_ABORTED, with the raw code of the cause. */
export function wasIdle({ code, rawCode }: QuorateError): boolean {
  return code === 'TRANSACTION_IDLE' || (code === 'TX_ABORTED' && rawCode === SQLITE.BUSY_SNAPSHOT);
}

/** Adds the waiting write to the error of a transaction that was idle. Its values may belong to another user. */
export function namingWaitingWrite(error: unknown, { waitingWrite }: Blocker): unknown {
  if (waitingWrite === undefined || !(error instanceof QuorateError) || !wasIdle(error))
    return error;
  const sql = shortenedLine(statementShape(waitingWrite) ?? waitingWrite, SQL_CHARACTERS);
  const text = `Meanwhile this client has sent "${sql}" outside the transaction: that write runs on its own, and is not rolled back`;
  return withMessage(error, `${error.message}. ${text}`);
}
