import { failure, matchesDatabase, type RequestFailure } from '../base/index.ts';
import { digestOf } from '../migration-rules/index.ts';

/** What a client may do. It is plain data, so that it can be sent to another thread. */
export interface Rights {
  /** An administrator has a certificate or one of the node's own tokens, or uses a port that asks for neither. */
  readonly holder: 'administrator' | 'token' | 'nobody';
  /** Name or pattern of the databases that a token gives access to. */
  readonly databases: string;
  readonly readOnly: boolean;
  /** Name of the stored token whose share of the node the client uses; '' = the client is not limited to a share. */
  readonly tenant: string;
}

export const ALL_RIGHTS: Rights = {
  holder: 'administrator',
  databases: '*',
  readOnly: false,
  tenant: '',
};
/** Rights of a client before its token is checked. */
export const NO_RIGHTS: Rights = { holder: 'nobody', databases: '', readOnly: true, tenant: '' };

/** What a type of request needs. */
export type Right =
  | 'public'
  /** Any valid token. The answer must leave out what concerns other databases. */
  | 'token'
  /** A token for the request's database. If that is read-only, SQLite refuses the statements that write. */
  | 'read'
  | 'write'
  /** A token for all databases. `monitor` shows no rows, and is granted even while the cluster has no majority. */
  | 'monitor'
  | 'read-all'
  | 'write-all'
  /**
   * Like `read-all`, for the node's own data. It needs no majority: as long as that data has the token, it is from before
   * any revocation.
   */
  | 'read-local'
  /** No stored token is enough. */
  | 'administer';

export interface StoredToken {
  readonly name: string;
  /** SHA-256 of the whole token string, in hexadecimal digits. */
  readonly digest: string;
  /** Name or pattern of the databases that the token gives access to. */
  readonly databases: string;
  readonly readOnly: boolean;
}

export const TOKEN_MISSING = 'an access token is required';
export const TOKEN_INVALID = 'the access token is invalid or has been revoked';
export const STATEMENT_WRITES =
  'the token is read-only, but the statement would write data or change connection state: use a token that can write';
const READ_ONLY = 'the token is read-only, but the request would change something';
const NOT_ALL = "the request needs a token for all databases ('*')";
const NO_TOKEN_SUFFICES =
  'a token does not allow this request: it needs a certificate that the cluster trusts, and no token';

/** Returns the token in the value of an HTTP header `Authorization`. */
export function bearerToken(authorization = ''): string | undefined {
  return /^bearer +(\S+)$/i.exec(authorization)?.[1];
}

/** Returns the rights of the token string `text`, given what is stored under its id; undefined = it is not valid. */
export function rightsOfToken(text: string, stored: StoredToken | undefined): Rights | undefined {
  if (stored === undefined || !isSame(stored.digest, digestOf(text))) return undefined;
  const { name: tenant, databases, readOnly } = stored;
  return { holder: 'token', databases, readOnly, tenant };
}

/** Compares in constant time, so that timing reveals nothing about the stored digest. */
function isSame(one: string, other: string): boolean {
  let difference = one.length ^ other.length;
  for (let i = 0; i < other.length; i++) difference |= one.charCodeAt(i) ^ other.charCodeAt(i);
  return difference === 0;
}

/** Whether the rights cover a database. Given a pattern, whether they cover every database that it matches. */
export function coversDatabase({ holder, databases }: Rights, name: string): boolean {
  return holder === 'administrator' || (holder === 'token' && matchesDatabase(databases, name));
}

/** Returns why the rights do not include `right`; undefined = they do. `database` is that of the request. */
export function whyForbidden(rights: Rights, right: Right, database = ''): string | undefined {
  if (rights.holder === 'administrator' || right === 'public') return undefined;
  if (rights.holder === 'nobody') return TOKEN_MISSING;
  switch (right) {
    case 'token':
      return undefined;
    case 'read':
    case 'write':
      if (!coversDatabase(rights, database))
        return `the token does not give access to the database ${database}`;
      return right === 'write' && rights.readOnly ? READ_ONLY : undefined;
    case 'monitor':
    case 'read-all':
    case 'read-local':
    case 'write-all':
      if (rights.databases !== '*') return NOT_ALL;
      return right === 'write-all' && rights.readOnly ? READ_ONLY : undefined;
    case 'administer':
      return NO_TOKEN_SUFFICES;
  }
}

/** Returns the failure of a request that was not executed, for a reason of `whyForbidden`. */
export function forbidden(why: string): RequestFailure {
  return failure('FORBIDDEN', why, { outcome: 'rolled-back' });
}
