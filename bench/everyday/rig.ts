import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import process from 'node:process';
import type { Database, QuorateNode } from 'quorate';
import { freeAddress, freePort } from '../../test/support/launch/free-port.js';
import { Program, startNodeProcess } from '../../test/support/launch/program.js';
import { configureDropIn, embeddedNode, PATIENCE_MS } from '../overhead/apis.ts';
import { type Build, entryOf } from '../servers/build.ts';
import { install, installEngine, installPg } from '../servers/peer-packages.ts';
import {
  createDirectory,
  localSettings,
  runTool,
  startServer,
  untilReady,
} from '../servers/postgres-programs.ts';
import type { ServerProcess } from '../servers/server-process.ts';
import {
  type Driver,
  type LibsqlClient,
  libsqlDriver,
  ownDriver,
  type PgPool,
  pgDriver,
  type Side,
  type SyncDatabase,
  syncDriver,
} from './drivers.ts';

const LIBSQL_CLIENT_VERSION = '0.18.0';

type SyncClass = new (path: string, options?: object) => SyncDatabase;

/** Returns a function that calls `make` only the first time. */
function once<T>(make: () => Promise<T>): () => Promise<T> {
  let made: Promise<T> | undefined;
  return () => {
    made ??= make();
    return made;
  };
}

function requireIn(directory: string): NodeJS.Require {
  return createRequire(join(directory, 'index.js'));
}

/** The databases of one contestant. Each server starts when it is first needed: alone, and syncing its commits. */
export class Rig {
  readonly build: Build;
  readonly directory: string;
  /** The build's `quorate` command. */
  readonly command: readonly string[];
  readonly #servers: ServerProcess[] = [];
  #names = 0;

  constructor(build: Build, directory: string) {
    this.build = build;
    this.directory = directory;
    this.command = [process.execPath, resolve(build.directory, 'bin', 'quorate.js')];
  }

  /** Returns a name that no database, table or file has yet. */
  newName(): string {
    return `n${++this.#names}`;
  }

  newPath(): string {
    return join(this.directory, this.newName());
  }

  readonly quorate = once((): Promise<typeof import('quorate')> => import(this.build.module));

  readonly node = once((): Promise<QuorateNode> => embeddedNode(this.build, this.newPath()));

  /** Returns the addresses of a node in another process. */
  readonly server = once(async () => {
    const [address, http] = [await freeAddress(), await freeAddress()];
    const flags = ['--dir', this.newPath(), '--address', address, '--http', http];
    await startNodeProcess(flags, { command: this.command });
    return { address, http };
  });

  /** Returns the variables with which PostgreSQL's programs reach the server. */
  readonly #postgres = once(async () => {
    const [data, port] = [this.newPath(), String(await freePort())];
    const env = { PGHOST: '127.0.0.1', PGPORT: port, PGUSER: 'bench', PGDATABASE: 'postgres' };
    await createDirectory(data);
    await runTool('initdb', ['-D', data, '-U', 'bench', '-E', 'UTF8', '--no-sync'], env);
    this.#servers.push(startServer(data, [...localSettings(port), 'autovacuum=off']));
    await untilReady(this.#servers, async () => (await runTool('pg_isready', [], env)) !== '');
    return env;
  });

  readonly pool = once(async (): Promise<PgPool> => {
    const { Pool } = requireIn(await installPg())('pg');
    Object.assign(process.env, await this.#postgres());
    // The server ends before the pool does.
    return new Pool({ idleTimeoutMillis: 0 }).on('error', () => undefined);
  });

  /** The URL lacks the name of a database. */
  async postgresUrl(): Promise<string> {
    const { PGUSER, PGHOST, PGPORT } = await this.#postgres();
    return `postgres://${PGUSER}@${PGHOST}:${PGPORT}`;
  }

  async psql(sql: string, input: string): Promise<void> {
    await runTool('psql', ['-Xc', sql], await this.#postgres(), input);
  }

  async embedded(): Promise<Database> {
    return (await this.node()).database(this.newName(), { timeoutMs: PATIENCE_MS });
  }

  async connect(database = this.newName()): Promise<Database> {
    const [{ connect }, { address }] = [await this.quorate(), await this.server()];
    return await connect({ servers: [address], database, timeoutMs: PATIENCE_MS });
  }

  async libsql(): Promise<LibsqlClient> {
    const installed = await install('@libsql/client', LIBSQL_CLIENT_VERSION);
    const { createClient } = requireIn(installed)('@libsql/client');
    return createClient({ url: `http://${(await this.server()).http}/${this.newName()}/` });
  }

  readonly #dropIn = once(() => configureDropIn(this.directory));

  /** Returns the class of a synchronous driver. */
  async syncClass(side: Side): Promise<SyncClass> {
    switch (side) {
      case 'better-sqlite3':
        return requireIn(await installEngine(side))(side);
      case 'node:sqlite':
        return requireIn(this.directory)(side).DatabaseSync;
      case 'quorate/better-sqlite3':
        await this.#dropIn();
        return (await import(entryOf(this.build, 'better-sqlite3'))).default;
      case 'quorate/node-sqlite':
        await this.#dropIn();
        return (await import(entryOf(this.build, 'node-sqlite'))).DatabaseSync;
      default:
        throw new Error(`${side} is no synchronous driver`);
    }
  }

  async sync(side: Side, path = `${this.newPath()}.db`): Promise<SyncDatabase> {
    const database = new (await this.syncClass(side))(path, { timeout: PATIENCE_MS });
    database.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL');
    return database;
  }

  async driver(side: Side): Promise<Driver> {
    switch (side) {
      case 'embedded':
        return ownDriver(await this.embedded());
      case 'connect()':
        return ownDriver(await this.connect());
      case 'HTTP':
        return libsqlDriver(await this.libsql());
      case 'PostgreSQL':
        return pgDriver(await this.pool());
      default:
        return syncDriver(await this.sync(side));
    }
  }

  /** Ends all other processes. What runs in this one ends with it. */
  async stop(): Promise<void> {
    await Promise.all([Program.killAll(), ...this.#servers.map((server) => server.kill())]);
  }
}

/** Runs a command, and returns its output. Throws if it fails. */
export async function outputOf(command: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await new Program(command).finish(PATIENCE_MS);
  if (code !== 0) throw new Error(`${command.join(' ')} ended with ${code}: ${stderr}`);
  return stdout;
}
