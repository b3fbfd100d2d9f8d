import process from 'node:process';
import type { PlainRow, PlainRows } from '../../client/public.ts';
import {
  ANYTHING,
  checkOption,
  type OptionRule,
  type OptionRules,
  QuorateError,
  VERSION,
  valueOfAllVersions,
} from '../../common/base/index.ts';
import { databaseDuringBuild } from './build-database.ts';
import type { ApplicationDatabase, OpenOptions } from './open-options.ts';
import { ProcessDatabases } from './process-databases.ts';

const isText = (value: unknown): boolean => typeof value === 'string' && value !== '';

const ARGUMENT: OptionRule = [
  "an object, such as { name: 'shop', migrations: 'migrations' }",
  (value) => typeof value === 'object' && value !== null,
];
/** The others are checked where `startNode`, `connect` and `migrationsFromFolder` check them. */
const RULES: OptionRules<OpenOptions> = {
  name: ['the name of the database', isText],
  migrations: ['the path of a folder', (value) => value === undefined || isText(value)],
  local: ['true or false', (value) => value === undefined || typeof value === 'boolean'],
  consistency: ANYTHING,
  dates: ANYTHING,
  integers: ANYTHING,
  rows: ANYTHING,
  timeoutMs: ANYTHING,
  readFrom: ANYTHING,
  pipelined: ANYTHING,
  release: ANYTHING,
  policy: ANYTHING,
  format: ANYTHING,
  handle: ANYTHING,
  namespace: ANYTHING,
  gaps: ANYTHING,
  lenientUntil: ANYTHING,
};

/** Like the overload below, but with `rows: 'plain'`, so each row is a plain object. */
export function openDatabase(
  options: OpenOptions & PlainRows,
): Promise<ApplicationDatabase<PlainRow>>;
/**
 * Opens the application's database and applies its migrations. Environment variables decide whether this process runs a
 * member of a cluster, a client, a development node, or a test's database in memory (docs/build/open-database.md).
 *
 * Resolves when this instance can serve, or only waits for older instances to stop. There is no time limit. All calls
 * with one name return the same handle, also after a hot reload.
 *
 * Throws QuorateError: OPTIONS if the variables are missing or contradictory, and the errors of `startNode`,
 * `migrationsFromFolder` and `Schema.ready`.
 * @example
 * export const database = await openDatabase({ name: 'shop', migrations: 'drizzle' });
 * export const db = drizzle({ database, schema });
 */
export function openDatabase(options: OpenOptions): Promise<ApplicationDatabase>;
export async function openDatabase(options: OpenOptions): Promise<ApplicationDatabase> {
  checkOpenOptions(options);
  if (process.env.NEXT_PHASE === 'phase-production-build') return databaseDuringBuild(options.name);
  // The variables describe one node, so the first copy of the package does the work of all.
  const { version, databases } = valueOfAllVersions('open-databases', () => ({
    version: VERSION,
    databases: new ProcessDatabases(),
  }));
  if (version !== VERSION) {
    throw new QuorateError(
      'OPTIONS',
      `this process calls openDatabase of both Quorate ${version} and ${VERSION}. Install only one version (npm ls quorate lists them), and restart the process`,
    );
  }
  return await databases.open(options);
}

function checkOpenOptions(options: OpenOptions): void {
  checkOption('the argument', options, ARGUMENT);
  const unknown = Object.keys(options).find((name) => !Object.hasOwn(RULES, name));
  if (unknown !== undefined) {
    throw new QuorateError(
      'INVALID_ARGUMENT',
      `openDatabase has no option ${unknown}, only ${Object.keys(RULES).join(', ')}. Configure the node with QUORATE_* variables, or use startNode or connect`,
    );
  }
  for (const [name, rule] of Object.entries(RULES))
    checkOption(name, Reflect.get(options, name), rule);
}
