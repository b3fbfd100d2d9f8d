import { assert, baseName, QuorateError, SQLITE } from '../../../common/base/index.ts';
import type { TimeZone } from '../../../common/time-zones/index.ts';
import type { Allowance } from '../budgets/allowance.ts';
import type { EngineOptions } from '../options.ts';
import { FaultInjector, type InjectorExports } from './fault-injector.ts';
import { ForeignRegexp } from './foreign-regexp.ts';
import { type Pointer, type SqlFunction, type SqliteExports, TRANSIENT } from './sqlite-exports.ts';
import { sqliteImports } from './sqlite-imports.ts';
import { type NumberFunction, type TypedFunction, trampolines } from './trampolines.ts';

const CONFIG_PAGECACHE = 7;
const STATUS_MEMORY_USED = 0;
const CONFIG_LOOKASIDE = 13;
/** Memory that each connection reserves for short allocations. SQLite's default of 47 KB makes nothing faster. */
const LOOKASIDE_BYTES = 512;
const LOOKASIDE_COUNT = 8;
/** Size of the scratch buffer in the WASM heap, through which short texts and blobs are passed to SQLite. */
export const SCRATCH_BYTES = 65536;
const UNKNOWN = -1;

/** Returns an error with a result code of SQLite, for a failure that the engine detects itself. */
export function sqliteError(rawCode: number, message: string, offset?: number): QuorateError {
  const code = baseName(rawCode);
  return new QuorateError(code, message, { rawCode, extendedCode: code, offset });
}

export type { SqlFunction };

/**
 * One instance of sqlite3.wasm: its functions and its heap. Growing the heap invalidates all typed arrays over it, so
 * read them from this object each time, and never keep one across a call into SQLite.
 */
export class SqliteLibrary {
  readonly exports: SqliteExports;
  /** Set only in tests that inject faults. */
  readonly faults: FaultInjector | undefined;
  readonly bindSafeInteger: NumberFunction;
  readonly columnDoubleOfInteger: NumberFunction;
  /** sqlite3_last_insert_rowid as a double, which is exact for safe integers. */
  readonly lastInsertRowid: NumberFunction;
  /** Heap buffer for passing a short text or blob to SQLite. Each use overwrites its content. */
  readonly scratch: Pointer;
  /** Heap space for two output parameters of an SQLite function, such as `ppStmt` and `pzTail`. */
  readonly out: Pointer;
  readonly memory: WebAssembly.Memory;
  readonly foreignRegexp: ForeignRegexp = new ForeignRegexp(this);
  /** The heap as bytes. */
  bytes = new Uint8Array(0);
  /** The heap as a Buffer, for its fast comparison and text conversion. */
  buffer = Buffer.alloc(0);
  /** The heap as 32-bit integers: index = address / 4. */
  words: Int32Array = new Int32Array(0);
  /** Error that a JavaScript callback threw during the last call into SQLite. `takeFailure` clears it. */
  failure: unknown;
  /** The last error of a temporary file. SQLite may ignore it, so it only explains a result code, and fails nothing. */
  temporaryFileError: QuorateError | undefined;
  /** The allowance of the connection whose statement SQLite is compiling or running, if any. */
  allowance: Allowance | undefined;
  /** The time zone of that statement, if it has one of its own. */
  timeZone: TimeZone | undefined;
  /** JavaScript callbacks that have a reserved slot in the WASM function table, but are not yet installed in it. */
  readonly #unlinked: TypedFunction[] = [];
  readonly #constants = new Map<string, Pointer>();

