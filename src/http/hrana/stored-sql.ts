import { LIMITS, QuorateError } from '../../common/base/index.ts';
import { type Fields, integerOf, ProtocolError, textOf } from './fields.ts';

/** Maximum number of SQL texts that a client may store: the same as the limit on prepared statements. */
const TEXTS_MAX = LIMITS.statementsPerConnection;
const CHARACTERS_MAX = 16 * 1024 * 1024;

/**
 * SQL texts that a client has stored in order to refer to them by id. Over HTTP they belong to a stream, over WebSocket
 * to the connection.
 */
export class StoredSql {
  readonly #texts = new Map<number, string>();
  #characters = 0;

  get isEmpty(): boolean {
    return this.#texts.size === 0;
  }

  /** Returns the JSON of the response to `store_sql` or `close_sql`; undefined for other requests. */
  answer({ type, sql_id: id, sql }: Fields): string | undefined {
    if (type === 'store_sql') this.#store(integerOf(id, 'sql_id'), textOf(sql, 'sql'));
    else if (type === 'close_sql') this.#remove(integerOf(id, 'sql_id'));
    else return undefined;
    return `{"type":"${type}"}`;
  }

  #store(id: number, sql: string): void {
    if (this.#texts.has(id))
      throw new ProtocolError(`an SQL statement is already stored under sql_id ${id}`);
    if (this.#texts.size >= TEXTS_MAX || this.#characters + sql.length > CHARACTERS_MAX) {
      const message = `a client can store at most ${TEXTS_MAX} SQL statements, with ${CHARACTERS_MAX} characters in total: release some with close_sql`;
      throw new QuorateError('TOO_MANY_TEXTS', message);
    }
    this.#texts.set(id, sql);
    this.#characters += sql.length;
  }

  #remove(id: number): void {
    this.#characters -= this.#texts.get(id)?.length ?? 0;
    this.#texts.delete(id);
  }

  /** Returns the SQL of a request: either its `sql` field, or the previously stored text that its `sql_id` names. */
  of(fields: Fields): string {
    const sql = fields.sql ?? undefined;
    const id = fields.sql_id ?? undefined;
    if ((sql === undefined) === (id === undefined)) {
      throw new ProtocolError('exactly one of sql and sql_id must be given');
    }
    if (id === undefined) return textOf(sql, 'sql');
    const text = this.#texts.get(integerOf(id, 'sql_id'));
    if (text !== undefined) return text;
    throw new QuorateError(
      'TEXT_NOT_FOUND',
      `no SQL statement is stored under sql_id ${String(id)}`,
    );
  }
}
