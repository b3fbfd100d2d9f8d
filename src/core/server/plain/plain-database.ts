import {
  fromUtf8,
  isBytes,
  isNewNameAllowed,
  LIMITS,
  NO_ROWID,
  SQLITE,
  utf8,
  type Value,
} from '../../../common/base/index.ts';
import { statementStart } from '../../../common/sql/index.ts';
import { areUsable, type ClientResponse, type DecodedRequest } from '../../../common/wire/index.ts';
import type { Caller, NodeRequest, NodeSession, RequestResult } from '../../node/index.ts';
import { requestWithoutLimits, type SessionContext } from '../session-context.ts';
import {
  BAD_PARAMETERS,
  EXEC_FAILED,
  executionFailure,
  failure,
  NO_STATEMENT,
  STATEMENT_TAIL,
} from './failure.ts';

const NAME_BYTES_MAX = 504;

const KNOWS = /^\s*select\s+quorate_knows\s*\(\s*\?\s*,\s*\?\s*,\s*\?\s*\)\s*;?\s*$/i;

export type SqlRequest = Extract<
  DecodedRequest,
  { readonly type: 'prepare' | 'exec' | 'query' | 'exec-sql' | 'query-sql' }
>;
type Prepare = Extract<SqlRequest, { readonly type: 'prepare' }>;

/** A client's prepared statements. Sessions share SQLite's connections (M11), so only the SQL is kept until it runs. */
export class PreparedStatements {
  readonly #texts: (string | undefined)[] = [];
  readonly #max: number;
  #characters = 0;
  /** Where the search for a free id starts: all lower ids are in use. */
  #lowest = 0;

  constructor(max: number) {
    this.#max = max;
  }

  /** Returns the error text if preparing this SQL would exceed a limit of the connection; otherwise undefined. */
  refusal(text: string): string | undefined {
    if (this.#freeId >= this.#max)
      return `this connection has reached its limit of ${this.#max} prepared statements; finalize some of them`;
    const most = LIMITS.clientMessageBytes;
    const isTooLong = this.#characters > 0 && this.#characters + text.length > most;
    return isTooLong
      ? `the prepared statements of this connection would exceed ${most} characters of SQL; finalize some of them`
      : undefined;
  }

  /** The id for the next prepared statement: the lowest one that is not in use (client-protocol.md §8.5). */
  get #freeId(): number {
    while (this.#texts[this.#lowest] !== undefined) this.#lowest++;
    return this.#lowest;
  }

  add(text: string): number {
    const id = this.#freeId;
    this.#texts[id] = text;
    this.#characters += text.length;
    return id;
  }

  get(id: number): string | undefined {
    return this.#texts[id];
  }

  /** Forgets a prepared statement. Returns false if there is none with this id. */
  remove(id: number): boolean {
    const text = this.#texts[id];
    if (text === undefined) return false;
    this.#texts[id] = undefined;
    this.#characters -= text.length;
    this.#lowest = Math.min(this.#lowest, id);
    return true;
  }
}

/** The database that a client of dqlite's own protocol has opened, with its session and prepared statements. */
export class PlainDatabase {
  readonly #name: string;
  readonly session: NodeSession;
  readonly statements: PreparedStatements;
  readonly #declaration: string;
  readonly #reads: SessionContext['dqliteReads'];
  #rowsAffected = 0;
  #lastInsertRowid = 0n;

  /**
   * `declaration` identifies the schema migrations that the client's code knows; '' = it declared none. `lost` is
   * called when the session's state is gone, as after a loss of leadership.
   */
  constructor(
    context: SessionContext,
    name: string,
    declaration: string,
    caller: Caller,
    lost: () => void,
  ) {
    this.#name = name;
    this.#declaration = declaration;
    this.#reads = context.dqliteReads;
    this.statements = new PreparedStatements(context.limits.statementsPerConnection);
    this.session = context.services.openSession({
      caller,
      readOnly: false,
      transactionIdleMs: context.limits.transactionIdleMs,
      transactionTotalMs: context.limits.transactionTotalMs,
      lost,
    });
  }

