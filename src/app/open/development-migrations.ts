import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { schemaAccess } from '../../client/index.ts';
import type { Database, SchemaOptions, StatementEvent } from '../../client/public.ts';
import {
  codeOf,
  messageOf,
  QuorateError,
  shellCommand,
  TaskQueue,
} from '../../common/base/index.ts';
import { migrationsFromFolder } from '../files/migration-files.ts';
import { folderOptionsOf } from './folder-options.ts';
import { awaitsFirstMigration } from './migration-folder.ts';
import type { OpenOptions } from './open-options.ts';
import { log } from './process-cluster.ts';

const STATEMENTS = 'quorate:statement';
/** SQLite has no result codes for these errors. */
const MISSING_NAME = /no such (?:column|table)|has no column/;
/** The database has migrations that the folder lacks, or has them in another version or order. */
const OF_ANOTHER_BRANCH: readonly string[] = [
  'SCHEMA_TOO_NEW',
  'SCHEMA_DIVERGED',
  'MIGRATION_OUT_OF_ORDER',
];
/** A developer does not want to wait for a forgotten script with older code. */
// biome-ignore lint/suspicious/noThenProperty: the name of the option
const IMPATIENT: SchemaOptions['policy'] = { lagging: { waitMs: 1, then: 'exclude' } };

/**
 * Keeps a development database up to date with its folder of migrations. The folder is read at each hot reload, and
 * after a statement has failed on the schema, since a migration is usually generated after the reload that needs it.
 * Watching the folder would apply half-written files.
 */
export class DevelopmentMigrations {
  readonly #database: Database;
  readonly #folder: string;
  readonly #options: OpenOptions;
  readonly #queue = new TaskQueue();
  /** Identifies the migrations that the database handle has declared. */
  #declared: string | undefined;
  #pending = 0;
  #hasWarned = false;
  #isClosed = false;

  constructor(database: Database, folder: string, options: OpenOptions) {
    this.#database = database;
    this.#folder = folder;
    this.#options = options;
    subscribe(STATEMENTS, this.#onStatement);
  }

  /** Applies what is new in the folder. Throws the errors of `migrationsFromFolder` and `Schema.ready`. */
  async reload(): Promise<void> {
    this.#pending++;
    try {
      await this.#queue.run(() => this.#apply());
    } finally {
      this.#pending--;
    }
  }

  close(): void {
    this.#isClosed = true;
    unsubscribe(STATEMENTS, this.#onStatement);
  }

  async #apply(): Promise<void> {
    // Tools such as Better Auth's import the module that opens the database, in order to write the first schema.
    if (this.#declared === undefined && (await awaitsFirstMigration(this.#folder))) {
      if (!this.#hasWarned)
        log(
          'warn',
          `there is no migration in ${this.#folder} yet. Outside development, this is an error`,
        );
      this.#hasWarned = true;
      return;
    }
    const database = this.#database;
    const migrations = await migrationsFromFolder(this.#folder, folderOptionsOf(this.#options));
    const content = migrations.program.digest + migrations.repeatable;
    if (content !== this.#declared) {
      // The handle stays the same, since modules that were not reloaded still have it.
      await database.schema?.close();
      if (this.#isClosed) return;
      schemaAccess(database).joinMigrations({
        migrations,
        release: this.#options.release,
        policy: IMPATIENT,
      });
      this.#declared = content;
    }
    await database.schema?.ready().catch((error: unknown) => {
      throw OF_ANOTHER_BRANCH.includes(codeOf(error)) ? this.#withReset(error) : error;
    });
  }

  #withReset(error: unknown): QuorateError {
    const { format, gaps, lenientUntil, namespace } = this.#options;
    const flags = [
      ...(format === undefined || format === 'auto' ? [] : ['--format', format]),
      ...(gaps ? ['--gaps'] : []),
      ...(lenientUntil === undefined ? [] : ['--lenient-until', lenientUntil]),
      ...(namespace === undefined ? [] : ['-n', namespace]),
    ];
    const command = shellCommand`npx quorate migrate redo --reset -m ${this.#folder} -d ${this.#database.name} ${flags}`;
    return new QuorateError(
      codeOf(error),
      `${messageOf(error)}\nAfter a switch of branches, you can delete the development database with all its rows, and build it anew. Stop the application, and run: ${command}`,
      { cause: error },
    );
  }

  readonly #onStatement = (event: unknown): void => {
    const { database, error } = event as StatementEvent;
    if (error === undefined || database !== this.#database.name || this.#pending > 0) return;
    const mayBeBehind =
      MISSING_NAME.test(messageOf(error)) ||
      codeOf(error) === 'SCHEMA_FENCED' ||
      this.#database.schema?.readiness.state !== 'serving';
    if (!mayBeBehind) return;
    this.reload().catch((failure: unknown) => {
      if (!this.#isClosed)
        log('error', `cannot apply the migrations in ${this.#folder}: ${messageOf(failure)}`);
    });
  };
}
