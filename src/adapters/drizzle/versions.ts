// The types in which Drizzle 0.45 and 1.0 differ. The application's compiler resolves them with the installed version.
import type { LibSQLDatabase } from 'drizzle-orm/libsql/driver-core';
import type * as core from 'drizzle-orm/sqlite-core';
import type { ResultSet } from '../libsql/index.ts';

/** What describes the tables of a database: its `schema` in Drizzle 0.45, and its `relations` in 1.0. */
export type Tables =
  InstanceType<typeof LibSQLDatabase> extends LibSQLDatabase<infer T> ? T : never;

// Both versions have `LibSQLDatabase`, but its results have no type unless `@libsql/client` is installed.
type BaseName = Extract<keyof typeof core, 'BaseSQLiteDatabase' | 'SQLiteAsyncDatabase'>;
declare const Base: (typeof core)[BaseName];

/** The type of Drizzle's own methods, such as `select` and `query`. */
export declare class DrizzleDatabase<T extends Tables> extends Base<'async', ResultSet, T> {}
