import {
  assert,
  DecodeError,
  isPromise,
  PAGE_SIZE_BYTES,
  SQLITE,
} from '../../../common/base/index.ts';
import { REQUIRED_RIGHTS, whyForbidden } from '../../../common/rights/index.ts';
import {
  type ClientResponse,
  type DecodedRequest,
  decodeClientRequest,
  encodeClientResponse,
  encodeFilesParts,
  INDEXED_DUMP,
  PROTOCOL_FAILURE,
  REQUEST,
  RowSetWriter,
  type WireMessage,
} from '../../../common/wire/index.ts';
import type { AnswerSink, DatabaseImage, RequestResult, RunningRequest } from '../../node/index.ts';
import {
  OUTPUT_HIGH_BYTES,
  type SessionContext,
  type SessionOutput,
  TOO_MANY_CONNECTIONS,
} from '../session-context.ts';
import { nodeAnswer } from './admin.ts';
import { failure, NO_DATABASE, NO_STATEMENT, NOT_LEADER } from './failure.ts';
import {
  isQuery,
  openDeclaration,
  PlainDatabase,
  refuseName,
  type SqlRequest,
} from './plain-database.ts';

/** With this many waiting requests, or this many bytes in them, nothing more is read from the connection. */
const QUEUE_REQUESTS = 64;
const QUEUE_BYTES = 1024 * 1024;

/** Request types that exist in several format versions, which dqlite calls schemas (client-protocol.md §4). */
const SCHEMAS: ReadonlySet<number> = new Set([
  REQUEST.prepare,
  REQUEST.exec,
  REQUEST.query,
  REQUEST['exec-sql'],
  REQUEST['query-sql'],
]);

const NOT_ADMITTED = failure(SQLITE.BUSY, TOO_MANY_CONNECTIONS);
const DUMP_ELSEWHERE = failure(
  SQLITE.ERROR,
  "a Dump request needs a connection that does not use Quorate's protocol extension",
);
const NOTHING_TO_DUMP = failure(PROTOCOL_FAILURE.DATABASE_NOT_FOUND, 'database does not exists');
const BAD_DECLARATION = failure(
  SQLITE.ERROR,
  "the q= parameter in the VFS name of an Open request must be the 32 hexadecimal digits that the 'register' " +
    'schema request returned',
);

/** A request that was passed to the node, and the database that was open when it arrived. */
interface SubmittedRequest {
  readonly request: SqlRequest;
  readonly database: PlainDatabase;
}

/** The server's side of dqlite's client protocol on one connection. It answers requests one after another, in order. */
export class PlainSession implements AnswerSink {
  readonly #context: SessionContext;
  readonly #output: SessionOutput;
  /** True while a database dump is being sent, as one message in many parts. No other message may come between them. */
  isDumping = false;
  readonly #queue: WireMessage[] = [];
  #queueBytes = 0;
  #busy = false;
  #pumping = false;
  #closed = false;
  #database: PlainDatabase | undefined;
  #requested: SubmittedRequest | undefined;
  /** The handle that controls the current request. Undefined until the node has accepted that request. */
  #running: RunningRequest | undefined;
  /** Number of row batches received from the node and not yet acknowledged. Acknowledging lets it produce more. */
  #unacknowledged = 0;
  #hasRows = false;
  /** Whether an Interrupt has arrived. The client then wants no more rows, only the Empty response. */
  #interrupted = false;
  #wakeDump: (() => void) | undefined;

  constructor(context: SessionContext, output: SessionOutput) {
    this.#context = context;
    this.#output = output;
  }

  /** Whether the request queue is full, so that the server should stop reading from the connection. */
  get isFull(): boolean {
    return this.#queue.length >= QUEUE_REQUESTS || this.#queueBytes >= QUEUE_BYTES;
  }

  get idle(): boolean {
    return !this.#busy && this.#queue.length === 0;
  }

  /** Handles a request at once, or queues it behind earlier ones. A queued request's body is copied. */
  accept(message: WireMessage): void {
    if (this.idle && this.#output.bufferedBytes < OUTPUT_HIGH_BYTES) {
      this.#start(message);
      return;
    }
    // An Interrupt stops the running request, unless other requests are queued between the two.
    if (message.type === REQUEST.interrupt && this.#queue.length === 0) {
      this.#interrupted = true;
      this.#running?.interrupt();
    }
    this.#queue.push({ ...message, body: message.body.slice() });
    this.#queueBytes += message.body.length;
    this.#pump();
  }

