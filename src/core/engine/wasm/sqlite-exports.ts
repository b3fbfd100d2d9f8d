/** An address in the WASM heap. */
export type Pointer = number;

/** SQLITE_TRANSIENT: SQLite copies a text or blob at once. */
export const TRANSIENT = -1;

/** SQLITE_STMTSTATUS_REPREPARE: asks sqlite3_stmt_status how often a statement was recompiled. */
export const STATUS_REPREPARE = 5;

/** Flags of SQL functions, each with SQLITE_UTF8. */
export const FUNCTION = {
  /** SQLITE_INNOCUOUS: allowed in triggers and views, although the schema is not trusted. */
  innocuous: 0x200001,
  /** SQLITE_INNOCUOUS | SQLITE_DETERMINISTIC: allowed in triggers, views, indexes and CHECK constraints. */
  pure: 0x200801,
  /** SQLITE_DIRECTONLY: forbidden in triggers and views, since connections that lack the function would run them. */
  directOnly: 0x80001,
} as const;

/** An SQL function that can be added to connections. */
export interface SqlFunction {
  readonly name: Pointer;
  readonly arity: number;
  readonly flags: number;
  readonly call: number;
}

/** The functions of sqlite3.wasm that the engine calls. 64-bit integers are BigInt. */
export interface SqliteExports {
  readonly __indirect_function_table: WebAssembly.Table;
  __wasm_call_ctors(): void;
  _emscripten_stack_restore(top: Pointer): void;
  malloc(bytes: number): Pointer;
  sqlite3__wasm_config_i(option: number, value: number): number;
  sqlite3__wasm_config_ii(option: number, first: number, second: number): number;
  sqlite3_initialize(): number;
  sqlite3_libversion_number(): number;
  sqlite3_vfs_register(vfs: Pointer, makeDefault: number): number;
  sqlite3_malloc(bytes: number): Pointer;
  sqlite3_free(at: Pointer): void;
  sqlite3_randomness(bytes: number, at: Pointer): void;
  sqlite3_status(counter: number, current: Pointer, highest: Pointer, reset: number): number;

  sqlite3_open_v2(name: Pointer, out: Pointer, flags: number, vfs: Pointer): number;
  sqlite3_close_v2(db: Pointer): number;
  sqlite3_extended_result_codes(db: Pointer, on: number): number;
  sqlite3_extended_errcode(db: Pointer): number;
  sqlite3_errmsg(db: Pointer): Pointer;
  sqlite3_error_offset(db: Pointer): number;
  sqlite3_limit(db: Pointer, id: number, value: number): number;
  sqlite3_get_autocommit(db: Pointer): number;
  sqlite3_txn_state(db: Pointer, schema: Pointer): number;
  sqlite3_db_name(db: Pointer, number: number): Pointer;
  sqlite3_db_readonly(db: Pointer, schema: Pointer): number;
  sqlite3_table_column_metadata(
    db: Pointer,
    schema: Pointer,
    table: Pointer,
    column: Pointer,
    type: Pointer,
    collation: Pointer,
    isNotNull: Pointer,
    isPrimaryKey: Pointer,
    isAutoincrement: Pointer,
  ): number;
  sqlite3_db_status(
    db: Pointer,
    counter: number,
    current: Pointer,
    highest: Pointer,
    reset: number,
  ): number;
  sqlite3_changes(db: Pointer): number;
  sqlite3_changes64(db: Pointer): bigint;
  sqlite3_total_changes(db: Pointer): number;
  sqlite3_last_insert_rowid(db: Pointer): bigint;
  sqlite3_set_last_insert_rowid(db: Pointer, rowid: bigint): void;
  sqlite3_progress_handler(db: Pointer, operations: number, call: Pointer, data: Pointer): void;
  sqlite3_commit_hook(db: Pointer, call: Pointer, data: Pointer): Pointer;
  sqlite3_preupdate_hook(db: Pointer, call: Pointer, data: Pointer): Pointer;
  sqlite3_preupdate_old(db: Pointer, column: number, out: Pointer): number;
  sqlite3_preupdate_new(db: Pointer, column: number, out: Pointer): number;
  sqlite3_set_authorizer(db: Pointer, call: Pointer, data: Pointer): number;
  sqlite3__wasm_db_config_ip(db: Pointer, option: number, value: number, out: Pointer): number;
  sqlite3_create_function_v2(
    db: Pointer,
    name: Pointer,
    argumentCount: number,
    flags: number,
    data: Pointer,
    call: Pointer,
    step: Pointer,
    final: Pointer,
    destroy: Pointer,
  ): number;
  sqlite3_user_data(context: Pointer): Pointer;
  sqlite3_result_int64(context: Pointer, value: bigint): void;
  sqlite3_result_int(context: Pointer, value: number): void;
  sqlite3_result_double(context: Pointer, value: number): void;
  sqlite3_result_blob(context: Pointer, blob: Pointer, bytes: number, destroy: number): void;
  sqlite3_result_error(context: Pointer, message: Pointer, bytes: number): void;
  sqlite3_result_error_code(context: Pointer, code: number): void;
  sqlite3_result_text(context: Pointer, text: Pointer, bytes: number, destroy: number): void;
  sqlite3_result_error_toobig(context: Pointer): void;
  sqlite3_result_error_nomem(context: Pointer): void;
  sqlite3_value_int64(value: Pointer): bigint;
  sqlite3_value_double(value: Pointer): number;
  sqlite3_value_type(value: Pointer): number;
  sqlite3_value_text(value: Pointer): Pointer;
  sqlite3_value_blob(value: Pointer): Pointer;
  sqlite3_value_bytes(value: Pointer): number;