  constructor(module: WebAssembly.Module, options: EngineOptions) {
    const { imports, memory } = sqliteImports(
      module,
      options,
      {
        mayGrowTo: (bytes) => this.allowance?.admitsHeap(bytes) ?? true,
        grown: () => this.#refresh(),
      },
      () => this.timeZone ?? options.timeZone,
    );
    this.memory = memory;
    this.#refresh();
    const instance = new WebAssembly.Instance(module, imports);
    // The exports of a WASM instance have no types; `sqlite-exports.ts` declares the ones used.
    const exports = instance.exports as unknown as InjectorExports;
    this.exports = exports;
    this.exports.__wasm_call_ctors();
    if (options.faults !== undefined) {
      this.faults = new FaultInjector(this, exports, options.faults);
      this.exports = this.faults.exports;
    }
    // Turn off SQLite's 20 preallocated cache pages per connection, which dominate the memory of a small database. The
    // C wrapper cannot pass this option's third argument, but SQLite then reads 0 from its still unused stack.
    this.exports.sqlite3__wasm_config_ii(CONFIG_PAGECACHE, 0, 0);
    this.exports.sqlite3__wasm_config_ii(CONFIG_LOOKASIDE, LOOKASIDE_BYTES, LOOKASIDE_COUNT);
    const code = this.exports.sqlite3_initialize();
    if (code !== 0)
      throw new QuorateError('SQLITE_ERROR', `SQLite failed to initialize (result code ${code})`);
    [this.bindSafeInteger, this.columnDoubleOfInteger, this.lastInsertRowid] = trampolines(
      'javascript',
      [
        ['iiik', instance.exports.sqlite3_bind_int64],
        ['kii', instance.exports.sqlite3_column_int64],
        ['ki', instance.exports.sqlite3_last_insert_rowid],
      ],
    );
    this.scratch = this.allocate(SCRATCH_BYTES);
    this.out = this.allocate(16);
  }

