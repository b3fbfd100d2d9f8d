import {
  AdapterConnection,
  type AdapterResult,
  mapParameters,
  type Parameters,
} from './connection.ts';

/** A callback in the style of the package `sqlite3`: its `this` has the last rowid and the number of changed rows. */
type Callback = (
  this: { readonly lastID: number; readonly changes: number } | undefined,
  error: unknown,
  answer?: unknown,
) => void;

/** Arguments after the SQL: its parameters (one by one, or in one array or object), then an optional callback. */
type Rest = readonly unknown[];

/** A connection with the methods of the package `sqlite3`. Calls run in order and pass their results to callbacks. */
export class CallbackConnection extends AdapterConnection {
  #last: Promise<void> = Promise.resolve();

  run(sql: string, ...rest: unknown[]): this {
    return this.#call(sql, rest, () => undefined);
  }

  get(sql: string, ...rest: unknown[]): this {
    return this.#call(sql, rest, ({ rows }) => rows[0]);
  }

  all(sql: string, ...rest: unknown[]): this {
    return this.#call(sql, rest, ({ rows }) => rows);
  }

  serialize(run?: () => void): void {
    run?.();
  }

  /** An error that a callback throws becomes an unhandled rejection. */
  #call(sql: string, rest: Rest, answerOf: (result: AdapterResult) => unknown): this {
    const callback = callbackOf(rest);
    const parameters = parametersOf(callback === undefined ? rest : rest.slice(0, -1));
    this.#last = this.#last
      .then(() => this.execute<AdapterResult['rows'][number]>(sql, parameters))
      .then(
        (result) => {
          const { rowsAffected: changes, lastInsertRowid } = result;
          callback?.call({ lastID: Number(lastInsertRowid ?? 0), changes }, null, answerOf(result));
        },
        (error: unknown) => {
          if (callback === undefined) this.unheard(error);
          else callback.call(undefined, error);
        },
      )
      .catch((error: unknown) => void Promise.reject(error));
    return this;
  }

  /** Handles the error of a `run`, `get` or `all` call that was given no callback to report it to. */
  protected unheard(error: unknown): void {
    throw error;
  }

  /** Waits until all calls have finished, including those that their callbacks have made meanwhile. */
  protected async settled(): Promise<void> {
    let last: unknown;
    while (last !== this.#last) {
      last = this.#last;
      await last;
    }
  }
}

export function callbackOf(rest: Rest): Callback | undefined {
  const last = rest.at(-1);
  return typeof last === 'function' ? (last as Callback) : undefined;
}

/** Converts parameters as the package `sqlite3` does: a `Date` becomes milliseconds, and a missing value NULL. */
function parametersOf(given: Rest): Parameters {
  const [first] = given;
  const isAll = given.length === 1 && typeof first === 'object' && first !== null;
  const isValue = first instanceof Date || ArrayBuffer.isView(first);
  const separate = given.some((value) => value !== undefined) ? given : [];
  const all = isAll && !isValue ? (first as Parameters) : separate;
  return mapParameters(all, (value) => (value instanceof Date ? value.getTime() : value));
}
