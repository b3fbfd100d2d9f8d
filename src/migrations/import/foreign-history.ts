import type { AnyDatabase } from '../../client/public.ts';
import { printable, QuorateError } from '../../common/base/index.ts';
import { quoteIdentifier } from '../../common/sql/index.ts';

/** Tools whose history can be adopted. Sequelize uses Umzug's history. */
export type HistoryTool =
  'drizzle' | 'prisma' | 'kysely' | 'knex' | 'umzug' | 'golang-migrate' | 'goose' | 'flyway';

/** An applied migration, as another migration tool's history table describes it. */
export interface ForeignMigration {
  /** How error messages refer to the migration, such as "version 7". */
  readonly label: string;
  readonly name?: string | undefined;
  readonly version?: string | undefined;
  /** Time at which Drizzle created the migration, in ms. Drizzle identifies migrations by this time. */
  readonly when?: number | undefined;
  /** SHA-256 of the migration's file. */
  readonly digest?: string | undefined;
  /** Flyway's checksum. */
  readonly crc32?: number | undefined;
  /** True if all earlier migrations count as applied as well, because golang-migrate stores only the newest version. */
  readonly andBefore?: boolean | undefined;
  /** True for a Flyway baseline: all migrations up to this version count as applied, even if none has the version. */
  readonly isBaseline?: boolean | undefined;
}

/** The migrations that a tool has applied, in its order. */
export interface ForeignHistory {
  readonly tool: HistoryTool;
  readonly table: string;
  readonly applied: readonly ForeignMigration[];
}

type Row = Readonly<Record<string, unknown>>;

interface Source {
  /** Default name of the tool's history table. */
  readonly table: string;
  /** Columns that a table must have to count as this tool's history, separated by spaces. */
  readonly columns: string;
  readonly order: string;
  /** Whether the tool has a table `…_lock`. Its `is_locked` is set while the tool runs, and stays set after a kill. */
  readonly hasLock?: boolean;
  read(rows: readonly Row[]): ForeignMigration[];
}

/** Each tool's history table, from its documentation and code. The tests use fixtures made by the tools themselves. */
const SOURCES: Readonly<Record<HistoryTool, Source>> = {
  drizzle: {
    table: '__drizzle_migrations',
    columns: 'hash created_at',
    // `created_at` is the time in the journal, not that of the run.
    order: 'rowid',
    read: readDrizzle,
  },
  prisma: {
    table: '_prisma_migrations',
    columns: 'migration_name checksum finished_at rolled_back_at started_at',
    order: 'started_at, rowid',
    read: readPrisma,
  },
  kysely: {
    table: 'kysely_migration',
    columns: 'name timestamp',
    order: 'timestamp, name',
    hasLock: true,
    read: named,
  },
  knex: { table: 'knex_migrations', columns: 'id name', order: 'id', hasLock: true, read: named },
  umzug: { table: 'SequelizeMeta', columns: 'name', order: 'name', read: named },
  'golang-migrate': {
    table: 'schema_migrations',
    columns: 'version dirty',
    order: 'version',
    read: readGolangMigrate,
  },
  goose: {
    table: 'goose_db_version',
    columns: 'id version_id is_applied',
    order: 'id',
    read: readGoose,
  },
  flyway: {
    table: 'flyway_schema_history',
    columns: 'installed_rank version type script checksum success',
    order: 'installed_rank',
    read: readFlyway,
  },
};

export const HISTORY_TOOLS = Object.keys(SOURCES) as readonly HistoryTool[];

/** A tool's history table that may exist in the database. */
interface Candidate extends Source {
  readonly tool: HistoryTool;
}

const ROWS_MAX = 100_000;

/**
 * Reads the history that a tool has recorded in the database. 'auto': the only tool whose table exists. `table`: its
 * name, if it is not the usual one. Throws QuorateError: HISTORY_NOT_FOUND, HISTORY_AMBIGUOUS, HISTORY_DIRTY if the
 * tool's last run did not end properly.
 */
export async function readHistory(
  database: AnyDatabase,
  wanted: HistoryTool | 'auto',
  table?: string,
): Promise<ForeignHistory> {
  if (table !== undefined && wanted === 'auto') {
    const why =
      'the option `table` also needs the option `from`, which names the migration tool that owns the table';
    throw new QuorateError('INVALID_ARGUMENT', why);
  }
  const candidates = HISTORY_TOOLS.filter((tool) => wanted === 'auto' || tool === wanted).map(
    (tool): Candidate => ({ ...SOURCES[tool], tool, table: table ?? SOURCES[tool].table }),
  );
  const found: Candidate[] = [];
  for (const each of candidates) {
    if (await hasColumns(database, each.table, each.columns)) found.push(each);
  }
  const [source, other] = found;
  if (source === undefined) throw notFound(candidates);
  if (other !== undefined) {
    const why =
      `the database has migration histories of ${found.map(({ tool }) => tool).join(' and ')}: ` +
      'choose the tool with --from (in code, the option `from`)';
    throw new QuorateError('HISTORY_AMBIGUOUS', why);
  }
  await refuseLocked(database, source);
  const { tool, table: name, order, read } = source;
  const from = `from ${quoteIdentifier(name)} order by ${order}`;
  const rows = await database.query(`select * ${from} limit ${ROWS_MAX + 1}`);
  if (rows.length > ROWS_MAX) {
    const why = `the history table ${printable(name)} has more than ${ROWS_MAX} rows, which is too many to import`;
    throw new QuorateError('HISTORY_MISMATCH', why);
  }
  const applied = read(rows);
  if (applied.length > 0) return { tool, table: name, applied };
  const why = `the history table ${printable(name)} is empty: ${tool} has not applied any migration`;
  throw new QuorateError('HISTORY_NOT_FOUND', why);
}

