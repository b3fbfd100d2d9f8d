import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { onTestFinished } from 'vitest';
import { freeAddress } from '../../support/processes/processes.ts';
import { type Finished, PROGRAM, Program } from '../../support/processes/program.ts';
import { directoryForTest } from '../../support/temporary-directory.ts';

const APPLICATION = fileURLToPath(new URL('application.mjs', import.meta.url));

export const PATIENT = { timeout: 60_000, interval: 100 };

/** A running `application.mjs`. */
export class Instance extends Program {
  async ask(route: 'query' | 'transaction' | 'readiness' | 'reload', body = ''): Promise<unknown> {
    await this.says(' listens\n');
    const url = `http://127.0.0.1:${Number.parseInt(this.stdout, 10)}/${route}`;
    return (await fetch(url, { method: 'POST', body })).json();
  }
}

/** The directory of a project with one migration. */
export class Shop {
  readonly directory = directoryForTest('shop');

  constructor() {
    onTestFinished(() => Program.killAll());
    mkdirSync(this.path('migrations'));
    this.migration('0001_item', 'CREATE TABLE item (name TEXT, color TEXT);');
  }

  path(name: string): string {
    return join(this.directory, name);
  }

  migration(name: string, sql: string): void {
    writeFileSync(this.path(`migrations/${name}.sql`), sql);
  }

  start(variables: NodeJS.ProcessEnv, ...args: readonly string[]): Instance {
    const env = { NODE_ENV: undefined, ...variables };
    return new Instance([process.execPath, APPLICATION, ...args], { cwd: this.directory, env });
  }

  /** Copies the project with its data, as a file manager does. That leaves out the socket of a running node. */
  copy(): Shop {
    const copy = new Shop();
    const filter = (path: string): boolean => !path.endsWith('.live');
    cpSync(this.directory, copy.directory, { recursive: true, filter });
    return copy;
  }

  /** Runs `quorate` in the project's folder. */
  command(...args: readonly string[]): Promise<Finished> {
    return new Program([process.execPath, PROGRAM, ...args], { cwd: this.directory }).finish();
  }

  script(variables: NodeJS.ProcessEnv, sql: string): Promise<Finished> {
    return this.start(variables, sql).finish();
  }
}

/** Returns the variables of each member of a new cluster. */
export async function memberVariables(count: number): Promise<Record<string, string>[]> {
  const addresses: string[] = [];
  while (addresses.length < count) addresses.push(await freeAddress());
  return addresses.map((address, at) => ({
    QUORATE_DIR: `data-${at}`,
    QUORATE_ADDRESS: address,
    QUORATE_PEERS: addresses.join(),
  }));
}