  sqlite3_create_module_v2(
    db: Pointer,
    name: Pointer,
    module: Pointer,
    data: Pointer,
    destroy: Pointer,
  ): number;
  sqlite3_declare_vtab(db: Pointer, sql: Pointer): number;
  sqlite3__wasm_vtab_config(db: Pointer, option: number, value: number): number;

  sqlite3_prepare_v3(
    db: Pointer,
    sql: Pointer,
    bytes: number,
    flags: number,
    out: Pointer,
    tail: Pointer,
  ): number;
  sqlite3_exec(db: Pointer, sql: Pointer, call: Pointer, data: Pointer, message: Pointer): number;
  sqlite3_finalize(statement: Pointer): number;
  sqlite3_step(statement: Pointer): number;
  sqlite3_reset(statement: Pointer): number;
  sqlite3_clear_bindings(statement: Pointer): number;
  sqlite3_stmt_readonly(statement: Pointer): number;
  sqlite3_stmt_status(statement: Pointer, counter: number, reset: number): number;
  sqlite3_stmt_isexplain(statement: Pointer): number;
  sqlite3_bind_parameter_count(statement: Pointer): number;
  sqlite3_bind_parameter_name(statement: Pointer, index: number): Pointer;
  sqlite3_bind_null(statement: Pointer, index: number): number;
  sqlite3_bind_int(statement: Pointer, index: number, value: number): number;
  sqlite3_bind_int64(statement: Pointer, index: number, value: bigint): number;
  sqlite3_bind_double(statement: Pointer, index: number, value: number): number;
  sqlite3_bind_text(
    statement: Pointer,
    index: number,
    text: Pointer,
    bytes: number,
    destroy: number,
  ): number;
  sqlite3_bind_blob(
    statement: Pointer,
    index: number,
    blob: Pointer,
    bytes: number,
    destroy: number,
  ): number;
  sqlite3_column_count(statement: Pointer): number;
  sqlite3_column_name(statement: Pointer, column: number): Pointer;
  sqlite3_column_decltype(statement: Pointer, column: number): Pointer;
  sqlite3_column_database_name(statement: Pointer, column: number): Pointer;
  sqlite3_column_table_name(statement: Pointer, column: number): Pointer;
  sqlite3_column_origin_name(statement: Pointer, column: number): Pointer;
  sqlite3_column_value(statement: Pointer, column: number): Pointer;
  sqlite3_column_type(statement: Pointer, column: number): number;
  sqlite3_column_int64(statement: Pointer, column: number): bigint;
  sqlite3_column_double(statement: Pointer, column: number): number;
  sqlite3_column_text(statement: Pointer, column: number): Pointer;
  sqlite3_column_blob(statement: Pointer, column: number): Pointer;
  sqlite3_column_bytes(statement: Pointer, column: number): number;
}

/** For sqlite3_limit: the length of a string, blob or row. */
export const LIMIT_LENGTH = 0;
