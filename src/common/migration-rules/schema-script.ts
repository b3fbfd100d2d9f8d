import { QuorateError } from '../base/index.ts';
import {
  type Change,
  changeOf,
  classify,
  firstKeyword,
  firstPlaceholder,
  foldCase,
  isOn,
  sameName,
  splitStatements,
  wordsOf,
} from '../sql/index.ts';
import { bareSqlChecksum } from './checksum.ts';
import { findRebuilds, type Rebuild, recreatedTables } from './rebuilds.ts';

/** What a migration has last set `foreign_keys` and `defer_foreign_keys` to; undefined = it has not. */
export interface KeyPragmas {
  readonly areOn?: boolean;
  readonly areDeferred?: boolean;
}

export interface SchemaScript {
  /** Checksum of the text, ignoring comments and white space. */
  readonly bare: string;
  readonly statements: readonly string[];
  /** Whether the script begins with foreign keys off, because it turns them off or rebuilds a table. */
  readonly foreignKeysOff: boolean;
  /** What the script has said before each statement, by its position. */
  readonly keyPragmas: readonly KeyPragmas[];
  /** Whether it switches legacy_alter_table on anywhere. That counts from its start, on which applied migrations may rely. */
  readonly legacyAlterTable: boolean;
  /** The pragmas to run before each statement, by its position. */
  readonly pragmas: ReadonlyMap<number, readonly string[]>;
  /** All names in the script, in lower case. */
  readonly names: ReadonlySet<string>;
  /** All names in statements that can change rows, such as UPDATE or DROP, in lower case. */
  readonly writes: ReadonlySet<string>;
  /** Tables that are dropped and created again under the same name, in lower case. */
  readonly remade: ReadonlySet<string>;
  readonly definesSchema: boolean;
  readonly rebuilds: readonly Rebuild[];
  /** The tables in `-- quorate: recreate = TABLE`, in lower case. Their rebuilds keep indexes and triggers. */
  readonly recreates: ReadonlySet<string>;
}

/** The first keywords of the statements that change the schema. */
export const DEFINING: ReadonlySet<string> = new Set(['CREATE', 'ALTER', 'DROP']);
/** The first keywords of the statements that can change existing rows. */
export const WRITING: ReadonlySet<string> = new Set([
  'UPDATE',
  'INSERT',
  'REPLACE',
  'DELETE',
  'WITH',
  'ALTER',
  'DROP',
]);
const TRANSACTION = new Set(['BEGIN', 'COMMIT', 'END']);
const SQLITE_TABLES = new Set(['sqlite_sequence', 'sqlite_stat1', 'sqlite_stat3', 'sqlite_stat4']);
/** These pragmas only change how other statements run, so they are kept apart from those. */
const LIFTED_PRAGMAS = new Set(['foreign_keys', 'legacy_alter_table', 'defer_foreign_keys']);

/**
 * Analyses a migration's SQL, and removes BEGIN, COMMIT and `LIFTED_PRAGMAS` from its statements. Quorate
 * begins the transaction itself. A script that `isLenient` may have savepoints, and VACUUM, which is left out. Throws
 * MIGRATION_INVALID.
 */
