import { userInfo } from 'node:os';
import process from 'node:process';
import { namesText, printable } from '../../common/base/index.ts';
import { asOperator, type ClusterDatabase, type CommandTarget } from '../../migrations/index.ts';
import type { CommandInput, Options } from '../../settings/index.ts';
import { connectionOf, TOKEN_CONNECTION_OPTIONS, withDatabase } from '../connection-options.ts';
import { runEach } from '../each-database.ts';

/** The options that name the cluster and the database, shared by the `quorate migrate` commands that connect. */
export const DATABASE_OPTIONS = {
  ...TOKEN_CONNECTION_OPTIONS,
  '-d, --database NAME': 'the name of the database',
};

export const NAMESPACE_OPTION = { '-n, --namespace NAME': '' };
export const REASON_OPTION = {
  '--reason TEXT': 'why you are doing this; stored in the audit log with your user name',
};

/** Declares --timeout. `fallback` tells the user what applies without it. */
export function timeoutOption(fallback: string): Options {
  return {
    '--timeout DURATION': {
      kind: 'duration',
      help: `how long to wait at most; default: ${fallback}`,
      bareUnit: 'seconds',
      min: 1,
      max: 7 * 86_400_000,
    },
  };
}

export const TIMEOUT_OPTION = timeoutOption('no limit');

export const COMMON_OPTIONS = { ...DATABASE_OPTIONS, ...NAMESPACE_OPTION, '--json': 'print JSON' };

/** Returns the connection options that the user gave, to append them to the commands that the output suggests. */
export function targetOf(input: CommandInput): CommandTarget {
  const tls = input.words(['cert', 'key', 'ca', 'token-file']);
  const option = (name: string): string => input.text(name) ?? '';
  const source = input.text('migrations');
  return { servers: option('servers'), database: option('database'), tls, source };
}

export async function withOwnDatabase<T>(
  input: CommandInput,
  run: (database: ClusterDatabase, servers: readonly string[]) => Promise<T>,
): Promise<T> {
  const connection = connectionOf(input);
  const name = input.required('database');
  return await withDatabase({ ...connection, database: name, timeoutMs: 10_000 }, (database) => {
    asOperator(database);
    return run(database, connection.servers);
  });
}

/** Calls `run` for every database that matches the pattern in --database. Resolves to the exit code. */
export function withEachDatabase(
  input: CommandInput,
  did: string,
  run: (database: ClusterDatabase, signal: AbortSignal) => Promise<void>,
): Promise<number> {
  const options = { ...connectionOf(input), databases: input.required('database') };
  return runEach(input, options, did, (database, signal) => {
    asOperator(database);
    return run(database, signal);
  });
}

/** What a command has found in one of many databases. */
interface Report {
  readonly json: unknown;
  readonly lines: readonly string[];
  /** The exit code for this database alone. */
  readonly code: number;
}

export type Reporter = (
  database: ClusterDatabase,
  target: CommandTarget,
  signal: AbortSignal,
) => Promise<Report>;

/**
 * Examines every database that matches the pattern in --database, and prints each distinct report once, with the
 * databases that it holds for. Resolves to the highest exit code, or to that of `runEach` if a database has no report.
 */
export async function reportOnEach(
  input: CommandInput,
  report: Reporter,
  parallel?: number,
): Promise<number> {
  const options = { ...connectionOf(input), databases: input.required('database'), parallel };
  const groups = new Map<string, string[]>();
  let worst = 0;
  const examine = async (database: ClusterDatabase, signal: AbortSignal): Promise<unknown> => {
    asOperator(database);
    const { json, lines, code } = await report(
      database,
      { ...targetOf(input), database: database.name },
      signal,
    );
    const text = lines.map((line) => `  ${line}`).join('\n');
    const names = groups.get(text) ?? [];
    names.push(database.name);
    groups.set(text, names);
    worst = Math.max(worst, code);
    return json;
  };
  const summary = (): string =>
    [...groups]
      .sort(([a, one], [b, other]) => other.length - one.length || (a < b ? -1 : 1))
      .map(([text, names]) => `${printable(namesText(names.sort()))}\n${text}`)
      .join('\n');
  return (await runEach(input, options, 'examined', examine, summary)) || worst;
}

export function namespaceOf(input: CommandInput): string {
  return input.text('namespace') ?? 'app';
}

/** Returns the operator's name and the --reason, for the audit table. */
export function decisionOf(input: CommandInput): { readonly by: string; readonly reason: string } {
  return { by: operatorName(), reason: input.text('reason') ?? '' };
}

/** Returns the user's name, or the user id if there is no name, as can happen in a container. */
function operatorName(): string {
  try {
    return userInfo().username;
  } catch {
    return `uid ${process.getuid?.() ?? 'unknown'}`;
  }
}