async function hasColumns(database: AnyDatabase, table: string, columns: string): Promise<boolean> {
  const found = await database.query('select name from pragma_table_info(?)', [table]);
  return columns.split(' ').every((column) => found.some(({ name }) => name === column));
}

async function refuseLocked(database: AnyDatabase, source: Candidate): Promise<void> {
  const { tool, table, hasLock } = source;
  const name = `${table}_lock`;
  if (!hasLock || !(await hasColumns(database, name, 'is_locked'))) return;
  const held = await database.query(`select 1 from ${quoteIdentifier(name)} where is_locked <> 0`);
  if (held.length > 0)
    throw dirty(tool, 'its migration lock is held, so a run is in progress or was killed');
}

function readDrizzle(rows: readonly Row[]): ForeignMigration[] {
  return rows.map(({ hash, created_at: when, name }) => ({
    label: typeof name === 'string' ? name : `the migration with the timestamp ${when}`,
    // Drizzle 1.0 and later store the migration's name. Older versions store only its hash and creation time.
    name: typeof name === 'string' ? name : undefined,
    when: Number(when),
    digest: text(hash),
  }));
}

function named(rows: readonly Row[]): ForeignMigration[] {
  return rows.map(({ name }) => ({ label: text(name), name: text(name) }));
}

function readPrisma(rows: readonly Row[]): ForeignMigration[] {
  const standing = rows.filter((row) => row.rolled_back_at === null);
  const unfinished = standing.find((row) => row.finished_at === null);
  if (unfinished !== undefined) {
    throw dirty('prisma', `${text(unfinished.migration_name)} was started but did not finish`);
  }
  return standing.map(({ migration_name: name, checksum }) => ({
    label: text(name),
    name: text(name),
    digest: text(checksum),
  }));
}

function readGolangMigrate(rows: readonly Row[]): ForeignMigration[] {
  return rows.map(({ version, dirty: flag }) => {
    if (Number(flag) !== 0) throw dirty('golang-migrate', `version ${version} is dirty`);
    return { label: `version ${version}`, version: text(version), andBefore: true };
  });
}

/** goose adds a row each time it runs a migration up or down. The last row of a version counts. */
function readGoose(rows: readonly Row[]): ForeignMigration[] {
  const last = new Map<string, boolean>();
  for (const { version_id: version, is_applied: applied } of rows) {
    last.delete(text(version));
    last.set(text(version), Number(applied) !== 0);
  }
  const standing = [...last].filter(([version, applied]) => applied && version !== '0');
  return standing.map(([version]) => ({ label: `version ${version}`, version }));
}

/** Flyway adds a row for each run. A later row records that a migration was undone, or removed by `repair`. */
function readFlyway(rows: readonly Row[]): ForeignMigration[] {
  const standing = new Map<string, ForeignMigration>();
  for (const row of rows) {
    const [label, version, type] = [text(row.script), text(row.version), text(row.type)];
    if (Number(row.success) === 0) throw dirty('flyway', `${label} failed`);
    // Skip repeatable scripts, which have no version and run again after each change.
    if (version === '') continue;
    standing.delete(version);
    if (type === 'DELETE' || type.startsWith('UNDO')) continue;
    const isBaseline = type === 'BASELINE';
    const crc32 = row.checksum === null || isBaseline ? undefined : Number(row.checksum);
    standing.set(version, { label, version, crc32, isBaseline });
  }
  return [...standing.values()];
}

function text(value: unknown): string {
  return String(value ?? '');
}

function notFound(candidates: readonly Candidate[]): QuorateError {
  const why =
    'the database has no history table of another migration tool (looked for ' +
    `${candidates.map(({ table }) => printable(table)).join(', ')}); if there never was one, ` +
    'name the last migration that the schema includes with --at (in code, the option `at`)';
  return new QuorateError('HISTORY_NOT_FOUND', why);
}

function dirty(tool: HistoryTool, what: string): QuorateError {
  const why = `${tool}: ${printable(what)}; finish or repair that run with ${tool} first, so that its history matches the schema`;
  return new QuorateError('HISTORY_DIRTY', why);
}
