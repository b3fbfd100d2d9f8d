import { QuorateError, type Value } from '../../common/base/index.ts';
import { foldCase } from '../../common/sql/index.ts';

const REASON =
  "because statements run on the cluster's leader, which cannot call into this process";
/** SQLite's messages. The second is for a function in a table's definition, and the last two are about the built-in REGEXP. */
const MISSING =
  /(?:no such function:|unknown function:|unsafe use of|arguments to function) ["`[]?([^\s"`\](;,]+)/;
/** The drivers lack this function, so programs register their own, and give it different meanings. */
const REGEXP = 'regexp';

/**
 * The SQL functions that the application has registered on a connection. They are never called. Many programs register
 * functions that they rarely use, so only a statement for which SQLite misses one is refused.
 */
export class OwnFunctions {
  readonly #rowsOf: (sql: string) => Value[][];
  readonly #hideRegexp: () => string | undefined;
  readonly #names = new Set<string>();
  #builtIn: ReadonlySet<Value> | undefined;

  constructor(rowsOf: (sql: string) => Value[][], hideRegexp: () => string | undefined) {
    this.#rowsOf = rowsOf;
    this.#hideRegexp = hideRegexp;
  }

  get hasRegexp(): boolean {
    return this.#names.has(REGEXP);
  }

  /** Throws NOT_SUPPORTED for the name of a built-in function, which would silently answer in its place. REGEXP is hidden instead. */
  register(name: string): void {
    this.#builtIn ??= new Set(this.#rowsOf('SELECT lower(name) FROM pragma_function_list').flat());
    if (foldCase(name) === REGEXP) {
      const caller = this.#hideRegexp();
      if (caller !== undefined) {
        const text = `Quorate: regexp() cannot be registered, because the temporary view or trigger ${caller} would go on using the built-in one: drop it first`;
        throw new QuorateError('NOT_SUPPORTED', text);
      }
    } else if (this.#builtIn.has(foldCase(name))) {
      const text = `Quorate: the built-in function ${name}() cannot be replaced, ${REASON}: use the built-in one, or compute the value in JavaScript`;
      throw new QuorateError('NOT_SUPPORTED', text);
    }
    this.#names.add(foldCase(name));
  }

  /** Returns the error to throw instead of `cause`, if that is about one of these functions. */
  refusalFor(cause: QuorateError): QuorateError | undefined {
    const name = MISSING.exec(cause.message)?.[1];
    if (name === undefined || !this.#names.has(foldCase(name))) return undefined;
    const text = `Quorate: the statement cannot use the application's function ${name}(), ${REASON}: compute the value in JavaScript, or use SQLite's built-in functions`;
    return new QuorateError('NOT_SUPPORTED', text, { cause, outcome: cause.outcome });
  }
}
