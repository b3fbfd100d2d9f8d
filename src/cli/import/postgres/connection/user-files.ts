/* The files in which users keep settings for `psql`. */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { UsageError } from '../../../../settings/index.ts';

const IS_WINDOWS = process.platform === 'win32';
const GROUP_AND_OTHERS = 0o077;
/** host:port:database:user:password, in which a backslash escapes the next character. */
const PASSWORD_LINE = new RegExp(`^${Array(5).fill(String.raw`((?:\\.|[^:\\])*)`).join(':')}`);

/** Returns the path of a file, given its names in the home directory of Unix, and in libpq's folder on Windows. */
export function userFile(onUnix: string, onWindows: string): string {
  return IS_WINDOWS
    ? join(process.env.APPDATA ?? '', 'postgresql', onWindows)
    : join(homedir(), onUnix);
}

/** Returns the parameters in the section `[name]` of the service file. */
export function readService(name: string): Map<string, string> {
  const path = process.env.PGSERVICEFILE || userFile('.pg_service.conf', '.pg_service.conf');
  const lines = linesOf(path).map((line) => line.trim());
  const start = lines.indexOf(`[${name}]`);
  if (start < 0)
    throw new UsageError(`${path} has no service ${name}. For another file, set PGSERVICEFILE`);
  const parameters = new Map<string, string>();
  for (const line of lines.slice(start + 1)) {
    if (line.startsWith('[')) break;
    if (line === '' || line.startsWith('#')) continue;
    const [keyword, ...value] = line.split('=');
    if (!/^\w+$/.test(keyword) || value.length === 0)
      throw new UsageError(`each line of the service ${name} in ${path} must be KEYWORD=VALUE`);
    if (!parameters.has(keyword)) parameters.set(keyword, value.join('='));
  }
  return parameters;
}

/** Returns the password of the first line that matches host, port, database and user. Throws if there is none. */
export function readPassword(file: string | undefined, login: readonly string[]): string {
  const path = file ?? userFile('.pgpass', 'pgpass.conf');
  const mode = statSync(path, { throwIfNoEntry: false })?.mode ?? 0;
  if (!IS_WINDOWS && mode & GROUP_AND_OTHERS)
    throw new Error(`other users have access to ${path}, so it is not used. Run chmod 600 on it`);
  for (const line of linesOf(path)) {
    const fields = PASSWORD_LINE.exec(line)?.slice(1);
    if (fields === undefined) continue;
    const values = fields.map((field) => field.replaceAll(/\\(.)/g, '$1'));
    if (login.every((each, i) => fields[i] === '*' || values[i] === each)) return values[4];
  }
  throw new Error(`the server asks for a password. Put it into the URL, PGPASSWORD or ${path}`);
}

function linesOf(path: string): string[] {
  return existsSync(path) ? readFileSync(path, 'utf8').split(/\r?\n/) : [];
}