  /** Translates a dqlite SQL request into the node's internal form, or returns a failure response if it is invalid. */
  begin(request: SqlRequest): NodeRequest | ClientResponse {
    if (request.type === 'prepare') return this.#beginPrepare(request);
    const exec = request.type === 'exec' || request.type === 'exec-sql';
    const sql = 'statement' in request ? this.statements.get(request.statement) : request.sql;
    if (sql === undefined) return NO_STATEMENT;
    const { parameters } = request;
    if (!areUsable(parameters)) return exec ? BAD_PARAMETERS : EXEC_FAILED;
    const knows = request.type === 'query-sql' ? knowsRequest(sql, parameters) : undefined;
    if (knows !== undefined) return this.#request({ action: 'schema', json: knows });
    return this.#request({
      action: request.type === 'exec-sql' ? 'script' : 'statement',
      sql,
      parameters: { kind: 'positional', values: parameters },
      rows: exec ? 'refuse' : 'send',
    });
  }

  #beginPrepare({ schema, sql }: Prepare): NodeRequest | ClientResponse {
    if (schema > 1) return failure(SQLITE.ERROR, 'unrecognized schema version');
    const refused = this.statements.refusal(sql);
    if (refused !== undefined) return failure(SQLITE.ERROR, refused);
    return this.#request({ action: 'describe', sql });
  }

  #request(work: NodeRequest['work']): NodeRequest {
    return requestWithoutLimits(this.#name, work, 'dqlite', this.#reads, this.#declaration);
  }

  /** Builds the dqlite response from the node's result. Undefined for a successful query, whose rows were sent. */
  finish(request: SqlRequest, result: RequestResult): ClientResponse | undefined {
    if (result.kind !== 'described') this.#remember(request, result);
    if (result.kind === 'failed') return executionFailure(result.failure);
    if (isQuery(request)) return undefined;
    if (request.type === 'prepare') return this.#prepared(request, result);
    return {
      type: 'result',
      lastInsertRowid: this.#lastInsertRowid,
      rowsAffected: BigInt(this.#rowsAffected),
    };
  }

  #prepared(request: Prepare, result: RequestResult): ClientResponse {
    if (result.kind !== 'described') return EXEC_FAILED;
    const { description } = result;
    // Keep only the first statement, without the text after it.
    const text = fromUtf8(utf8(request.sql).subarray(0, description.tail));
    const rest = request.sql.slice(text.length);
    if (request.schema === 0 && statementStart(rest) < rest.length) return STATEMENT_TAIL;
    return {
      type: 'stmt',
      db: 0,
      statement: this.statements.add(text),
      parameters: description.parameters.length,
      tail: request.schema === 0 ? undefined : description.tail,
    };
  }

  /** Remembers rows affected and last rowid (§8.6). A query's zeroes are ignored: reader threads do not know these. */
  #remember(request: SqlRequest, { results }: Exclude<RequestResult, { kind: 'described' }>): void {
    // `results` is a byte array only for batch requests, which dqlite's protocol does not have.
    if (isBytes(results)) return;
    const last = results.at(-1);
    if (last === undefined) return;
    // A draft does not know the connection's earlier row id.
    const inserted = results.findLast((each) => each.lastInsertRowid !== NO_ROWID);
    const { rowsAffected, lastInsertRowid } = last;
    if (isQuery(request) && rowsAffected === 0 && lastInsertRowid === 0n) return;
    this.#rowsAffected = rowsAffected;
    if (inserted !== undefined) this.#lastInsertRowid = inserted.lastInsertRowid;
  }
}

export function isQuery({ type }: SqlRequest): boolean {
  return type === 'query' || type === 'query-sql';
}

/** Returns why this name cannot be opened; undefined if it can. Existing databases are exempt from naming rules. */
export function refuseName({ services, limits }: SessionContext, name: string): string | undefined {
  const lengthMax = limits.databaseNameBytes;
  if (name === '') return 'the database name must not be empty';
  if (isNewNameAllowed(name, lengthMax)) return undefined;
  if (utf8(name).length <= NAME_BYTES_MAX && services.status().databases.includes(name))
    return undefined;
  return (
    `a database name must have 1 to ${lengthMax} letters, digits, ".", "_" or "-", ` +
    'and must not begin with "." or end with "-wal" or "-journal"'
  );
}

/**
 * Returns the id of the migrations that a client knows, from the VFS name in its Open request: `volatile;q=DIGITS`. C
 * nodes ignore that name. Returns '' if there is no id, and undefined for a malformed one, which must be refused.
 */
export function openDeclaration(vfs: string): string | undefined {
  const field = vfs.split(';').find((each) => each.startsWith('q='));
  return field === undefined ? '' : /^q=([0-9a-f]{32})$/.exec(field)?.[1];
}

/**
 * Translates `select quorate_knows(CLIENT, RELEASE, MIGRATION)` into a schema request. Drivers such as go-dqlite's use
 * this query to declare the newest migration that they know. Returns undefined for any other statement.
 */
function knowsRequest(sql: string, parameters: readonly Value[]): string | undefined {
  if (!KNOWS.test(sql)) return undefined;
  const [id, release, name] = parameters.map((value) => (typeof value === 'string' ? value : ''));
  return JSON.stringify({ op: 'knows', id, release, name });
}
