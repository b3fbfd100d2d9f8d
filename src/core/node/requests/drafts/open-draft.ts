import type { Expiring, LogIndex, Tenant } from '../../../../common/base/index.ts';
import type { Draft } from '../../../machine/index.ts';
import type { RequestContext, SqlThread } from '../request-context.ts';
import type { PlacedDraft } from './draft-places.ts';

/** A session's draft on this node, from its first request until it is dropped. */
export class OpenDraft implements Expiring, PlacedDraft {
  readonly #context: RequestContext;
  readonly tenant: Tenant;
  /** The number of the draft's own session on a reader. Those of clients' sessions are positive. */
  readonly readerSession: number;
  readonly deadline: number;
  deadlineNumber = 0;
  /** The draft has seen everything up to this index. */
  index: LogIndex | undefined;
  /** The pages are on the consensus thread or on a reader. Both are undefined until the first steps run. */
  here: Draft | undefined;
  reader: SqlThread | undefined;
  /** Ends the request that is running, when the draft's time is over. */
  onExpiry: (() => void) | undefined;
  isOver = false;

  constructor(context: RequestContext, tenant: Tenant, request: number, leftMs: number) {
    this.#context = context;
    this.tenant = tenant;
    this.readerSession = -request;
    this.deadline = context.clock.now() + leftMs;
    context.deadlines.add(this);
  }

  get isIdle(): boolean {
    return this.onExpiry === undefined;
  }

  expire(): void {
    this.onExpiry?.();
    this.end();
  }

  /** Drops the pages, and stops a statement that is running on them. Further calls have no effect. */
  end(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#context.openDrafts.giveBack(this);
    this.#context.deadlines.remove(this);
    this.here?.end();
    this.reader?.port.post({ kind: 'close-session', session: this.readerSession });
  }
}
