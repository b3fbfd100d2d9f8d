import {
  fillRandom,
  hexadecimal,
  isInternalDatabase,
  isNewNameAllowed,
  QuorateError,
  type Random,
} from '../../common/base/index.ts';
import { digestOf } from '../../common/migration-rules/index.ts';
import type { StoredToken } from '../../common/rights/index.ts';
import { NOW_MS } from '../../common/sql/index.ts';
import { invalidArgument } from '../call-errors.ts';
import type {
  BatchStatement,
  CallOptions,
  Cluster,
  Database,
  Row,
  Tokens,
} from '../types/index.ts';

const TABLE = `create table if not exists token (
  name text primary key not null,
  id text not null unique,
  digest text not null,
  databases text not null,
  read_only integer not null,
  created_ms integer not null
) without rowid`;
const ADD = `insert or ignore into token values (?, ?, ?, ?, ?, ${NOW_MS})`;
const LIST = 'select name, databases, read_only, created_ms from token order by name';
const FIND = 'select name, digest, databases, read_only from token where id = ?';
export const EXISTING = 'select id from token where id in (select value from json_each(?))';
const REMOVE = 'delete from token where name = ?';
const ID_BYTES = 8;
const SECRET_BYTES = 32;
/** A token is an id and a secret. Lookup is by id, so the secret is only compared as a checksum, in constant time. */
const TEXT = /^quorate_([0-9a-f]{16})_[0-9a-f]{64}$/;
const NAME = /^[^\p{C}]{1,100}$/u;
/** So few that the query runs on the consensus thread. A token could keep all readers busy to put off its revocation. */
const IDS_PER_QUERY = 32;
const FIND_MS = 5_000;
/** Time limit of each of the two reads of `findQuickly`. Monitoring expects its answer within a second. */
const QUICK_MS = 200;

export interface TokenStore extends Tokens {
  /** Finds a stored token by the id in the token string `text`, if any. The caller must verify `text` by its hash. */
  find(text: string): Promise<StoredToken | undefined>;
  /**
   * Like `find`, but needs no majority: if the leader does not answer at once, it reads the nearest replica, which may
   * not know of a recent revocation.
   */
  findQuickly(text: string): Promise<StoredToken | undefined>;
  /** Returns those of the token strings that are not stored any more. */
  revokedAmong(texts: readonly string[]): Promise<string[]>;
}

/** Tokens that the cluster keeps for the clients of its nodes. */
export function clusterTokens(random: Random, open: () => Database, cluster: Cluster): TokenStore {
  let opened: Database | undefined;
  const database = (): Database => {
    opened ??= open();
    return opened;
  };
  /** Runs a statement that adds or removes a token, and returns whether it changed a row. */
  const change = async (statement: BatchStatement, call?: CallOptions): Promise<boolean> => {
    const [, changed] = await database().batch([TABLE, statement], 'write', call);
    return changed?.rowsAffected === 1;
  };
  /** Queries the token table. Returns no rows if the table is missing because no token was ever added. */
  const rowsOf = async (sql: string, ids: string[], call?: CallOptions): Promise<Row[]> => {
    try {
      // The read is linearizable, since a lagging replica would still accept a revoked token for a moment.
      return await database().query(sql, ids, { consistency: 'linearizable', ...call });
    } catch (error) {
      const isNew = error instanceof QuorateError && /^no such table: token/.test(error.message);
      if (isNew) return [];
      throw error;
    }
  };
  const find = async (text: string, call: CallOptions): Promise<StoredToken | undefined> => {
    const id = idOf(text);
    if (id === undefined) return undefined;
    const [row] = await rowsOf(FIND, [id], call);
    return row && { name: String(row.name), digest: String(row.digest), ...rightsOf(row) };
  };
  /** Whether a pattern fits a possible name. A database from C dqlite may have a name that a new one could not get. */
  const canMatch = async (pattern: string, call?: CallOptions): Promise<boolean> => {
    if (isInternalDatabase(pattern)) return false;
    if (isNewNameAllowed(pattern.replaceAll('*', 'x'))) return true;
    return (await cluster.databases(pattern, call)).length > 0;
  };
  return {
    async add(name, { databases, readOnly = false }, call) {
      if (typeof name !== 'string' || !NAME.test(name)) {
        throw invalidArgument('a token name must have 1 to 100 printable characters');
      }
      if (typeof databases !== 'string' || !(await canMatch(databases, call))) {
        throw invalidArgument(
          "databases must be a valid database name, or one pattern such as 'customer-*'",
        );
      }
      if (typeof readOnly !== 'boolean') throw invalidArgument('readOnly must be true or false');
      const [id, secret] = [ID_BYTES, SECRET_BYTES].map((length) => {
        const bytes = new Uint8Array(length);
        fillRandom(random, bytes);
        return hexadecimal(bytes);
      });
      const text = `quorate_${id}_${secret}`;
      if (await change([ADD, [name, id, digestOf(text), databases, readOnly]], call)) return text;
      const message = `a token named ${name} already exists: remove it first, or choose another name`;
      throw new QuorateError('TOKEN_EXISTS', message);
    },

    async list(call) {
      const rows = await rowsOf(LIST, [], { ...call, consistency: 'linearizable' });
      return rows.map((row) => ({
        name: String(row.name),
        ...rightsOf(row),
        created: new Date(Number(row.created_ms)),
      }));
    },

    find: (text) => find(text, { timeoutMs: FIND_MS }),

    findQuickly: (text) =>
      find(text, { timeoutMs: QUICK_MS }).catch(() =>
        find(text, { timeoutMs: QUICK_MS, consistency: 'local' }),
      ),

    async revokedAmong(texts) {
      const ids = texts.map(idOf);
      const queries = Array.from({ length: Math.ceil(ids.length / IDS_PER_QUERY) }, (_, i) => {
        const part = ids.slice(i * IDS_PER_QUERY, (i + 1) * IDS_PER_QUERY);
        return rowsOf(EXISTING, [JSON.stringify(part)], { timeoutMs: FIND_MS });
      });
      const existing = new Set<unknown>((await Promise.all(queries)).flat().map(({ id }) => id));
      return texts.filter((text) => !existing.has(idOf(text)));
    },

    async remove(name, call) {
      if (await change([REMOVE, [name]], call)) return;
      throw new QuorateError('TOKEN_NOT_FOUND', `there is no token named ${name}`);
    },
  };
}

function idOf(text: string): string | undefined {
  return TEXT.exec(text)?.[1];
}

function rightsOf(row: Row): Pick<StoredToken, 'databases' | 'readOnly'> {
  return { databases: String(row.databases), readOnly: Number(row.read_only) === 1 };
}

export function isClusterToken(text: string): boolean {
  return TEXT.test(text);
}