  /** Called when all buffered output has been written. */
  drained(): void {
    this.#wakeDump?.();
    this.#credit();
    this.#pump();
  }

  /** Called when the connection has ended. Stops the running request, and rolls back any open transaction. */
  close(): void {
    this.#closed = true;
    this.#queue.length = 0;
    this.#database?.session.close();
    this.#requested?.database.session.close();
    this.#wakeDump?.();
  }

  #pump(): void {
    if (this.#pumping) return;
    this.#pumping = true;
    while (!this.#closed && !this.#busy && this.#output.bufferedBytes < OUTPUT_HIGH_BYTES) {
      const message = this.#queue.shift();
      if (message === undefined) break;
      this.#queueBytes -= message.body.length;
      this.#start(message);
    }
    this.#pumping = false;
  }

  #start(message: WireMessage): void {
    let request: DecodedRequest;
    try {
      request = decodeClientRequest(message.type, message.schema, message.body);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.#output.end(error.message);
      return;
    }
    this.#busy = true;
    const hasSchemas =
      SCHEMAS.has(message.type) || (request.type === 'dump' && request.schema === INDEXED_DUMP);
    const why = whyForbidden(this.#output.caller.rights, REQUIRED_RIGHTS.dqlite[request.type]);
    // Reject an unsupported format version. If the request type has several versions, that decodes as `unknown`.
    if (request.type === 'unknown' ? hasSchemas : message.schema !== 0 && !hasSchemas) {
      this.#finish(failure(PROTOCOL_FAILURE.PARSE, 'unrecognized schema version'));
    } else if (why !== undefined) this.#finish(failure(SQLITE.AUTH, why));
    else this.#run(request);
  }

