import { BoundedCache, failure, type RequestFailure, utf8 } from '../../../common/base/index.ts';
import {
  declaresNoMigrations,
  OPERATOR,
  type Program,
  TOKEN_MAGIC,
  UNDECLARED,
  whyIncompatible,
} from '../../../common/migration-rules/index.ts';
import { type Connection, InternalSql, type Naming, STORED_NAMES } from '../../engine/index.ts';
import {
  type PageMemory,
  type PageSource,
  type Pin,
  TOO_OLD,
  type Version,
} from '../../pages/index.ts';
import { namingOf } from '../migration/renames/naming.ts';
import { SchemaStore } from '../migration/store.ts';
import { statementFenceOf } from './statement-fence.ts';

/** Why a session may not read, and why it may not write; undefined = allowed. */
interface SchemaAccess {
  readonly read: RequestFailure | undefined;
  readonly write: RequestFailure | undefined;
  /** The names that the session's code uses for tables and columns; missing = the stored ones. */
  readonly naming?: Naming;
}

/** Passed to `Fence.check` in place of a list of migrations, to ask whether DDL is allowed outside of migrations. */
export const DEFINITIONS = 'ddl';

const ALLOWED: SchemaAccess = { read: undefined, write: undefined };
const UNREGISTERED = both(
  failure(
    'SCHEMA_UNREGISTERED',
    'the list of migrations that this client declares is not registered in the database yet: retry once the client has registered it',
    { retryable: true },
  ),
);
/** First byte of a leaf page of a table, and positions of its cell count and of its first cell. */
const LEAF = 13;
const CELLS = 3;
const FIRST_CELL = 8;
/** Fixed bytes that begin the cell with the random change token: payload and header sizes, row id 1, NULL, blob. */
const CELL_START = [35, 1, 3, 0, 76, ...utf8(TOKEN_MAGIC)];
const TOKEN_BYTES = 16;
const CACHED_MAX = 1024;

/**
 * The schema fence (M16) checks that the migrations which a session's client knows fit the schema of the database.
 * Each change to the migration tables writes a new random token into a page of its own. While the token stays the same,
 * cached decisions hold, and a check reads only two pages. If an unreplicated change is reverted, its token disappears
 * with it, so one token never stands for two states.
 */
export class Fence {
  /** SQLite's schema cookie at the last check of this database. */
  #schema = -1;
  /** Root page of the table whose random token changes with the migration tables; 0 = there is no such table. */
  #root = 0;
  readonly #token = new Uint8Array(TOKEN_BYTES);
  readonly #accessCache = new BoundedCache<string, SchemaAccess>(CACHED_MAX);

  /** The page on which the cached decisions depend, besides page 1; 0 = none. */
  get page(): number {
    return this.#root;
  }

  /** Whether the schema and the migration tables are unchanged since the last check. The version must be pinned. */
  unchanged({ schema, root }: Version, memory: PageMemory): boolean {
    if (schema !== this.#schema) return false;
    return this.#root === 0 || this.#isSame(memory.pageIn(root, this.#root));
  }

  /**
   * Returns why a session may not read (`writes` false) or write; undefined = it may. `connection` is used only if no
   * answer is cached (MI1). It must see the given database version, which must be pinned or the leader's newest.
   */
  check(
    { schema, root }: Version,
    memory: PageMemory,
    declaration: string,
    writes: boolean,
    connection: () => Connection,
  ): RequestFailure | undefined {
    if (schema !== this.#schema) this.#findTokenPage(schema, connection());
    if (this.#root !== 0) {
      const page = memory.pageIn(root, this.#root);
      const at = tokenAt(page);
      if (page === undefined || at < 0) {
        // The cached page is no longer that of the token table: another schema has reused the schema cookie. Reload.
        this.#findTokenPage(schema, connection());
      } else if (!this.#isSame(page)) {
        this.#token.set(page.subarray(at, at + TOKEN_BYTES));
        this.#accessCache.clear();
      }
    }
    let access = this.#accessCache.get(declaration);
    if (access === undefined) {
      access = this.#root === 0 ? unmigrated(declaration) : decideAccess(connection(), declaration);
      this.#accessCache.set(declaration, access);
    }
    return writes ? access.write : access.read;
  }

  /** Returns the names that a session uses in the version that `check` has last been called with for it (M24). */
  naming(declaration: string): Naming {
    return this.#accessCache.get(declaration)?.naming ?? STORED_NAMES;
  }

  #findTokenPage(schema: number, connection: Connection): void {
    const root = "select rootpage from sqlite_schema where name = '__quorate_schema_fence'";
    this.#root = new InternalSql(connection).count(root);
    this.#token.fill(0);
    this.#accessCache.clear();
    // Store the schema cookie last, so that the next check repeats the lookup if the query above is interrupted.
    this.#schema = schema;
  }

  #isSame(page: Uint8Array | undefined): boolean {
    const at = tokenAt(page);
    return at >= 0 && this.#token.every((byte, i) => byte === page?.[at + i]);
  }
}

/** Holds one `Fence` per database, which checks that a reader's code fits the schema of the version it reads. */
export class Fences {
  readonly #fences = new WeakMap<PageSource, Fence>();

