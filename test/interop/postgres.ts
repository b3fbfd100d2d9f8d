import { chownSync, existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { freePort } from '../support/processes/processes.ts';
import { Program } from '../support/processes/program.ts';

/** Debian keeps the server's programs outside the PATH, in a folder for each version. */
const VERSIONS = '/usr/lib/postgresql';
const NOBODY = 65_534;

const programs = (existsSync(VERSIONS) ? readdirSync(VERSIONS) : [])
  .map((version) => join(VERSIONS, version, 'bin'))
  .find((folder) => existsSync(join(folder, 'initdb')));

/** Why PostgreSQL cannot be started; undefined = it can. */
export const postgresProblem =
  programs === undefined ? 'PostgreSQL is missing: run .ci/install peers' : undefined;

/** The folder with `psql`. */
export const POSTGRES_PROGRAMS = programs;

/** Starts PostgreSQL on 127.0.0.1, in an empty directory. The URL lacks the name of a database. */
export async function startPostgres(
  directory: string,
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
    '--unix_socket_directories=',
    '--fsync=off',
  );
  await server.says('ready to accept connections');
  return { url: `postgres://test@127.0.0.1:${port}`, stop: () => server.stop('SIGINT') };
}
