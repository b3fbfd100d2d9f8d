import { digestOf } from './manifest.ts';

/**
 * Tells the database which migrations a session's code knows, as a hash of its list of migrations for each namespace.
 * The database stores these when the instance registers. Requests carry only `id`, their SHA-256 cut to 32 hex digits.
 */
export interface Declaration {
  readonly id: string;
  /** For each namespace, the SHA-256 of the instance's list of migrations (its manifest). */
  readonly manifests: Readonly<Record<string, string>>;
}

const DECLARATION_DIGITS = 32;

/** Declaration id of a session that does not say which migrations its code knows. */
export const UNDECLARED = '';

export function declarationOf(manifests: Readonly<Record<string, string>>): Declaration {
  const sorted = Object.fromEntries(Object.entries(manifests).sort(([a], [b]) => (a < b ? -1 : 1)));
  return { id: digestOf(JSON.stringify(sorted)).slice(0, DECLARATION_DIGITS), manifests: sorted };
}

/**
 * Declaration id that admin tools send instead of naming the migrations they know, since they work with any schema. It
 * needs no registration. Such a session may always read, so operators can inspect a database that refuses all others.
 */
export const OPERATOR = declarationOf({}).id;

/** Whether a session's declaration id names no migrations, because the session sent none or is an admin tool. */
export function declaresNoMigrations(declaration: string): boolean {
  return declaration === UNDECLARED || declaration === OPERATOR;
}