  #finish(response: ClientResponse | undefined): void {
    if (response !== undefined) this.#output.send([encodeClientResponse(response)]);
    this.#busy = false;
    this.#pump();
  }

  #run(request: DecodedRequest): void {
    switch (request.type) {
      case 'open':
        this.#finish(this.#open(request.name, request.vfs));
        return;
      case 'prepare':
      case 'exec':
      case 'query':
      case 'exec-sql':
      case 'query-sql':
        this.#sql(request);
        return;
      case 'finalize':
        this.#finish(this.#finalize(request.statement));
        return;
      case 'interrupt':
        this.#finish({ type: 'empty' });
        return;
      case 'dump':
        if (this.#output.usesExtension) this.#finish(DUMP_ELSEWHERE);
        else if (!this.#output.admit()) this.#finish(NOT_ADMITTED);
        else this.#dump(request).catch((error: unknown) => this.#output.end(String(error)));
        return;
      default: {
        const answer = nodeAnswer(this.#context, request, this.#output);
        if (isPromise(answer)) answer.then((response) => this.#finish(response));
        else this.#finish(answer);
      }
    }
  }

  #open(name: string, vfs: string): ClientResponse {
    if (!this.#context.services.isLeader()) return NOT_LEADER;
    if (this.#database !== undefined) {
      return failure(SQLITE.BUSY, 'a database for this connection is already open');
    }
    if (!this.#output.admit()) return NOT_ADMITTED;
    const refused = refuseName(this.#context, name);
    if (refused !== undefined) return failure(SQLITE.CANTOPEN, refused);
    const declaration = openDeclaration(vfs);
    if (declaration === undefined) return BAD_DECLARATION;
    const lost = (): void => this.#lost(database);
    const database: PlainDatabase = new PlainDatabase(
      this.#context,
      name,
      declaration,
      this.#output.caller,
      lost,
    );
    this.#database = database;
    return { type: 'db', db: 0 };
  }

  /** Closes the client's database and statements when leadership is lost. The connection stays, as in C 1.18 (§9.1). */
  #lost(database: PlainDatabase): void {
    if (this.#database !== database) return;
    this.#database = undefined;
    // If a request is still running, `end` closes the session once that request is answered.
    if (this.#requested === undefined) database.session.close();
  }

  #finalize(statement: number): ClientResponse {
    if (this.#database === undefined) return NO_DATABASE;
    return this.#database.statements.remove(statement) ? { type: 'empty' } : NO_STATEMENT;
  }

  #sql(request: SqlRequest): void {
    const database = this.#database;
    if (!this.#context.services.isLeader()) this.#finish(NOT_LEADER);
    else if (database === undefined || Number(request.db) !== 0) this.#finish(NO_DATABASE);
    else this.#submit(request, database);
  }

  #submit(request: SqlRequest, database: PlainDatabase): void {
    const work = database.begin(request);
    if ('type' in work) {
      this.#finish(work);
      return;
    }
    this.#requested = { request, database };
    this.#hasRows = false;
    this.#interrupted = false;
    const running = database.session.submit(work, this);
    // Stop if `submit` answered the request synchronously: the next request may already be running.
    if (this.#requested?.request !== request) return;
    this.#running = running;
    if (this.#interrupted) running.interrupt();
    this.#credit();
  }

  /** Lets the node produce more rows. Called when the client has taken what was sent. */
  #credit(): void {
    if (this.#running === undefined || this.#unacknowledged === 0) return;
    const batches = this.#unacknowledged;
    this.#unacknowledged = 0;
    this.#running.credit(batches);
  }

  rows(batch: Uint8Array): void {
    assert(this.#requested !== undefined, 'rows arrived after the request had ended');
    if (!this.#interrupted) this.#sendRows(batch);
    this.#unacknowledged++;
    if (this.#output.bufferedBytes < OUTPUT_HIGH_BYTES) this.#credit();
  }

  #sendRows(messages: Uint8Array): void {
    this.#hasRows = true;
    this.#output.send([messages]);
  }

  end(result: RequestResult): void {
    assert(this.#requested !== undefined, 'a request ended twice');
    const { request, database } = this.#requested;
    this.#requested = undefined;
    this.#running = undefined;
    this.#unacknowledged = 0;
    if (database !== this.#database) database.session.close();
    const response = database.finish(request, result);
    const dropped = isQuery(request) && this.#interrupted;
    // A query without columns produces no rows, but the client expects a Rows message, so send an empty one.
    if (response === undefined && !dropped && !this.#hasRows) this.#sendRows(noRows());
    this.#finish(dropped ? undefined : response);
  }

  async #dump({ name, schema }: Extract<DecodedRequest, { type: 'dump' }>): Promise<void> {
    this.isDumping = true;
    const image = await this.#context.services.image(name);
    // If the client is gone, close the iterator, or the node would keep this version of the database forever.
    if (this.#closed) await image?.chunks().return?.();
    else if (image !== undefined) await this.#sendFiles(name, image, schema === INDEXED_DUMP);
    this.isDumping = false;
    this.#finish(image === undefined ? NOTHING_TO_DUMP : undefined);
  }

  /**
   * Sends the Files response with the image of a database and an empty WAL (client-protocol.md §8.12). It goes in parts,
   * so that the whole image is never in memory. The parts are one message of known length, so all must be sent.
   */
  async #sendFiles(name: string, image: DatabaseImage, withIndex: boolean): Promise<void> {
    const sizeBytes = image.pages * PAGE_SIZE_BYTES;
    const files = [
      { name, sizeBytes },
      { name: `${name}-wal`, sizeBytes: 0 },
    ];
    const [head, tail] = encodeFilesParts(files, withIndex ? image.index : undefined);
    await this.#sendPart(head);
    let left = sizeBytes;
    for await (const chunk of image.chunks()) {
      if (this.#closed) return;
      left -= chunk.length;
      await this.#sendPart(chunk);
    }
    assert(left === 0, () => `the dump of the database ${name} is ${left} bytes too short`);
    await this.#sendPart(tail);
  }

  /** Sends part of a dump. Resolves when the output buffer has room again, or the client is gone. */
  async #sendPart(part: Uint8Array): Promise<void> {
    this.#output.send([part]);
    while (!this.#closed && this.#output.bufferedBytes >= OUTPUT_HIGH_BYTES) {
      await new Promise<void>((resolve) => {
        this.#wakeDump = resolve;
      });
    }
  }
}

/** Returns a Rows message without columns and rows. */
function noRows(): Uint8Array {
  const writer = new RowSetWriter();
  writer.beginFirst([], []);
  return writer.end(false);
}
