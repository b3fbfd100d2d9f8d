import { QuorateError, TextCache } from '../../../common/base/index.ts';
import type { Rename } from '../../../common/sql/index.ts';
import type { ForkStore, Pin } from '../../pages/index.ts';
import { SqlError } from '../nested-query.ts';
import { bytecodeOf, changesSchema } from '../statements/bytecode.ts';
import type { DoubleQuotes } from '../statements/exact-names.ts';
import {
  type Compile,
  executeUnchecked,
  orSqlError,
  type PlainConnection,
} from '../statements/plain-connection.ts';
import type { Statement, WrittenAs } from '../statements/statement.ts';
import { forkOf, OldSchema, withVisibleVersion } from './old-schema.ts';
import { hasUncommittedSchema, privateTablesSql } from './private-tables.ts';
import { RenamedIdentifiers } from './renamed-identifiers.ts';

/** The statements of a connection without private tables. */
const NO_PRIVATE_TABLES = '';

/** Length of the longest statement whose translation is remembered. */
const CACHED_CHARACTERS_MAX = 16 * 1024;

/** The statistics of ANALYZE go by the names of tables. With them, the two helpers could choose other query plans. */
const WITHOUT_STATISTICS = [
  'drop table if exists sqlite_stat1',
  'drop table if exists sqlite_stat4',
];

/** Stands in for a CREATE or DROP statement that has nothing to do. */
export const NO_DEFINITION = 'drop view if exists main.__quorate_nothing';

/** A statement that is valid with the old names. */
export interface Translation {
  readonly written: WrittenAs;
  readonly quotes: DoubleQuotes;
  /** A statement that does the same with the stored names; undefined = none was found. */
  readonly sql: string | undefined;
  /** True if the statement creates, alters or drops something. */
  readonly isDefinition: boolean;
}

interface Helpers {
  readonly fork: ForkStore;
  readonly old: PlainConnection;
  readonly stored: PlainConnection;
  readonly schemas: readonly OldSchema[];
}

/**
 * Rewrites statements with old names for a connection that has the stored ones and cannot load the old ones, because
 * its caller uses both, or its transaction has changed the schema. A rewritten text is accepted only if SQLite compiles
 * it to the same program as it does the original with the old names. Two helper connections do the compiling.
 */
export class Translator {
  readonly words: RenamedIdentifiers;
  readonly #connection: PlainConnection;
  readonly #undone: readonly Rename[];
  #helpers: Helpers | undefined;
  /** Translated texts by their original, for the schema with the cookie `#schema`. */
  readonly #cache = new TextCache<{ readonly sql: string | undefined }>();
  #schema: number | undefined;
  /** The statements that have given the helpers the private tables of the connection. */
  #privateTables = NO_PRIVATE_TABLES;

  constructor(connection: PlainConnection, undone: readonly Rename[]) {
    this.words = new RenamedIdentifiers(undone);
    this.#connection = connection;
    this.#undone = undone;
  }

  /** Returns SQLite's error if the statement is not valid with the old names; undefined if there is no statement. */
  translate(compile: Compile, quotes: DoubleQuotes): Translation | QuorateError | undefined {
    return this.#withHelpers((helpers) => this.#translate(helpers, compile, quotes));
  }

