import { QuorateError, type Value } from '../../common/base/index.ts';
import { closedError } from '../call-errors.ts';
import type { RunRequest, StatementText } from '../links/link.ts';
import { checkCallOptions, NO_OPTIONS } from '../options.ts';
import {
  INTEGER_READERS,
  integerRange,
  type RowFactory,
  rowFactory,
  rowsAs,
} from '../rows/results.ts';
import { toStatement } from '../rows/values.ts';
import type {
  Args,
  CallOptions,
  LocalOptions,
  LocalReader,
  LocalState,
  Row,
  RowForm,
  Statement,
} from '../types/index.ts';

/** How a view of the local data is used: for one statement, or for all statements of one `local.snapshot()`. */
export type LocalMode = 'statement' | 'snapshot';

export interface LocalPages {
  /**
   * Opens a view of the local data. Throws DATABASE_NOT_FOUND, CLOSED, SQLITE_BUSY. `declaration` is the
   * application's schema version ('' = none), which is checked once in mode 'snapshot' and otherwise for each
   * statement. That check throws SCHEMA_FENCED, SCHEMA_TOO_OLD, SCHEMA_UNREGISTERED or SCHEMA_UNDECLARED.
   */
  open(database: string, mode: LocalMode, declaration: string): LocalView;
}

export interface LocalQuery extends StatementText {
  /** If true, all integers are bigints; otherwise only those for which a number would lose precision. */
  readonly bigints: boolean;
  readonly rowsMax: number;
}

/** Converts a single-statement request into a query for the node in this process. */
export function localQuery({
  statements: [{ sql, parameters }],
  integers,
}: RunRequest): LocalQuery {
  const bigints = integers === INTEGER_READERS.bigint;
  return { sql, parameters, bigints, rowsMax: Number.POSITIVE_INFINITY };
}

export interface LocalResult {
  readonly columns: readonly string[];
  readonly columnTypes: readonly string[];
  readonly rows: Value[][];
}

/** Returns the first integer in the rows that a number cannot hold, which `integers: 'number'` must refuse. */
export function firstBigint(rows: LocalResult['rows']): bigint | undefined {
  return rows.flat().find((value) => typeof value === 'bigint');
}

/** A read-only view of one committed database version. It is valid only until the next iteration of the event loop. */
export interface LocalView {
  readonly state: LocalState;
  query(query: LocalQuery): LocalResult;
  /** Required after a snapshot. A view of mode 'statement' is shared between statements, and must not be closed. */
  close(): void;
}

/** Caches row-building functions, keyed by a statement's column array, which is stable until a recompile. */
const FACTORIES: Readonly<Record<RowForm, WeakMap<readonly string[], RowFactory>>> = {
  indexed: new WeakMap(),
  plain: new WeakMap(),
};

type Defaults = Pick<LocalOptions, 'integers' | 'dates' | 'rows'>;

/**
 * Implements `Database.local`, which reads the data of this process's node. Each query sees the newest applied version of the
 * database, except that all queries inside one `snapshot()` callback see the same version.
 */
export class DatabaseReader implements LocalReader {
  readonly #open: (mode: LocalMode) => LocalView;
  readonly #defaults: Defaults;
  /** Is told the SQL of each query. */
  readonly #note: ((sql: string) => void) | undefined;
  /** True in the reader that a `snapshot()` callback gets. Its `#open` always returns the view of that snapshot. */
  readonly #isSnapshot: boolean;

  constructor(
    open: (mode: LocalMode) => LocalView,
    defaults: Defaults,
    note?: (sql: string) => void,
    isSnapshot = false,
  ) {
    this.#open = open;
    this.#defaults = defaults;
    this.#note = note;
    this.#isSnapshot = isSnapshot;
  }

  snapshot<T>(run: (reader: LocalReader) => T): T {
    const view = this.#open('snapshot');
    if (this.#isSnapshot) return run(this);
    let isOver = false;
    const pinned = (): LocalView => {
      if (isOver) throw closedError('snapshot');
      return view;
    };
    try {
      return run(new DatabaseReader(pinned, this.#defaults, this.#note, true));
    } finally {
      isOver = true;
      view.close();
    }
  }

  get state(): LocalState {
    return this.#open('statement').state;
  }

  all<R extends object = Row>(
    statement: Statement,
    args?: Args,
    options: LocalOptions = NO_OPTIONS,
  ): R[] {
    return rowsAs<R>(this.#query(statement, args, options, Number.POSITIVE_INFINITY));
  }

  get<R extends object = Row>(
    statement: Statement,
    args?: Args,
    options: LocalOptions = NO_OPTIONS,
  ): R | undefined {
    return rowsAs<R>(this.#query(statement, args, options, 1))[0];
  }

  #query(
    statement: Statement,
    args: Args | undefined,
    options: LocalOptions,
    rowsMax: number,
  ): Row[] {
    if (options !== NO_OPTIONS) checkCallOptions(options);
    const { sql, parameters } = toStatement(statement, args, options.dates ?? this.#defaults.dates);
    this.#note?.(sql);
    const integers = options.integers ?? this.#defaults.integers ?? 'auto';
    const view = this.#open('statement');
    if (options.maxStaleness !== undefined) refuseStale(view.state, options.maxStaleness);
    const bigints = integers === 'bigint';
    const { columns, rows } = view.query({ sql, parameters, bigints, rowsMax });
    const tooLarge = integers === 'number' ? firstBigint(rows) : undefined;
    if (tooLarge !== undefined) throw integerRange(tooLarge);
    return rows.map(factoryFor(columns, options.rows ?? this.#defaults.rows ?? 'indexed'));
  }
}

function factoryFor(columns: readonly string[], form: RowForm): RowFactory {
  const known = FACTORIES[form].get(columns);
  if (known !== undefined) return known;
  const make = rowFactory(columns, form);
  FACTORIES[form].set(columns, make);
  return make;
}

function refuseStale(
  { ageMs, lag }: LocalState,
  { ms, entries }: NonNullable<CallOptions['maxStaleness']>,
): void {
  const tooOld = ms !== undefined && !(ageMs <= ms);
  if (!tooOld && (entries === undefined || lag <= entries)) return;
  const age = Number.isFinite(ageMs) ? `${Math.round(ageMs)} ms old` : 'of unknown age';
  throw new QuorateError(
    'TOO_STALE',
    `this node's data is ${age} and ${lag} log entries behind, which exceeds maxStaleness`,
    {
      retryable: true,
    },
  );
}