  #refresh(): void {
    this.bytes = new Uint8Array(this.memory.buffer);
    this.buffer = Buffer.from(this.memory.buffer);
    this.words = new Int32Array(this.memory.buffer);
  }

  /** The part of the heap that SQLite has allocated. */
  get usedBytes(): number {
    this.exports.sqlite3_status(STATUS_MEMORY_USED, this.out, this.out + 4, 0);
    return this.words[this.out >> 2];
  }

  /** Makes the date modifiers 'localtime' and 'utc' use `zone` during a step. */
  inTimeZone(zone: TimeZone, step: () => number): number {
    this.timeZone = zone;
    try {
      return step();
    } finally {
      this.timeZone = undefined;
    }
  }

  /** Returns memory from SQLite's heap. Throws QuorateError SQLITE_NOMEM. */
  allocate(bytes: number): Pointer {
    const at = this.exports.sqlite3_malloc(Math.max(1, bytes));
    if (at === 0) throw sqliteError(SQLITE.NOMEM, 'out of memory');
    return at;
  }

  /** Returns a zero-terminated copy of a text in the heap. The caller must free it. */
  allocateText(text: string): Pointer {
    const bytes = Buffer.byteLength(text);
    const at = this.allocate(bytes + 1);
    this.buffer.write(text, at, 'utf8');
    this.bytes[at + bytes] = 0;
    return at;
  }

  /** Like `allocateText`, but the copy is cached for the life of the instance and must not be freed. */
  constantText(text: string): Pointer {
    const at = this.#constants.get(text) ?? this.allocateText(text);
    this.#constants.set(text, at);
    return at;
  }

  /** Binds a copy of a text or blob to a statement. Returns SQLite's result code. */
  bindCopy(statement: Pointer, index: number, value: string | Uint8Array): number {
    const { exports } = this;
    const isText = typeof value === 'string';
    const bytes = Buffer.byteLength(value);
    const copy = this.allocate(bytes);
    if (isText) this.buffer.write(value, copy, 'utf8');
    else this.bytes.set(value, copy);
    const bind = isText ? exports.sqlite3_bind_text : exports.sqlite3_bind_blob;
    const code = bind(statement, index, copy, bytes, TRANSIENT);
    exports.sqlite3_free(copy);
    return code;
  }

  /** Makes a copy of `value` the result of an SQL function. `value` must not be in the heap, which may move. */
  answer(context: Pointer, type: 'text' | 'blob', value: Uint8Array): void {
    const { exports } = this;
    const at = exports.sqlite3_malloc(Math.max(1, value.length));
    if (at === 0) {
      exports.sqlite3_result_error_nomem(context);
      return;
    }
    this.bytes.set(value, at);
    exports[`sqlite3_result_${type}`](context, at, value.length, TRANSIENT);
    exports.sqlite3_free(at);
  }

  /** Compiles internal SQL and returns SQLite's result code. The statement's pointer is stored at address `out`. */
  prepare(db: Pointer, sql: string): number {
    const text = this.allocateText(sql);
    const code = this.exports.sqlite3_prepare_v3(db, text, -1, 0, this.out, 0);
    this.exports.sqlite3_free(text);
    return this.foreignRegexp.removesOurs(db, code) ? this.prepare(db, sql) : code;
  }

  /** Sets a switch of a connection (sqlite3_db_config); -1 = leave it. Returns the switch's value afterwards. */
  configure(db: Pointer, id: number, value: number): number {
    const code = this.exports.sqlite3__wasm_db_config_ip(db, id, value, this.out);
    assert(code === SQLITE.OK, () => `db_config ${id}: ${code}`);
    return this.words[this.out >> 2];
  }

  /** Creates a C struct of 32-bit fields that lives as long as the instance. */
  allocateStruct(fields: readonly number[]): Pointer {
    const at = this.allocate(fields.length * 4);
    this.words.set(fields, at >> 2);
    return at;
  }

  /** Returns the zero-terminated text at an address; '' for the null pointer. */
  text(at: Pointer): string {
    if (at === 0) return '';
    const { bytes } = this;
    return this.buffer.toString('utf8', at, bytes.indexOf(0, at));
  }

  /** Returns a C function pointer for a JavaScript function that must not throw. `link()` makes it callable. */
  tableFunction(signature: string, call: (...args: number[]) => number): number {
    const table = this.exports.__indirect_function_table;
    this.#unlinked.push([signature, call]);
    return table.grow(1);
  }

  /** Makes the C function pointers returned so far callable. */
  link(): void {
    const table = this.exports.__indirect_function_table;
    const linked = trampolines('wasm', this.#unlinked.splice(0));
    for (const [i, call] of linked.entries()) table.set(table.length - linked.length + i, call);
  }

  /**
   * Returns a C function pointer for a function that may throw. The error is kept for `takeFailure`, and SQLite gets
   * `failureResult`, because an exception must not pass through its frames.
   */
  guardedFunction(
    signature: string,
    call: (...args: number[]) => number,
    failureResult: number = SQLITE.IOERR,
  ): number {
    return this.tableFunction(signature, (...args) => {
      try {
        return call(...args);
      } catch (error) {
        this.failure ??= error ?? UNKNOWN;
        return failureResult;
      }
    });
  }

  /** Creates an SQL function that runs `answer`. Its `values` is the address of SQLite's `argv`, divided by 4. */
  sqlFunction(
    name: string,
    arity: number,
    flags: number,
    answer: (context: Pointer, values: number) => void,
  ): SqlFunction {
    const call = this.guardedFunction('viii', (context, _count, values) => {
      answer(context, values >> 2);
      return 0;
    });
    return { name: this.allocateText(name), arity, flags, call };
  }

  /** Adds a function to a connection, with the connection's pointer as the function's user data. */
  addFunction(db: Pointer, { name, arity, flags, call }: SqlFunction): void {
    const code = this.exports.sqlite3_create_function_v2(db, name, arity, flags, db, call, 0, 0, 0);
    if (code === SQLITE.NOMEM) throw sqliteError(code, 'out of memory');
    assert(code === 0, () => `sqlite3_create_function_v2: ${code}`);
  }

  /** Returns and clears the error that a JavaScript callback threw during the last call into SQLite. */
  takeFailure(): unknown {
    const { failure } = this;
    this.failure = undefined;
    return failure;
  }
}
