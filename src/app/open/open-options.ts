import type { Database, DatabaseOptions, Row, SchemaOptions } from '../../client/public.ts';
import type { Readiness } from '../../common/base/public.ts';
import type { MigrationsFromFolderOptions } from '../files/migration-files.ts';

/** Options of `openDatabase`. All calls of a process that name one database must give the same options. */
export interface OpenOptions extends Omit<DatabaseOptions, 'schema'>, MigrationsFromFolderOptions {
  /** Name of the database. */
  readonly name: string;
  /** A folder of migration files, relative to the working directory. It is read by `migrationsFromFolder`, with the options of that function. */
  readonly migrations?: string | undefined;
  /** The consistency level of reads. Default 'linearizable'. The variable QUORATE_CONSISTENCY overrides it. */
  readonly consistency?: DatabaseOptions['consistency'];
  /**
   * Also wait until `db.local` shows the data and the applied migrations. A replica or a new member must copy the data first,
   * which has no time limit. A client has no `db.local`, and does not wait. Default false.
   */
  readonly local?: boolean | undefined;
  /** Name or version of the application's release, as shown in messages and reports about migrations. */
  readonly release?: string | undefined;
  /** Decides automatically what a migration would otherwise leave to an operator. The development database ignores it. */
  readonly policy?: SchemaOptions['policy'];
}

/** The result of `openDatabase`. Closing the last one of a process also closes its node or its connections. */
export interface ApplicationDatabase<Default extends object = Row> extends Database<Default> {
  /**
   * Whether this instance can serve: it reaches a cluster with a leader, and the schema fits its migrations. Answers
   * within about two seconds, and never rejects.
   */
  readiness(): Promise<Readiness>;
}
