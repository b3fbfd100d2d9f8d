import {
  assert,
  failureOf,
  isBytes,
  type LockReason,
  type LogIndex,
  logIndex,
  NO_ROWID,
  type Tenant,
  type Value,
} from '../../../../common/base/index.ts';
import {
  type DraftAnswer,
  DraftScript,
  decodeDraftAnswer,
  GONE,
  isDraftConflict,
  parseTicket,
  type RecordedStep,
  type Step,
  type Ticket,
  type TicketRequest,
} from '../../../../common/drafts/index.ts';
import { classify, splitStatements } from '../../../../common/sql/index.ts';
import {
  COUNTERS_QUERY,
  countersIn,
  ExtensionRowsReader,
  type StatementResult,
  type TextWork,
} from '../../../../common/wire/index.ts';
import { errorOf } from '../../../machine/index.ts';
import type { AnswerSink, NodeRequest, NodeSession } from '../../contract.ts';
import type { RequestContext } from '../request-context.ts';
import { type QueuedRequest, requestWith } from './queued-request.ts';

const READ_COUNTERS = {
  action: 'statement',
  sql: COUNTERS_QUERY,
  parameters: { kind: 'positional', values: [] },
  rows: 'send',
} as const;

const IGNORED: AnswerSink = { rows: () => undefined, end: () => undefined };

/** How a transaction reaches the rest of its node. */
export interface DraftServices {
  /** See `Caller.token`. */
  readonly token: string;
  openReadOnly(): NodeSession;
  /** Runs a request without a session. */
  readonly submit: NodeSession['submit'];
}

/** A transaction that a client has begun with the SQL BEGIN CONCURRENT. The node keeps its script for the client. */
export class SqlTransaction {
  readonly #context: RequestContext;
  readonly #services: DraftServices;
  readonly #begin: NodeRequest;
  /** The read-only session that has the draft. */
  readonly #session: NodeSession;
  readonly script: DraftScript;
  /** The client's session, if it may have values of last_insert_rowid() and the like from before the transaction. */
  readonly #withCounters: NodeSession | undefined;
  readonly #tenant: Tenant;
  #hasDraft = false;
  #chargedBytes = 0;
  index: LogIndex = logIndex(0);

  constructor(
    context: RequestContext,
    services: DraftServices,
    begin: NodeRequest,
    withCounters: NodeSession | undefined,
  ) {
    this.#context = context;
    this.#services = services;
    this.#begin = begin;
    this.#tenant = { token: services.token, database: begin.database };
    this.#session = services.openReadOnly();
    this.script = new DraftScript(context, begin.database);
    this.#withCounters = withCounters;
  }

  /** Runs a request in the draft and answers it, or returns why it needs the write lock. What it throws ends the transaction. */
  async run(queued: QueuedRequest): Promise<LockReason | undefined> {
    const { work, format } = queued.request;
    if (work.action !== 'statement' && work.action !== 'script') return 'script';
    const texts = work.action === 'script' ? splitStatements(work.sql) : [work.sql];
    // The statements of a script share one list of parameters, which only running them can divide.
    if (texts.length > 1 && work.parameters.values.length > 0) return 'script';
    const given = texts.map(
      (sql): Step => ({ sql, parameters: work.parameters, rows: work.rows, format }),
    );
    const isFull = !this.#context.scriptBytes.allows(this.#tenant);
    const reason = isFull ? 'size' : this.script.lockReason(given);
    if (reason !== undefined) return reason;
    try {
      const recorded = await this.#runInDraft(queued, given);
      if (typeof recorded === 'string') return recorded;
      this.#answer(queued, work, recorded);
    } catch (error) {
      const failure = failureOf(error);
      if (isDraftConflict(failure) || !texts.every((sql) => classify(sql).isRead)) throw error;
      queued.end({ kind: 'failed', failure, results: [], inTransaction: true });
    }
    return undefined;
  }

