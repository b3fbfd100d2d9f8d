import { createRequire } from 'node:module';
import { join } from 'node:path';
import { installPackages } from '../support/processes/packages.ts';

/** The parts of a database of the package `libsql` that the tests use. */
export interface Libsql {
  exec(sql: string): void;
  prepare(sql: string): { raw(): { all(values?: readonly unknown[]): unknown[][] } };
  close(): void;
}

/** Installs real libSQL into `directory`. Returns a function that opens a file with it, or why it is missing. */
export async function installLibsql(
  directory: string,
): Promise<((file: string) => Libsql) | string> {
  const { code, output } = await installPackages(directory, ['--ignore-scripts', 'libsql@0.5.29']);
  if (code !== 0) return output.trim();
  const Database: new (file: string) => Libsql = createRequire(join(directory, 'any.js'))('libsql');
  return (file) => {
    const database = new Database(file);
    database.exec('pragma synchronous = off; pragma foreign_keys = on');
    return database;
  };
}
