import { stat } from 'node:fs/promises';
import { importModule, migrationsFromFolder } from '../../app/index.ts';
import { printable, QuorateError } from '../../common/base/index.ts';
import { FOLDER_FORMATS, type FolderFormat, Migrations } from '../../migrations/index.ts';
import { type CommandInput, UsageError } from '../../settings/index.ts';

const FORMATS = [...FOLDER_FORMATS, 'modules'] as const;

export const FOLDER_OPTIONS = {
  '--format NAME': `the format of the migrations directory: ${FORMATS.join(', ')}`,
  '--gaps': 'allow gaps in the numbering of the migration files',
};
export const SOURCE_OPTIONS = {
  '-m, --migrations PATH': 'a directory of migrations, or a module that exports `migrations`',
  ...FOLDER_OPTIONS,
  '--lenient-until NAME':
    'up to this migration, allow what plain SQLite allows, such as double-quoted strings and deleted rows',
};

/**
 * Loads the migrations in --migrations. --namespace picks one of a module's sets of migrations, or names a directory's
 * only set. Throws UsageError, MIGRATION_FOLDER, MIGRATION_DUPLICATE, MIGRATION_GAP, BAD_MIGRATIONS.
 */
export async function declaredMigrations(input: CommandInput): Promise<readonly Migrations[]> {
  const path = input.required('migrations');
  const namespace = input.text('namespace');
  const found = await stat(path).catch(() => undefined);
  if (found?.isFile() !== true) {
    const lenientUntil = input.text('lenient-until');
    const options = { namespace, format: formatOf(input), gaps: input.has('gaps'), lenientUntil };
    return [await migrationsFromFolder(path, options)];
  }
  const all = await migrationsOfModule(path);
  const own = all.filter((each) => namespace === undefined || each.namespace === namespace);
  if (own.length > 0) return own;
  const names = all.map((each) => each.namespace).join(', ');
  throw new UsageError(
    `${printable(path)} has no migrations in the namespace "${namespace}", only in ${names}`,
  );
}

/** Loads --migrations for a command that handles one namespace (set of migrations). Throws UsageError for several. */
export async function oneDeclared(input: CommandInput): Promise<Migrations> {
  const [migrations, other] = await declaredMigrations(input);
  if (migrations !== undefined && other === undefined) return migrations;
  throw new UsageError(
    'the migrations given with -m belong to several namespaces: choose one with -n',
  );
}

export function formatOf(input: CommandInput): FolderFormat | 'modules' | undefined {
  return input.choice('format', FORMATS);
}

const MODULE = /\.[cm]?[jt]s$/;

/** Imports the module and returns its `migrations` export or its default export. Throws BAD_MIGRATIONS. */
async function migrationsOfModule(path: string): Promise<readonly Migrations[]> {
  const bad = (what: string, cause?: unknown): QuorateError =>
    new QuorateError('BAD_MIGRATIONS', printable(`${path} ${what}`), { cause });
  if (!MODULE.test(path)) throw bad('is neither a directory nor a module (.js, .mjs, .ts)');
  const exported = await importModule(path, 'the .js file', bad);
  const value = exported.migrations ?? exported.default;
  const list: readonly unknown[] = Array.isArray(value) ? value : [value];
  if (list.some(isForeign)) {
    throw bad(
      'uses a different installation of Quorate than this command: run the one that your project has installed, for example with npx quorate',
    );
  }
  if (list.length === 0 || !list.every((each) => each instanceof Migrations)) {
    throw bad(
      'must export the result of defineMigrations as `migrations` or as its default export',
    );
  }
  const names = list.map(({ namespace }) => namespace);
  const twice = names.find((name, at) => names.indexOf(name) !== at);
  if (twice !== undefined) throw bad(`exports the namespace ${twice} twice`);
  return list;
}

/** Whether the value is a `Migrations` from another installation of this package, for which `instanceof` fails. */
function isForeign(value: unknown): boolean {
  if (typeof value !== 'object' || value === null || value instanceof Migrations) return false;
  return 'program' in value && 'namespace' in value;
}
