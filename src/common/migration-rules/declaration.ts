import { digestOf } from './manifest.ts';

/**
 * Tells the database which migrations a session's code knows: one manifest digest for each namespace. Requests carry
 * only `id`, the first 32 hexadecimal digits of a SHA-256. The database stores the digests at registration.
 */
export interface Declaration {
  readonly id: string;
  /** Namespace → digest of the manifest. */
  readonly manifests: Readonly<Record<string, string>>;
}

const DECLARATION_DIGITS = 32;

/** Declaration of a session that declares nothing. */
export const UNDECLARED = '';

export function declarationOf(manifests: Readonly<Record<string, string>>): Declaration {
  const sorted = Object.fromEntries(Object.entries(manifests).sort(([a], [b]) => (a < b ? -1 : 1)));
  return { id: digestOf(JSON.stringify(sorted)).slice(0, DECLARATION_DIGITS), manifests: sorted };
}

/**
 * Declaration that admin tools send, because they work with any schema. It is never registered. Every policy lets such
 * a session read, so operators can inspect a database that refuses all other sessions.
 */
export const OPERATOR = declarationOf({}).id;

/** Whether a declaration names no migrations: it is empty, or that of an admin tool. */
export function saysNothing(declaration: string): boolean {
  return declaration === UNDECLARED || declaration === OPERATOR;
}
