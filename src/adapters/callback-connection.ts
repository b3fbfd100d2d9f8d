import {
  AdapterConnection,
  type AdapterResult,
  mapParameters,
  type Parameters,
} from './connection.ts';

/** A callback in the style of the package `sqlite3`, whose `this` has the counters. */
type Callback = (
  this: { readonly lastID: number; readonly changes: number } | undefined,
  error: unknown,
  answer?: unknown,
) => void;

/** Parameters, separately or in one value, and the callback, which may be missing. */
type Rest = readonly unknown[];

/** A connection with the methods of the package `sqlite3`. They run in order, and report their results to callbacks. */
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

  /** Handles the error of a call without a callback. */
  protected unheard(error: unknown): void {
    throw error;
  }

  /** Waits until nothing runs. Callbacks may have made further calls. */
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

/** Returns the values that the package stores: a `Date` as its milliseconds, and NULL for a missing value. */
function parametersOf(given: Rest): Parameters {
  const [first] = given;
  const isAll = given.length === 1 && typeof first === 'object' && first !== null;
  const isValue = first instanceof Date || ArrayBuffer.isView(first);
  const separate = given.some((value) => value !== undefined) ? given : [];
  const all = isAll && !isValue ? (first as Parameters) : separate;
  return mapParameters(all, (value) => (value instanceof Date ? value.getTime() : value));
}
