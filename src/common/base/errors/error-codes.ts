// The error codes as a type. `npm run reference` writes their comments to docs/reference/errors.md. There, a code with
// `@see` shares the row of an earlier one, and `@status` is the HTTP status. Links begin at the root of the repository.

/**
 * Type of `QuorateError.code`. Editors complete the known codes. Any other string is allowed too, because a node of a
 * newer release may report a code that this release does not know.
 */
export type ErrorCode = KnownErrorCode | (string & {});

/**
 * The error codes of this release, which docs/reference/errors.md explains. These pairs are synonyms, so handle both codes:
 * - MEMBER_NOT_FOUND and NODE_NOT_FOUND
 * - DUPLICATE_ID and ID_IN_USE
 * - PARAMETERS and BAD_PARAMETERS
 * - INVALID_ARGUMENT and OPTIONS
 * - ABORTED and INTERRUPTED
 * @example
 * const TRANSIENT: readonly KnownErrorCode[] = ['TIMEOUT', 'OVERLOADED']; // A misspelled code does not compile.
 */
export type KnownErrorCode =
  //
  // Section: Leadership and cluster membership
  //
  // This node is not the leader. **Retry** at the address in `leader`. Quorate's client does this automatically.
  | 'NOT_LEADER'
  // The leader changed before the commit. **Retry**. The outcome of a membership change is `'unknown'`, so check the
  // member list first.
  | 'LEADERSHIP_LOST'
  // @see LEADERSHIP_LOST
  | 'LEADERSHIP_TRANSFER'
  // The connection or the leader was lost before the write was confirmed. Check the data in a write transaction
  // before you decide to retry. Other codes, such as `TIMEOUT`, can have the same outcome, so test `outcome` instead.
  | 'OUTCOME_UNKNOWN'
  // The deadline passed. Retry if `retryable` is true. Otherwise, first check whether the write was committed.
  | 'TIMEOUT'
  // The node lags by more than `maxStaleness`, or the node is a spare. **Retry**, or use another consistency level.
  | 'TOO_STALE'
  // The node discarded the version of the data that you were reading in order to free memory, the database was deleted
  // or replaced, or another statement has overflowed the call stack or met a defect. **Retry** with shorter reads.
  | 'SNAPSHOT_TOO_OLD'
  // Too many requests are waiting, or the node's process is short of file descriptors, threads or memory. **Retry**
  // later, with fewer concurrent requests.
  | 'OVERLOADED'
  // The leader's disk or the backup destination is full. Free some disk space, then **retry**.
  | 'DISK_FULL'
  // The disk reported an I/O error, so the node stops. The outcome of a write may be `'unknown'`.
  // [Replace the member](docs/operate/disk-lost.md).
  | 'DISK_FAILED'
  // The node is shutting down or has stopped. Use another node. The outcome of a membership change is `'unknown'`.
  | 'NODE_STOPPED'
  // No member has this ID. `quorate cluster list` shows the IDs.
  | 'MEMBER_NOT_FOUND'
  // Synonym of `MEMBER_NOT_FOUND`, thrown by `cluster.describe`.
  | 'NODE_NOT_FOUND'
  // The role is not valid, or the member already has it. `quorate cluster list` shows the roles.
  | 'BAD_ROLE'
  // Another member already has this ID or address. Remove that member, or give the new node a different ID or address.
  | 'DUPLICATE_ID'
  // @see DUPLICATE_ID
  | 'DUPLICATE_ADDRESS'
  // The number of members or the length of the address exceeds its [limit](docs/reference/limits.md#connections).
  // Remove members that no longer exist, or use a shorter address.
  | 'TOO_MANY_MEMBERS'
  // @see TOO_MANY_MEMBERS
  | 'ADDRESS_TOO_LONG'
  // The only voter cannot be removed or demoted. Promote another member first. To shut down a cluster, simply stop its
  // nodes.
  | 'LAST_VOTER'
  // After the change, a majority of the voters would be unreachable. **Retry** when they are running again, or first
  // remove the voters that are gone for good.
  | 'NO_MAJORITY'
  // Another membership change is in progress. **Retry**. Quorate's client does this until its deadline.
  | 'CHANGE_IN_PROGRESS'
  // The other member did not catch up, or did not take over leadership, in time. **Retry** when it is reachable.
  | 'NO_CONNECTION'
  // @see NO_CONNECTION
  | 'TRANSFER_FAILED'
  //
  // Section: SQL and transactions
  //
  // This [idempotency key](docs/build/idempotency.md) belongs to a committed write with different
  // statements or values. If the call is a retry, do not send it again. Otherwise use a new key for each write.
  | 'KEY_REUSED'
  // The [lock](docs/build/locks.md) is no longer held, because the process stalled or the
  // lock's callback has already returned. Leave the work to the next holder, and await every call inside the callback.
  // The handler of a [queue's job](docs/build/queues.md#write-exactly-once) gets it once its worker no longer holds the job.
  | 'LOCK_LOST'
  // A table named in [`db.changes`, `db.live`](docs/build/live-queries.md#change-notifications) or a restore does not
  // exist. For `db.changes` and `db.live`, this is a warning instead of an error in two cases: you did not pass `rows`,
  // or the table is renamed while you are subscribed. Also thrown for a transaction that has begun before the
  // [tables of queues](docs/build/queues.md#add-jobs) were created: run it again.
  | 'NO_SUCH_TABLE'
  // [Change data capture](docs/build/change-feeds.md) cannot resume: the changes that follow
  // `after` are no longer kept, or their table was dropped or replaced. Clear the data that you derive from them, and
  // start again with `after: 0`.
  | 'CHANGES_LOST'
  // A warning that a [scheduled job](docs/build/jobs.md) or a [queue's job](docs/build/queues.md) threw an error, or that
  // a queue's worker cannot use the database. Pass `onError` to
  // handle such errors yourself.
  | 'JOB_FAILED'
  // The SQL contains no statement, or more than one. To run several statements, use `executeMultiple` or `batch`.
  | 'EMPTY_STATEMENT'
  // @see EMPTY_STATEMENT
  | 'STATEMENT_TAIL'
  // A [client of the dqlite protocol](docs/reference/dqlite-differences.md#clients-of-the-dqlite-protocol) sent a query, or a
  // statement with RETURNING, as an Exec request. Send it as a Query request.
  | 'ROWS_NOT_EXPECTED'
  // A placeholder has no value, a value has no placeholder, or an array is given for `$N` that are out of order (write `?N`).
  | 'PARAMETERS'
  // Synonym of `PARAMETERS`, reported by the server when a script is sent with named parameters.
  | 'BAD_PARAMETERS'
  // An argument has the wrong type or form, or an option does not exist.
  | 'INVALID_ARGUMENT'
  // An integer parameter does not fit into 64 bits. Store it as a string or a blob.
  | 'VALUE_OUT_OF_RANGE'
  // An integer in the result does not fit into a JavaScript number. Use `integers: 'auto'` or `'bigint'`. If a
  // completed write returned the integer, the outcome is `'committed'`.
  | 'INTEGER_RANGE'
  // The database name is invalid. A name has 1 to 255 characters from `A-Z a-z 0-9 . _ -`, does not start with a dot,
  // and does not end in `-wal` or `-journal`. A copy cannot replace Quorate's own databases. The message gives any
  // other reason. The library refuses a name of the wrong length with `INVALID_ARGUMENT` instead. On the HTTP
  // port, the URL may also lack the name, or the slash after it, or
  // [disagree with a header](docs/build/http.md#choosing-a-database).
  | 'DATABASE_NAME'
  // The database does not exist, has not been replicated to this node yet, or was deleted while you were using it. A
  // database is created with its first table. `db.local` also reports this code on a spare, which has no data.
  | 'DATABASE_NOT_FOUND'
  // @see DATABASE_NOT_FOUND
  | 'DATABASE_DELETED'
  // Copying a database, or restoring it under a new name, would overwrite an existing one. Choose another name, or pass
  // `replace` (`--replace`). During a purge, this code means that a client has created the database again: stop that
  // client and repeat the purge.
  | 'DATABASE_EXISTS'
  // Somebody wrote to the database while `quorate import` was reading from PostgreSQL. The import has changed nothing, since
  // it would have undone that write. Stop the applications that write to the database, and run the import again.
  | 'DATABASE_CHANGED'
  // A restore or copy would undo a breaking migration or `contract`, which a running instance would then apply again. Nothing
  // was changed. [Stop the instances first](docs/migrations/undo-a-release.md), or pass `repeatMigrations`
  // (`--repeat-migrations`).
  | 'MIGRATION_WOULD_REPEAT'
  // The database was not deleted, because its own [access tokens](docs/operate/tokens.md#tokens-for-single-databases) would
  // open the next database of that name. Revoke them first, as `quorate delete --purge` does. If you will create or restore
  // the database again, pass `keepTokens` (`--keep-tokens`).
  | 'DATABASE_HAS_TOKENS'
  // An [access token](docs/operate/tokens.md#tokens-for-single-databases) with this name already exists, or does not
  // exist. See `quorate token list`.
  | 'TOKEN_EXISTS'
  // @see TOKEN_EXISTS
  | 'TOKEN_NOT_FOUND'
  // The transaction ended before COMMIT, with the outcome `'rolled-back'` or `'unknown'`. If `retryable` is true, run
  // the whole transaction again.
  | 'TX_ABORTED'
  // The transaction was idle for `transactionIdleMs` while other requests were waiting. Inside a transaction, run
  // statements on `tx`, not on `db`, and do less work between them.
  | 'TRANSACTION_IDLE'
  // The transaction ran for longer than `transactionTotalMs`. Split it, or pass `timeoutMs` for a single long write.
  | 'TRANSACTION_TOO_LONG'
  // A call was made after the transaction had ended, or the transaction was committed while calls were still running.
  // Await every call.
  | 'TX_CLOSED'
  // @see TX_CLOSED
  | 'TX_UNFINISHED'
  // A transaction's callback made a write outside the transaction, and the transaction went idle while that write waited
  // for it, so both have failed. Or another such write of the callback timed out or was cancelled while it waited. Inside
  // the callback, write through `tx` instead of `db`.
  | 'TX_DEADLOCK'
  // The callback of a concurrent transaction made a write outside the transaction. The write was not executed. Write
  // through `tx` instead of `db`, or after the transaction.
  | 'TX_STRAY_WRITE'
  // A script or a BEGIN statement left a transaction open. End it with COMMIT or ROLLBACK, or use the `transaction`
  // function.
  | 'TRANSACTION_OPEN'
  // The statement with its parameters, or the HTTP request, is larger than `clientMessageBytes`. Split it.
  | 'MESSAGE_TOO_LARGE'
  // The transaction changed more than `transactionBytes`, or more than `singleEntryBytes`
  // [beside a C dqlite node](docs/reference/dqlite-differences.md#restrictions-while-a-c-node-is-a-member). Split it into smaller
  // transactions. For [a restore or copy](docs/operate/restore-a-database.md#large-databases) and for
  // [VACUUM](docs/operate/free-disk-space.md), which cannot be split, the message names another way.
  | 'TX_TOO_LARGE'
  // The result of RETURNING, or of a query inside a write transaction, is larger than `bufferedResultBytes`. Read the
  // rows outside the transaction. Any query also fails with this code if one of its rows is larger than 128 MiB. The
  // HTTP port also reports this code for a result that is too large for one response.
  | 'RESULT_TOO_LARGE'
  // A read ran for longer than `transactionTotalMs` while other requests were waiting: use `stream()` or pass
  // `timeoutMs`. This code is also reported for a slow `db.local` query, and for a slow statement on a node that was
  // started with `threads: false`.
  | 'STATEMENT_TOO_LONG'
  // With its views, triggers and generated columns, the statement is [nested too deeply](docs/reference/limits.md#deep-and-slow-statements).
  // Its transaction was rolled back. Shorten the chain, or store an intermediate result in a table.
  | 'STATEMENT_TOO_DEEP'
  // The application read no rows of a stream for `transactionIdleMs` while other requests needed its connection,
  // memory or temporary files. Call `return()` on a stream that you abandon.
  | 'QUERY_STALLED'
  // The equivalent of "database is locked": the write did not get the write lock in time, or too many writes are
  // waiting for it. **Retry** (Quorate's client does not), keep transactions short, and
  // [find out whether one holder or a long queue is the cause](docs/operate/blocked-writes.md).
  | 'WRITE_QUEUE_TIMEOUT'
  // @see WRITE_QUEUE_TIMEOUT
  | 'WRITE_QUEUE_FULL'
  // A batch is already a transaction. Remove BEGIN, COMMIT and similar statements from it.
  | 'BATCH_TRANSACTION'
  // The statement changes or needs [connection state](docs/build/connections.md#state-of-a-connection), which does not outlast
  // a single call. Run all statements that share this state in one script, or on one dedicated connection.
  | 'SESSION_STATE'
  // DROP TABLE would delete or change rows in other tables. To keep those rows, turn
  // [foreign keys](docs/build/connections.md#foreign-keys) off first. To let the change cascade, DELETE FROM the table before
  // you drop it.
  | 'DROP_CASCADES'
  // A database, for example one being restored or copied, is larger than [`databasePages`](docs/reference/limits.md):
  // raise the limit. Or it is too large for
  // [a C dqlite member](docs/reference/dqlite-differences.md#restrictions-while-a-c-node-is-a-member): replace that member. An ordinary
  // write that exceeds `databasePages` fails with `SQLITE_FULL`.
  | 'DATABASE_TOO_LARGE'
  // The server or the adapter does not support this operation. See the
  // [restrictions beside C dqlite nodes](docs/reference/dqlite-differences.md).
  | 'NOT_SUPPORTED'
  //
  // Section: SQLite errors
  //
  // The statement has an error. If the message is "no such table", also check the database name: a mistyped name opens
  // an empty database.
  | 'SQLITE_ERROR'
  | 'SQLITE_INTERNAL'
  | 'SQLITE_PERM'
  | 'SQLITE_ABORT'
  // With the extended code `SQLITE_BUSY_SNAPSHOT`, another transaction wrote between your read and your write. Roll
  // back, and run your transaction again.
  | 'SQLITE_BUSY'
  | 'SQLITE_LOCKED'
  // The memory for pages or for SQLite is exhausted, or the statement exceeded
  // [`statementMemoryBytes`](docs/reference/limits.md). Any open transaction is rolled back. At startup, it means that
  // `ulimit -v` allows SQLite too little virtual memory.
  | 'SQLITE_NOMEM'
  // A write was attempted in a read-only transaction, or with a read-only token.
  | 'SQLITE_READONLY'
  // The statement was cancelled, its connection was closed, or its read-only transaction reached `transactionTotalMs`.
  | 'SQLITE_INTERRUPT'
  | 'SQLITE_IOERR'
  | 'SQLITE_CORRUPT'
  | 'SQLITE_NOTFOUND'
  // A [limit](docs/reference/limits.md) was exceeded. `SQLITE_FULL` can also mean that
  // [the disks are too full](docs/operate/disk-full.md) for more data, or that the node's disk has no space
  // for a temporary file, which VACUUM, large sorts and large transactions need. The message gives the cause.
  | 'SQLITE_FULL'
  | 'SQLITE_CANTOPEN'
  | 'SQLITE_PROTOCOL'
  | 'SQLITE_EMPTY'
  | 'SQLITE_SCHEMA'
  // @see SQLITE_FULL
  | 'SQLITE_TOOBIG'
  | 'SQLITE_CONSTRAINT'
  | 'SQLITE_MISMATCH'
  | 'SQLITE_MISUSE'
  | 'SQLITE_NOLFS'
  // The statement is not allowed in a replicated database.
  | 'SQLITE_AUTH'
  | 'SQLITE_FORMAT'
  | 'SQLITE_RANGE'
  | 'SQLITE_NOTADB'
  // A file of the package is missing, or is the wrong build of SQLite. Reinstall the package. These two codes come from
  // Quorate rather than SQLite.
  | 'SQLITE_MISSING'
  // @see SQLITE_MISSING
  | 'SQLITE_VERSION'
  //
  // Section: Schema migrations
  //
  // This release of the application needs migrations that are not applied yet. **Retry**, or await `schema.ready()`.
  | 'SCHEMA_TOO_OLD'
  // An applied migration is incompatible with this release of the application. `SCHEMA_TOO_NEW` is reported at startup,
  // and `SCHEMA_FENCED` while the application is running, for all statements or for
  // [a single one](docs/reference/migration-rules.md#statements-of-older-instances). Deploy the release that the
  // message names or a newer one, or [undo that release](docs/migrations/undo-a-release.md).
  | 'SCHEMA_TOO_NEW'
  // @see SCHEMA_TOO_NEW
  | 'SCHEMA_FENCED'
  // An applied migration was edited, renamed or removed. Restore it, or
  // [accept the edit](docs/migrations/troubleshoot-migrations.md#an-applied-file-was-edited-or-lost).
  | 'SCHEMA_DIVERGED'
  // The database needs migrations that this release of the application no longer contains. First deploy the release
  // that the message names.
  | 'SCHEMA_EPOCH_GAP'
  // The list of migrations that the client declares is not registered in the database yet. **Retry**.
  | 'SCHEMA_UNREGISTERED'
  // The leader [runs C dqlite](docs/reference/dqlite-differences.md#while-a-c-node-is-the-leader), which does not support
  // migrations. Move leadership to a Quorate node with `quorate cluster transfer`, then **retry**.
  | 'SCHEMA_UNAVAILABLE'
  // A newer release of the application has [renamed](docs/reference/renames-and-column-changes.md#renames) a table or column,
  // and this statement does not work with the old name. Run it from the newer release. A client that declares no
  // migrations also gets this error if its statement has a different meaning before and after the rename. In that case,
  // qualify each column name with its table.
  | 'RENAMED'
  // A [policy](docs/reference/migrations-in-code.md#policies) of the database rejects clients that declare no
  // migrations, or rejects schema changes outside of migrations.
  | 'SCHEMA_UNDECLARED'
  // @see SCHEMA_UNDECLARED
  | 'DDL_REFUSED'
  // The client sent an invalid migration request. This is a bug in that client.
  | 'SCHEMA_BAD_REQUEST'
  // @see SCHEMA_BAD_REQUEST
  | 'CHECKSUM_MISMATCH'
  // The list of migrations is invalid. For example, it has a duplicate name, an unknown kind or a bad reference.
  | 'BAD_MIGRATIONS'
  // Names that start with `__quorate_` are reserved for Quorate.
  | 'RESERVED_TABLE'
  // No migration has this name. `quorate migrate status` lists the migrations.
  | 'MIGRATION_UNKNOWN'
  // A statement is not allowed in a migration, a check is not a query, a backfill is not a single statement that
  // changes rows, or a pending file has a misplaced option or unclear sections.
  | 'MIGRATION_INVALID'
  // One of the migration's statements or batches failed, or its function threw an error. Fix the migration.
  | 'MIGRATION_FAILED'
  // The migration is waiting for instances that run older code, for a member, or for a task. Upgrade or start them. If
  // they are gone for good, `exclude` the instance or remove the member.
  | 'MIGRATION_BLOCKED'
  // An operator has put the migration on hold (`quorate migrate release` lets it continue), or the migration took too
  // long and will be retried.
  | 'MIGRATION_HELD'
  // The migration is not the next one in order. If an earlier migration is still pending, apply that one first. If
  // later migrations are already applied, see [merged branches](docs/migrations/hot-fixes.md).
  | 'MIGRATION_OUT_OF_ORDER'
  // This version of the migration has failed three times or cannot catch up, or an edited backfill cannot safely restart.
  // [Fix the migration, then run `repair`](docs/migrations/troubleshoot-migrations.md#a-migration-fails).
  | 'MIGRATION_STUCK'
  // The migration changes more than `transactionBytes`, or blocked writers for longer than `stallMs`. Do the work in
  // batches.
  | 'MIGRATION_TOO_LARGE'
  // @see MIGRATION_TOO_LARGE
  | 'MIGRATION_STALL'
  // This instance stalled inside Kysely's Migrator, and another instance has taken over. Check which migrations each of
  // them applied, then start only one instance.
  | 'MIGRATION_LOCK_LOST'
  // A member [runs C dqlite](docs/reference/dqlite-differences.md#restrictions-while-a-c-node-is-a-member), which cannot keep
  // older application code from using the new schema. Replace that member, or run `quorate migrate override`.
  | 'UNSAFE_MIGRATION'
  // The schema was changed outside of migrations. Undo the change, or run `quorate migrate accept-drift`.
  | 'DRIFT_DETECTED'
  // A check before or after the migration found rows, or a
  // [column change](docs/migrations/change-a-column.md) cannot be made exactly. Fix what the message names.
  | 'PRECHECK_FAILED'
  // @see PRECHECK_FAILED
  | 'POSTCHECK_FAILED'
  // The row count check found that a table would lose rows. If that is intended, list the table in `mayLoseRows`.
  | 'ROWCOUNT_TRIPWIRE'
  // After the migration, a foreign key would be violated, or a view or trigger would no longer compile. Fix the
  // migration.
  | 'FK_VIOLATION'
  // @see FK_VIOLATION
  | 'DANGLING_OBJECT'
  // The backfill's `verify` query keeps finding rows that the backfill does not change, or a row's key is NULL or `''`.
  // Fix `verify`, or choose another key column.
  | 'BACKFILL_INCOMPLETE'
  // A dry run changes more than [`rehearsalBytes`](docs/reference/limits.md), and a temporary file cannot hold the
  // rest. Free some disk space, or test the migrations on a restored backup.
  | 'REHEARSAL_TOO_LARGE'
  // This node is already doing a dry run. Try again later, or choose another node with `--on`.
  | 'REHEARSAL_BUSY'
  // `redo` or `undo` [cannot roll back the migration](docs/migrations/development.md).
  | 'UNDO_REFUSED'
  // No instance is registered under this name, or another instance already uses the name. `quorate migrate status`
  // lists the instances.
  | 'PARTICIPANT_NOT_FOUND'
  // @see PARTICIPANT_NOT_FOUND
  | 'PARTICIPANT_CONFLICT'
  // The database already has a migration history, so it cannot be given a baseline.
  | 'BASELINE_REFUSED'
  // The database has no history table from another migration tool: name the last applied migration with `--at`. Or it
  // has history tables from several tools: choose the tool with `--from`.
  | 'HISTORY_NOT_FOUND'
  // @see HISTORY_NOT_FOUND
  | 'HISTORY_AMBIGUOUS'
  // The other migration tool is still running, or failed in the middle of a migration. Finish that migration with the
  // other tool.
  | 'HISTORY_DIRTY'
  // A migration that the other tool applied is missing, or was edited afterwards. Restore the file, or see
  // [the baseline](docs/migrations/import-migrations.md#baseline-an-existing-database).
  | 'HISTORY_MISMATCH'
  // The migrations directory is missing or empty, or it contains a file that is not UTF-8 or does not belong there.
  | 'MIGRATION_FOLDER'
  // Two migration files have the same number or name. Renumber them as the message says, and keep their order.
  | 'MIGRATION_DUPLICATE'
  // A number is missing from the sequence of migration files. Add the file, or allow gaps with `gaps: true` (`--gaps`).
  | 'MIGRATION_GAP'
  // A [hook or task](docs/reference/migrations-in-code.md#hooks-and-tasks) failed. It runs again within seconds, and
  // committed migrations are not rolled back.
  | 'HOOK_FAILED'
  //
  // Section: Connections
  //
  // The connection was lost before the call had any effect. **Retry**. On a dedicated connection the error is not
  // retryable: open a new connection and [set it up again](docs/build/connections.md).
  | 'CONNECTION_LOST'
  // Only one side uses TLS, or one side does not trust the other's certificate. See
  // [certificates](docs/operate/tls.md). A client with a token needs nodes that run with `--accept-tokens`.
  | 'TLS_REFUSED'
  // A [limit](docs/reference/limits.md#connections) was exceeded. The node's log shows which clients hold the
  // connections. With HTTP status 429, a token has used up [its share](docs/operate/tokens.md#tokens-for-single-databases).
  // **Retry** with lower concurrency.
  | 'TOO_MANY_CONNECTIONS'
  // @see TOO_MANY_CONNECTIONS
  | 'TOO_MANY_STREAMS'
  // @see TOO_MANY_CONNECTIONS
  | 'TOO_MANY_REQUESTS'
  // The transaction or stream no longer exists on the server. **Retry** it from the beginning.
  | 'STREAM_NOT_FOUND'
  // The client, database, stream or prepared statement has been closed.
  | 'CLOSED'
  // The call was cancelled through its `signal`. The outcome of a write may be `'unknown'`.
  | 'ABORTED'
  // Synonym of `ABORTED`, reported by `quorate shell` after Ctrl-C.
  | 'INTERRUPTED'
  // The session token is not a valid `session.token`, or it comes from another cluster or from before a recovery. Start
  // a new session without a token. These codes have nothing to do with access tokens.
  | 'INVALID_TOKEN'
  // @see INVALID_TOKEN
  | 'SESSION_AHEAD'
  // This indicates a bug. A write may or may not have been committed. Please report it, with the versions of the client
  // and the server.
  | 'PROTOCOL'
  // The statement has met [a defect](docs/operate/troubleshooting.md#a-statement-fails-with-internal), and would probably meet it
  // again, so do not retry it. `outcome` says whether a write was rolled back. Please report it, with the node's log.
  | 'INTERNAL'
  // @see PROTOCOL
  | 'REDIRECTED'
  //
  // Section: HTTP API
  //
  // The [token](docs/operate/tokens.md) is missing, wrong or revoked. Pass a valid `authToken`, or `token` to `connect()`.
  // @status 401
  | 'UNAUTHORIZED'
  // The [token](docs/operate/tokens.md#tokens-for-single-databases) does not grant access to this database, is
  // read-only, or was used for something that needs a certificate. `connect()` reports this too.
  // @status 403
  | 'FORBIDDEN'
  // A web page of another origin sent the request. Send it from a server instead.
  // @status 403
  | 'ORIGIN_REFUSED'
  // The request's `Host` header has an unknown name. An HTTP port without tokens and TLS accepts only the node's own
  // host names. Use the IP address, or [configure the name](docs/build/http.md#health-checks-and-metrics).
  // @status 403
  | 'HOST_REFUSED'
  // The [dashboard](docs/operate/dashboard.md) is read-only. To allow writes, start the node with
  // `--http-dashboard write`.
  // @status 403
  | 'READ_ONLY'
  // There is no endpoint at this [path](docs/build/http.md#health-checks-and-metrics).
  // @status 404
  | 'NOT_FOUND'
  // `quorate dashboard` found no dashboard at this address. Pass the HTTP port of a node whose dashboard is enabled.
  | 'NO_DASHBOARD'
  // The request body is compressed, incomplete, not UTF-8, or not a valid dashboard request.
  // @status 400, 415
  | 'BAD_REQUEST'
  // The stream received no request for 10 s, so it was closed. Its transaction was rolled back and its settings are
  // gone. Open a new stream.
  // @status 400
  | 'STREAM_EXPIRED'
  // The baton (the value that identifies a stream in the libSQL protocol) was already used, or comes from another node.
  // Send each request with the baton of the previous response, to that response's `base_url`.
  // @status 400
  | 'BATON'
  // No stored SQL string or cursor has this ID.
  | 'TEXT_NOT_FOUND'
  // @see TEXT_NOT_FOUND
  | 'CURSOR_NOT_FOUND'
  // The client has stored more than 1,024 SQL strings, or more than 16 Mi characters in total. Close some of them.
  | 'TOO_MANY_TEXTS'
  // The node is still starting. **Retry** when `/readyz` reports that it is ready.
  // @status 503
  | 'NODE_STARTING'
  //
  // Section: Backup, restore and import
  //
  // The backup file, or a journal file for that name, already exists. Choose another name.
  | 'FILE_EXISTS'
  // A file cannot be read or written, or the S3 server rejected a request. The message gives the reason.
  | 'FILE_FAILED'
  // @see FILE_FAILED
  | 'S3_FAILED'
  // A file of the backup is corrupt, or a database in it fails its integrity check. Restore the previous backup, or an
  // earlier point in time.
  | 'BACKUP_DAMAGED'
  // The backup destination has no complete backup, or none from before `--at`. When you restore into a running cluster
  // (`-s`), this code can also mean that `--at` is later than the end of the archived log. `quorate restore --list`
  // shows the backups.
  | 'BACKUP_NOT_FOUND'
  // The schema needs [a different build of SQLite](docs/reference/limits.md#sql), or a newer SQLite than
  // [one of the members](docs/reference/dqlite-differences.md#restrictions-while-a-c-node-is-a-member) has. Change the schema,
  // or restore with `--allow-unusable`. With `--table`, the message says what prevents the restore of that table.
  | 'SCHEMA_UNUSABLE'
  // The file to restore is not a SQLite database, is truncated or is in use. If the message names a command, run that
  // command on the file first.
  | 'NOT_A_DATABASE'
  // An import cannot match the columns of a CSV or JSON file to the table, or a row does not fit. The message names the line and the
  // [option](docs/operate/import-files.md) that resolves it.
  | 'CSV_HEADER'
  // @see CSV_HEADER
  | 'CSV_ROW'
  // A script or an imported file is malformed, is compressed, is a database file, or is not UTF-8. See
  // [encodings](docs/reference/shell.md#encodings).
  | 'TEXT_UNREADABLE'
  //
  // Section: Node startup and the data directory
  //
  // The command line is invalid. See `quorate COMMAND --help`.
  | 'USAGE'
  // Synonym of `INVALID_ARGUMENT`, for options of a node, a backup or a recovery that are out of range or do not fit
  // together.
  | 'OPTIONS'
  // The address is not HOST:PORT, or is a wildcard that cannot be connected to (`0.0.0.0`, `[::]`, port 0). Other nodes
  // connect to `--address`, so only `--bind` may be a wildcard.
  | 'BAD_ADDRESS'
  // The node would listen on a non-loopback address without TLS, or its HTTP port would do so without authentication.
  // Use `--cert` and `--key` (or `--http-token-file` for HTTP), or `--insecure` on a network that you trust.
  | 'INSECURE'
  // The [certificate and key](docs/operate/tls.md) cannot be read, do not match, or need `--ca`.
  // During a rotation, the new certificate may also be expired or not yet valid.
  | 'BAD_CERTIFICATE'
  // Another process is using the port, or the address does not belong to this host. Stop that process, or use `--bind`.
  | 'ADDRESS_IN_USE'
  // @see ADDRESS_IN_USE
  | 'CANNOT_LISTEN'
  // Another node is using the data directory, perhaps one left over from a
  // [hot reload](docs/integrations/frameworks.md). A script that needs the running node's database must use `connect()`
  // instead of `startNode()`. A running node also stops with this code if it stalled and another host took over its
  // directory.
  | 'DIRECTORY_LOCKED'
  // The path is not a directory, is not readable and writable, or was left behind by a restore that was killed.
  | 'DIRECTORY_UNUSABLE'
  // The data directory belongs to a node with another ID or address. Start with the original ID and address, or
  // [change the node's address](docs/operate/change-address.md).
  | 'DIRECTORY_OF_ANOTHER_NODE'
  // Synonym of `DUPLICATE_ID`, reported by a node that tries to join with the ID of an existing member. Start it with a
  // new directory and without `--id`. The old member is then removed.
  | 'ID_IN_USE'
  // The data directory belongs to a different cluster than the one in `--peers` or `--join`, or a restore would
  // overwrite a node's data. Never delete the directory because of this error. The message says how to continue.
  // Nodes also refuse to create an empty cluster beside backups: see
  // [disaster recovery](docs/operate/restore-a-cluster.md#if-all-disks-are-lost).
  | 'ALREADY_BOOTSTRAPPED'
  // `quorate recover` would lose data that another directory or a backup has, or would create a second cluster. See
  // [recovering from the loss of a majority](docs/operate/lost-majority.md).
  | 'RECOVERY_REFUSED'
  // `info.yaml` is unreadable. Write a new one with the node's ID and Address from the member list.
  | 'IDENTITY_DAMAGED'
  // A file is corrupt. [Replace the member](docs/operate/disk-lost.md). For a single-node cluster, restore
  // the newest backup.
  | 'LOG_DAMAGED'
  // @see LOG_DAMAGED
  | 'RESTORE_FAILED'
  // @see LOG_DAMAGED
  | 'MALFORMED'
  // A newer release of Quorate wrote the data. Run that release.
  | 'FORMAT_UNSUPPORTED'
  // A node or client has met one that is more than one release older or newer.
  // [Upgrade one release at a time](docs/operate/upgrade.md#skipping-releases), or restart all members together.
  | 'RELEASE_UNSUPPORTED'
  // Appears in the log when [a C dqlite member](docs/integrations/dqlite.md#if-a-c-node-crashes) cannot receive a large
  // snapshot. Replace that member with a Quorate node.
  | 'SNAPSHOT_TOO_LARGE'
  // These appear only in the log, when a snapshot has to be sent again or the node is stopping. No action is needed.
  | 'SNAPSHOT_NOT_FOUND'
  // @see SNAPSHOT_NOT_FOUND
  | 'LOG_CLOSED'
  // Internal: the node abandoned a snapshot or checkpoint that it was writing, for example because it is receiving a
  // snapshot from the leader. No action is needed. A call that you cancel fails with `ABORTED` instead.
  | 'CANCELLED';