  async #runInDraft(
    queued: QueuedRequest,
    given: readonly Step[],
  ): Promise<readonly RecordedStep[] | LockReason> {
    const before = await this.#counterSteps(queued);
    const { script } = this;
    for (let asked = script.ticketRequest(given); asked; asked = script.ticketRequest(given))
      script.accept(await this.#takeTicket(queued, asked));
    const steps = [...before, ...script.withTicket(given)];
    const hasDraft = this.#hasDraft;
    // After a failure, the pages must be built again.
    this.#hasDraft = false;
    let answer = hasDraft ? await this.#ask(queued, steps, false) : GONE;
    if (answer.kind === 'gone') answer = await this.#ask(queued, steps, true);
    if (answer.kind !== 'ran') return answer.kind === 'needs-lock' ? answer.reason : 'size';
    this.#hasDraft = true;
    const recorded = this.script.record(steps, answer, this.index);
    this.#charge(this.script.bytes);
    return recorded.slice(before.length);
  }

  /** Returns what must run before the first statement, so that it sees the counters of the client's session. */
  async #counterSteps(queued: QueuedRequest): Promise<readonly Step[]> {
    if (this.#withCounters === undefined || !this.script.isEmpty) return [];
    const { result, rows } = await queued.ask(this.#withCounters, READ_COUNTERS);
    if (result.kind === 'failed') throw errorOf(result.failure);
    const context = { counters: countersIn(rowIn(rows)) };
    const parameters = { ...READ_COUNTERS.parameters, context };
    return [{ sql: COUNTERS_QUERY, parameters, rows: 'drop', format: 'extension' }];
  }

  async #takeTicket(queued: QueuedRequest, request: TicketRequest): Promise<Ticket> {
    const { result, rows } = await queued.ask(this.#services, ticketWork(request));
    if (result.kind === 'failed') throw errorOf(result.failure);
    return parseTicket(String(rowIn(rows)[0]));
  }

  /** Lets later replays go on without this one. */
  returnTicket(): void {
    const request = this.script.giveUpTicket();
    if (request === undefined) return;
    this.#services.submit(requestWith(this.#begin, ticketWork(request)), IGNORED);
  }

  async #ask(queued: QueuedRequest, steps: readonly Step[], begins: boolean): Promise<DraftAnswer> {
    const { result, rows } = await queued.ask(this.#session, this.script.draftWork(steps, begins));
    if (result.kind === 'failed') throw errorOf(result.failure);
    this.index = result.index;
    const [blob] = rowIn(rows);
    assert(isBytes(blob), 'a draft has answered without a blob');
    return decodeDraftAnswer(blob);
  }

  #answer(queued: QueuedRequest, work: TextWork, steps: readonly RecordedStep[]): void {
    const results: StatementResult[] = [];
    for (const [statementIndex, step] of steps.entries()) {
      const { failure: failed, result, rows, writes } = step.first;
      if (failed !== undefined) {
        const reason = work.action === 'script' ? { ...failed, statementIndex } : failed;
        queued.end({ kind: 'failed', failure: reason, results, inTransaction: true });
        return;
      }
      for (const batch of rows) queued.sink.rows(batch);
      // A dqlite client gets its connection's counters, which only a write changes.
      if (writes || step.format !== 'dqlite')
        results.push({ ...result, lastInsertRowid: reportedRowid(step) });
    }
    queued.end({ kind: 'done', index: this.index, results, inTransaction: true });
  }

  #charge(bytes: number): void {
    this.#context.scriptBytes.add(this.#tenant, bytes - this.#chargedBytes);
    this.#chargedBytes = bytes;
  }

  /** Drops the draft. The script can still be replayed. */
  end(): void {
    this.#session.close();
    this.#charge(0);
  }
}

function ticketWork(request: TicketRequest): NodeRequest['work'] {
  return { action: 'ticket', json: JSON.stringify(request) };
}

/** Returns the only row of an answer. */
function rowIn([batch]: readonly Uint8Array[]): readonly Value[] {
  return new ExtensionRowsReader().batch(batch)[0];
}

/**
 * Nobody knows whether the client looks at a row id, so all that it gets count as seen. Hidden ones would make all
 * inserts into their table conflict, and are left out where the protocol can say so.
 */
function reportedRowid(step: RecordedStep): bigint {
  const isExtension = step.format === 'extension';
  if (isExtension && step.first.isRowidHidden) return NO_ROWID;
  const rowid = step.readRowid() ?? NO_ROWID;
  return isExtension && rowid === NO_ROWID ? 0n : rowid;
}