  /**
   * Whether a statement on a table with a renamed column needs more of the connection's private schema than the helpers
   * have, such as an index. That it is not valid with the old names then proves nothing.
   */
  isBlindTo({ sql }: Statement, quotes: DoubleQuotes): boolean {
    const connection = this.#connection;
    if (!connection.hasSessionState && !hasUncommittedSchema(connection)) return false;
    if (!this.words.hasTableOfRenamedColumn(sql)) return false;
    const isBlind = this.#withHelpers(({ stored }) => {
      return orSqlError(() => stored.prepareAsIs(sql, quotes)?.release()) instanceof QuorateError;
    });
    return isBlind === true;
  }

  /** Returns the result of `work`, or SQLite's error about its SQL or about undoing the renames. */
  #withHelpers<T>(work: (helpers: Helpers) => T): T | QuorateError {
    return withVisibleVersion(this.#connection, (pin) => {
      return orSqlError(() => work(this.#upToDate(pin)));
    });
  }

  #upToDate(pin: Pin): Helpers {
    let helpers = this.#loaded(pin);
    const privateTables = this.#readPrivateTables(helpers);
    if (privateTables === this.#privateTables) return helpers;
    if (this.#privateTables !== NO_PRIVATE_TABLES) {
      this.close();
      helpers = this.#loaded(pin);
    }
    this.#cache.clear();
    try {
      for (const helper of [helpers.old, helpers.stored]) executeUnchecked(helper, privateTables);
    } catch (error) {
      this.close();
      throw error;
    }
    this.#privateTables = privateTables;
    // A cached statement may refer to a table that is now hidden.
    for (const schema of helpers.schemas) schema.unload();
    return this.#loaded(pin);
  }

  #readPrivateTables({ stored }: Helpers): string {
    try {
      return privateTablesSql(this.#connection, stored).join(';\n');
    } catch (error) {
      throw error instanceof SqlError ? this.#connection.errorOf(error.code) : error;
    }
  }

  #loaded(pin: Pin): Helpers {
    const fork = this.#helpers?.fork ?? forkOf(this.#connection);
    fork.begin(pin.version, pin);
    const helpers = this.#helpers ?? this.#open(fork);
    if (this.#schema !== pin.version.schema) {
      this.#cache.clear();
      this.#schema = pin.version.schema;
    }
    for (const schema of helpers.schemas) if (!schema.isLoaded()) schema.load();
    return helpers;
  }

  #open(fork: ForkStore): Helpers {
    const old = this.#connection.openHelper(fork);
    try {
      const stored = this.#connection.openHelper(fork);
      const schemas = [
        new OldSchema(old, this.#undone, WITHOUT_STATISTICS),
        new OldSchema(stored, [], WITHOUT_STATISTICS),
      ];
      this.#helpers = { fork, old, stored, schemas };
      return this.#helpers;
    } catch (error) {
      old.close();
      throw error;
    }
  }

  #translate(helpers: Helpers, compile: Compile, allowed: DoubleQuotes): Translation | undefined {
    const exact = orSqlError(() => compile(helpers.old, 'names'));
    if (!(exact instanceof QuorateError)) return exact && this.#rewrite(helpers, exact, 'names');
    if (allowed === 'names') throw exact;
    const lenient = compile(helpers.old, allowed);
    return lenient && this.#rewrite(helpers, lenient, allowed);
  }

  /** Releases the statement, which was compiled with the old names, and returns its translation. */
  #rewrite(helpers: Helpers, statement: Statement, quotes: DoubleQuotes): Translation {
    const { sql, tail } = statement;
    const written = { sql, tail, columnNames: statement.columns.names };
    const isDefinition = statement.changesObjects && !statement.isExplain;
    statement.release();
    if (isDefinition) {
      const isNeeded = changesSchema(helpers.old, sql, quotes);
      return { written, quotes, isDefinition, sql: isNeeded ? undefined : NO_DEFINITION };
    }
    const known = this.#cache.get(sql);
    if (known !== undefined) return { written, quotes, isDefinition, sql: known.sql };
    const found = this.#search(helpers, sql, quotes);
    if (sql.length <= CACHED_CHARACTERS_MAX) this.#cache.set(sql, { sql: found });
    return { written, quotes, isDefinition, sql: found };
  }

  #search({ old, stored }: Helpers, sql: string, quotes: DoubleQuotes): string | undefined {
    const meant = bytecodeOf(old, sql, quotes).join('\n');
    for (const guess of this.words.candidates(sql)) {
      if (orSqlError(() => bytecodeOf(stored, guess, quotes).join('\n')) === meant) return guess;
    }
    return undefined;
  }

  close(): void {
    this.#helpers?.old.close();
    this.#helpers?.stored.close();
    this.#helpers = undefined;
    this.#privateTables = NO_PRIVATE_TABLES;
  }
}
