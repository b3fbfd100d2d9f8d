import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import type { MigrationsFromFolderOptions } from '../../../src/app/files/migration-files.ts';
import { type ConnectOptions, connect, migrationsFromFolder } from '../../../src/app/index.ts';
import type { Database } from '../../../src/client/index.ts';
import type { QuorateError } from '../../../src/common/base/index.ts';
import { defineMigrations, type Migrations, type Step } from '../../../src/migrations/index.ts';
import { type SingleNode, startSingleNode } from '../single-node.ts';
import { directoryForFile } from '../temporary-directory.ts';

/** A database to which releases are deployed, one at a time. */
export interface Target {
  readonly db: Database;
  /** The options with which to connect to it. */
  readonly options: ConnectOptions;
  /** The messages that the releases have logged. */
  readonly logged: readonly string[];
  /** Returns 'applied', or the code and message of the refusal. */
  deploy(release: Migrations | Step[]): Promise<string>;
  /** Returns the first column of a query, joined by commas. */
  list(sql: string): Promise<string>;
}

interface Deployments {
  newTarget(): Target;
  folder(
    files: Readonly<Record<string, string>>,
    options?: MigrationsFromFolderOptions,
  ): Promise<Migrations>;
}

/** The caller closes its `db`. */
export function targetAt(options: ConnectOptions): Target {
  const db = connect(options);
  const logged: string[] = [];
  return {
    db,
    options,
    logged,
    list: async (sql) => (await db.query(sql)).map((row) => row[0]).join(),
    async deploy(release) {
      const migrations = Array.isArray(release) ? defineMigrations({ entries: release }) : release;
      const client = connect({
        ...options,
        schema: { migrations },
        log: ({ message }) => void logged.push(message),
      });
      const refusal = await client.schema?.ready().catch((error: QuorateError) => error);
      await client.close();
      return refusal ? `${refusal.code}: ${refusal.message}` : 'applied';
    },
  };
}

/** Starts one node for the tests of a file. */
export function deploymentsForFile(): Deployments {
  const root = directoryForFile('deployments');
  const databases: Database[] = [];
  let node: SingleNode;
  beforeAll(async () => {
    node = await startSingleNode('n1:1');
  });
  afterAll(async () => {
    for (const db of databases) await db.close();
    await node.close();
  });
  return {
    newTarget() {
      const target = targetAt({ servers: [node.listening], database: `app-${databases.length}` });
      databases.push(target.db);
      return target;
    },
    folder(files, options) {
      const path = mkdtempSync(join(root, 'migrations-'));
      for (const [name, text] of Object.entries(files)) writeFileSync(join(path, name), text);
      return migrationsFromFolder(path, options);
    },
  };
}