  of(source: PageSource): Fence {
    let fence = this.#fences.get(source);
    if (fence === undefined) {
      fence = new Fence();
      this.#fences.set(source, fence);
    }
    return fence;
  }

  /**
   * Gives a connection that has not read yet the names that the session uses in the version of `pin`, and then
   * calls `read`, which may begin to read that version. Returns why the session may not read it; undefined = it may.
   */
  enter(
    connection: Connection,
    declaration: string,
    read?: () => void,
    pin: Pin = connection.source.pinPublished(),
  ): RequestFailure | undefined {
    const { source } = connection;
    const fence = this.of(source);
    let refused: RequestFailure | undefined;
    connection.readAt(pin, () => {
      refused = fence.check(pin.version, source.memory, declaration, false, () => connection);
      connection.names.use(fence.naming(declaration));
      read?.();
    });
    return refused;
  }

  /** Returns why a client with the migrations in `declaration` may not read the connection's database version. */
  pinned(connection: Connection, declaration: string): RequestFailure | undefined {
    const { pin, source } = connection;
    if (pin === undefined) return undefined;
    if (!pin.usable) return TOO_OLD;
    return this.of(source).check(pin.version, source.memory, declaration, false, () => connection);
  }
}

/** Returns the offset of the random change token in the fence table's page; -1 = the page is some other page. */
function tokenAt(page: Uint8Array | undefined): number {
  if (page === undefined || page[0] !== LEAF || page[CELLS] !== 0 || page[CELLS + 1] !== 1)
    return -1;
  const cell = page[FIRST_CELL] * 256 + page[FIRST_CELL + 1];
  const at = cell + CELL_START.length;
  if (at + TOKEN_BYTES > page.length) return -1;
  return CELL_START.every((byte, i) => page[cell + i] === byte) ? at : -1;
}

function decideAccess(connection: Connection, declaration: string): SchemaAccess {
  const sql = new InternalSql(connection);
  if (declaration === UNDECLARED) return { ...undeclared(sql), naming: namingOf(sql, []) };
  if (declaration === DEFINITIONS) return both(definitionsRefused(sql));
  if (declaration === OPERATOR) {
    return { read: undefined, write: undeclared(sql).write, naming: namingOf(sql, []) };
  }
  const manifests = SchemaStore.declaration(sql, declaration);
  if (manifests === undefined) return UNREGISTERED;
  const programs: Program[] = [];
  const behind = new Map<string, number>();
  for (const [namespace, digest] of Object.entries(manifests)) {
    const program = SchemaStore.program(sql, digest);
    if (program === undefined) return UNREGISTERED;
    programs.push(program);
    const store = new SchemaStore(sql, namespace);
    const state = store.state();
    if (program.max < state.version) behind.set(namespace, program.max);
    const reason = whyIncompatible(program, state, store);
    if (reason === undefined) continue;
    const waits = reason.code === 'SCHEMA_TOO_OLD';
    const code = waits ? 'SCHEMA_TOO_OLD' : 'SCHEMA_FENCED';
    return both(failure(code, `namespace ${namespace}: ${reason.message}`, { retryable: waits }));
  }
  const naming = namingOf(sql, programs);
  const guard = statementFenceOf(sql, behind);
  return { ...ALLOWED, naming: guard === undefined ? naming : { ...naming, guard } };
}

function undeclared(sql: InternalSql): SchemaAccess {
  const policy = new SchemaStore(sql, '').control('undeclared');
  if (policy === undefined || policy === 'allow') return ALLOWED;
  const refused = failure(
    'SCHEMA_UNDECLARED',
    `this database requires clients to declare their migrations (its policy for other clients is '${policy}'): open it with the "schema" option, or change the policy with quorate migrate policy undeclared allow`,
  );
  return { read: policy === 'refuse' ? refused : undefined, write: refused };
}

/** Decides access to a database without migration tables: only sessions that expect migrations are refused. */
function unmigrated(declaration: string): SchemaAccess {
  return declaration === DEFINITIONS || declaresNoMigrations(declaration) ? ALLOWED : UNREGISTERED;
}

function definitionsRefused(sql: InternalSql): RequestFailure | undefined {
  if (new SchemaStore(sql, '').control('ddl') !== 'migrations-only') return undefined;
  return failure(
    'DDL_REFUSED',
    "only migrations may change the schema of this database (policy 'migrations-only'): put the statement in a migration, or change the policy with quorate migrate policy ddl allow",
  );
}

function both(reason: RequestFailure | undefined): SchemaAccess {
  return { read: reason, write: reason };
}
