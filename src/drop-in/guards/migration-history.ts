/* The conventional names under which migrators keep their history. To SQLite that is data like any other. */
import { TextCache } from '../../common/base/index.ts';
import { classify, foldCase, wordsOf } from '../../common/sql/index.ts';

export const USER_VERSION = 'user_version';
const HISTORY =
  /(migrations?(_?(history|log))?|(schema|db|database)_?(versions?|history|changelog)|sequelizemeta)$/;
/** Names with any other prefix, such as `account_migrations`, may be those of ordinary tables. */
const ONLY_HISTORY = /^(_|migration|schema|db|database|sequelize|knex|kysely|typeorm|mikro_orm)/;
const LOCK = /(migrations?|changelog)_?lock$/;
/** Spares all other statements the tokenizer. */
const MAY_NAME_HISTORY = /migration|version|history|changelog|sequelizemeta/i;
/** The longest SQL in `known`, which keeps a repeated query at one lookup. */
const KNOWN_LENGTH_MAX = 8192;
const known = new TextCache<{ readonly history: string | undefined }>();

/** Returns the history that a query reads, if any. */
export function historyReadBy(sql: string): string | undefined {
  const found = known.get(sql);
  if (found !== undefined) return found.history;
  const history = MAY_NAME_HISTORY.test(sql) ? findHistory(sql) : undefined;
  if (sql.length <= KNOWN_LENGTH_MAX) known.set(sql, { history });
  return history;
}

function findHistory(sql: string): string | undefined {
  const { isRead, pragma } = classify(sql);
  if (pragma?.name === USER_VERSION && pragma.value === undefined) return USER_VERSION;
  if (!isRead) return undefined;
  const tables = tablesReadBy(sql);
  return tables.includes('pragma_user_version')
    ? USER_VERSION
    : tables.find((table) => HISTORY.test(table));
}

function tablesReadBy(sql: string): string[] {
  const names = namesIn(sql);
  return names.flatMap((name, at) =>
    name === 'from' || name === 'join' ? (names[at + (names[at + 2] === '.' ? 3 : 1)] ?? []) : [],
  );
}

/** Returns the history that a write changes, if any. */
export function historyWrittenBy(sql: string): string | undefined {
  const { isDml, target, pragma } = classify(sql);
  if (pragma?.name === USER_VERSION) return USER_VERSION;
  const table = foldCase(target?.name ?? '');
  return isDml && HISTORY.test(table) ? table : undefined;
}

export function mayBeOrdinaryTable(history: string): boolean {
  return history !== USER_VERSION && !ONLY_HISTORY.test(history);
}

/** A second CREATE fails or does nothing, and every run of a migrator takes its lock. */
export function isHarmlessTwice(sql: string): boolean {
  const { kind, target } = classify(sql);
  return kind === 'create' || LOCK.test(foldCase(target?.name ?? ''));
}

/** Returns each token of a statement as the name that it would be. SQLite accepts a string as a name too. */
export function namesIn(sql: string): string[] {
  return wordsOf(sql).map(({ written }) => foldCase(written));
}
