import { chownSync, existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { freePort } from '../support/processes/processes.ts';
import { Program } from '../support/processes/program.ts';

/** Debian keeps the server's programs outside the PATH, in a folder for each version. */
const VERSIONS = '/usr/lib/postgresql';
const NOBODY = 65_534;

/** The folder with Debian's `psql` and server, which tests use unless the version matters. */
export const POSTGRES_PROGRAMS = (existsSync(VERSIONS) ? readdirSync(VERSIONS) : [])
  .map((version) => join(VERSIONS, version, 'bin'))
  .find((folder) => existsSync(join(folder, 'initdb')));

/** The same for PostgreSQL 18. */
export const NEWEST_POSTGRES = '/opt/postgresql-18/bin';

/** Says why the PostgreSQL in a folder cannot be started; undefined = it can. */
export function problemOf(programs: string | undefined): string | undefined {
  const isInstalled = programs !== undefined && existsSync(join(programs, 'initdb'));
  return isInstalled ? undefined : 'PostgreSQL is missing: run .ci/install postgres';
}

export const postgresProblem = problemOf(POSTGRES_PROGRAMS);

/** Starts PostgreSQL on 127.0.0.1, in an empty directory, which also gets its socket. The URL lacks the name of a database. */
export async function startPostgres(
  directory: string,
  programs = POSTGRES_PROGRAMS,
): Promise<{ readonly url: string; stop(): Promise<unknown> }> {
  // PostgreSQL refuses to run as root.
  const isRoot = process.getuid?.() === 0;
  if (isRoot) chownSync(directory, NOBODY, NOBODY);
  const user = isRoot
    ? ['setpriv', `--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups']
    : [];
  const run = (name: string, ...args: string[]): Program =>
    new Program([...user, `${programs}/${name}`, '-D', directory, ...args], {
      cwd: directory,
      env: { LC_ALL: 'C' },
    });
  const created = await run(
    'initdb',
    '--username=test',
    '--auth=trust',
    '--encoding=UTF8',
    '--no-sync',
  ).finish();
  if (created.code !== 0) throw new Error(`initdb has failed:\n${created.stderr}`);
  const port = await freePort();
  const server = run(
    'postgres',
    '-h',
    '127.0.0.1',
    `--port=${port}`,
    `--unix_socket_directories=${directory}`,
    '--fsync=off',
  );
  await server.says('ready to accept connections');
  return { url: `postgres://test@127.0.0.1:${port}`, stop: () => server.stop('SIGINT') };
}
