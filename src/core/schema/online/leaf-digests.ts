import { type HashFactory, must, utf8 } from '../../../common/base/index.ts';
import type { InternalSql, Statement } from '../../engine/index.ts';
import type { Leaf } from './copied-pages.ts';
import { runWith } from './run-with.ts';
import type { RowRange, TableTree } from './table-tree.ts';

/** How much of a SHA-256 is stored. */
const DIGEST_BYTES = 16;
/** Most digests that one statement deletes. After a bulk DELETE, one leaf may stand for a great many earlier ones. */
const FORGOTTEN_MAX = 1024n;

/** How the digests of one copy are computed. */
export interface DigestSettings {
  readonly hash: HashFactory;
  readonly salt: string;
}

/**
 * The stored digests of the leaves that are copied, for one batch. Each says that the shadow's rows in a range of rowids
 * are the copy of a leaf with this content. So a leaf that has this digest needs no SQL, whoever has written meanwhile.
 *
 * The ranges never overlap. Call `forget` before any write to the shadow, since a leaf may get its old content back.
 */
export class LeafDigests {
  readonly #sql: InternalSql;
  readonly #tree: TableTree;
  readonly #hash: HashFactory;
  readonly #salt: Uint8Array;
  readonly #find: Statement;
  readonly #insert: Statement;
  readonly #delete: Statement;

  constructor(sql: InternalSql, table: string, tree: TableTree, { hash, salt }: DigestSettings) {
    const compile = (text: string): Statement => must(sql.connection.prepareAsIs(text));
    this.#sql = sql;
    this.#tree = tree;
    this.#hash = hash;
    this.#salt = utf8(salt);
    this.#find = compile(`select 1 from ${table} where high = ?2 and low = ?1 and digest = ?3`);
    this.#insert = compile(`insert or fail into ${table} (low, high, digest) values (?1, ?2, ?3)`);
    const last = `ifnull((select min(high) from ${table} where high >= ?2), ?2)`;
    this.#delete = compile(`delete from ${table} where high in (
      select high from ${table} where high between ?1 and ${last} and low <= ?2 limit ${FORGOTTEN_MAX})`);
  }

  /** Returns the digest of a leaf and its overflow pages. */
  compute({ page, overflow }: Leaf): Uint8Array {
    const hash = this.#hash();
    hash.update(this.#salt);
    for (const each of [page, ...overflow]) hash.update(this.#tree.content(each));
    return hash.digest().subarray(0, DIGEST_BYTES);
  }

  has({ low, high }: RowRange, digest: Uint8Array): boolean {
    return runWith(this.#find, [low, high, digest]);
  }

  /** Call this when a range that was forgotten is copied. */
  add({ low, high }: RowRange, digest: Uint8Array): void {
    runWith(this.#insert, [low, high, digest]);
  }

  /** Deletes the digests whose ranges overlap this one. Returns false if some may be left. */
  forget({ low, high }: RowRange): boolean {
    runWith(this.#delete, [low, high]);
    return this.#sql.connection.changes < FORGOTTEN_MAX;
  }

  release(): void {
    for (const statement of [this.#find, this.#insert, this.#delete]) statement.release();
  }
}
