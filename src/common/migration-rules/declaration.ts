import { digestOf } from './manifest.ts';

/**
 * What a session declares about its code: the digest of its manifest for each namespace. It travels as 32 hexadecimal
 * digits, the first half of a SHA-256; the database knows the rest from the registration.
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
 * Declaration of an operator's tool, which works with any schema and belongs to no release. Such a session may read
 * under every policy, so operators can inspect a database that refuses everybody else. It is never registered.
 */
export const OPERATOR = declarationOf({}).id;

/** Whether a session declares nothing about any code. */
export function saysNothing(declaration: string): boolean {
  return declaration === UNDECLARED || declaration === OPERATOR;
}