export function schemaScript(sql: string, isLenient = false): SchemaScript {
  const statements: string[] = [];
  const names = new Set<string>();
  const writes = new Set<string>();
  const dropped = new Set<string>();
  const renamedTo = new Set<string>();
  const remade = new Set<string>();
  const changes = new Map<number, Change>();
  const pragmas = new Map<number, string[]>();
  const keyPragmas: KeyPragmas[] = [];
  let said: KeyPragmas = {};
  let foreignKeysOff = false;
  let legacyAlterTable = false;
  for (const [i, statement] of splitStatements(sql).entries()) {
    const keyword = firstKeyword(statement);
    const words = namesOf(statement);
    for (const word of words) names.add(word);
    if (WRITING.has(keyword)) for (const word of words) writes.add(word);
    // Skip BEGIN, COMMIT and END, and CREATE TABLE for SQLite's own tables, which schema dumps may contain.
    if (TRANSACTION.has(keyword) || createsSqliteTable(statement)) continue;
    if (isLenient && keyword === 'VACUUM' && !words.includes('into')) continue;
    const refusal = isLenient && usesSavepoint(keyword, words) ? undefined : refusalOf(statement);
    if (refusal !== undefined)
      throw new QuorateError('MIGRATION_INVALID', refusal, { statementIndex: i });
    const pragma = keyword === 'PRAGMA' ? classify(statement).pragma : undefined;
    if (pragma !== undefined && LIFTED_PRAGMAS.has(pragma.name)) {
      if (pragma.value === undefined) continue;
      said = keyPragmasAfter(said, statement);
      foreignKeysOff ||= said.areOn === false;
      if (pragma.name === 'legacy_alter_table' && isOn(pragma.value)) legacyAlterTable = true;
      // SQLite ignores foreign_keys in a transaction, and forgets deferred violations when deferring is switched off.
      if (
        pragma.name === 'legacy_alter_table' ||
        (pragma.name === 'defer_foreign_keys' && isOn(pragma.value))
      ) {
        const before = pragmas.get(statements.length) ?? [];
        before.push(statement);
        pragmas.set(statements.length, before);
      }
      continue;
    }
    if (DEFINING.has(keyword)) {
      const change = changeOf(wordsOf(statement));
      changes.set(statements.length, change);
      if (change.kind === 'drop-table') {
        dropped.add(change.table);
      } else if (change.kind === 'create-table' && words[1] === 'table') {
        if (dropped.has(change.table)) remade.add(change.table);
      } else if (change.kind === 'rename-table' && change.schema === 'main') {
        renamedTo.add(change.to);
      }
    }
    keyPragmas.push(said);
    statements.push(statement);
  }
  for (const name of renamedTo) if (dropped.has(name)) foreignKeysOff = true;
  const rebuilds = findRebuilds(changes);
  return {
    bare: bareSqlChecksum(sql),
    statements,
    foreignKeysOff,
    keyPragmas,
    legacyAlterTable,
    pragmas,
    names,
    writes,
    remade,
    definesSchema: changes.size > 0,
    rebuilds,
    recreates: recreatedTables(sql, rebuilds, isLenient),
  };
}

/** Returns the settings that hold after a statement. */
export function keyPragmasAfter(before: KeyPragmas, statement: string): KeyPragmas {
  const { name, value } = classify(statement).pragma ?? {};
  if (value === undefined) return before;
  if (name === 'foreign_keys') return { ...before, areOn: isOn(value) };
  return name === 'defer_foreign_keys' ? { ...before, areDeferred: isOn(value) } : before;
}

/** Returns the names in the option `recreate` that match no rebuild. */
export function unmatchedRecreates({ recreates, rebuilds }: SchemaScript): string[] {
  return [...recreates].filter((name) => !rebuilds.some(({ table }) => table === name));
}

function usesSavepoint(keyword: string, words: readonly string[]): boolean {
  return keyword === 'ROLLBACK' ? words.includes('to') : ['SAVEPOINT', 'RELEASE'].includes(keyword);
}

function refusalOf(statement: string): string | undefined {
  // Parameters are refused, because SQLite would silently bind NULL to them.
  const placeholder = firstPlaceholder(statement);
  return placeholder === undefined
    ? refusalIn(firstKeyword(statement))
    : `a migration cannot have parameters, but this statement has ${placeholder}`;
}

function createsSqliteTable(statement: string): boolean {
  const { kind, target } = classify(statement);
  return kind === 'create' && target?.type === 'table' && SQLITE_TABLES.has(target.name);
}

/** Returns why a statement that begins with this keyword, in capitals, cannot be in a migration; undefined = it can. */
export function refusalIn(keyword: string): string | undefined {
  if (/^(?:ROLLBACK|SAVEPOINT|RELEASE)$/.test(keyword)) {
    return `${keyword} is not allowed: a migration always runs as one transaction`;
  }
  return /^(?:ATTACH|DETACH|VACUUM)$/.test(keyword)
    ? `${keyword} is not allowed in a migration, because it cannot run inside a transaction`
    : undefined;
}

/**
 * Whether a file begins with foreign keys off. With foreign keys on, dropping and recreating a table would delete
 * the referencing rows or set their keys to NULL. That is acceptable only if `mayLoseRows` includes the table.
 */
export function runsWithoutForeignKeys(
  script: SchemaScript,
  mayLoseRows: readonly string[],
): boolean {
  return script.foreignKeysOff || [...script.remade].some((table) => !mayLose(mayLoseRows, table));
}

/** Whether the option `mayLoseRows` names a table, or all with '*'. */
export function mayLose(mayLoseRows: readonly string[], table: string): boolean {
  return mayLoseRows.some((name) => name === '*' || sameName(name, table));
}

const NAMING = new Set(['word', 'number', 'quoted', 'text']);

/**
 * Returns the words, names and numbers of a statement, in lower case and without quotes. String literals are included,
 * because SQLite reads 'p' as a name where it expects a name.
 */
export function namesOf(statement: string): string[] {
  return wordsOf(statement)
    .filter(({ kind }) => NAMING.has(kind))
    .map(({ written }) => foldCase(written));
}
