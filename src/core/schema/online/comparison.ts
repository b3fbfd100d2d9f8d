import { QuorateError } from '../../../common/base/index.ts';
import type { ComparisonQuery, ComparisonResult } from '../../../common/migration-rules/index.ts';
import type { InternalSql } from '../../engine/index.ts';
import type { ComparedPart } from '../migration/resume-point.ts';
import { IndexKeys } from './index-keys.ts';
import { IN_LIST, type Shadow } from './shadow.ts';
import { ALL_ROWS } from './table-tree.ts';

/** Number of rows that one query compares. */
const ROWS = 10_000;
/** A result with this many differences is incomplete, and the query is repeated. */
const DIFFERENCES_MAX = 2 * ROWS + 1;

export const NOTHING_COMPARED: ComparedPart = { queries: 0, shadows: 0, low: `${ALL_ROWS.low}` };

/** A query for the rowids up to `high`. */
type Query = ComparisonQuery & { readonly high: string };

/**
 * Checks that each shadow and its indexes equal its table (MI17), independently of `TableCopy` and `SortedFill`. The
 * client runs the queries on a reader, so that no writer waits. A difference that a reader finds may be a write that the
 * next batch copies. So it counts only if it is still there when the copy has caught up.
 */
export class Comparison {
  compared: ComparedPart;
  readonly #id: string;
  readonly #shadows: readonly Shadow[];
  #asked: Query | undefined;
  /** The rowids that the reader has returned for `#asked`, as JSON. */
  #suspects: string | undefined;

  /** `id` must differ from that of every other comparison, so that no late result is taken for one of this. */
  constructor(shadows: readonly Shadow[], id: string, compared: ComparedPart) {
    this.#shadows = shadows;
    this.compared = compared;
    this.#id = id;
  }

  get hasPassed(): boolean {
    return this.compared.shadows === this.#shadows.length;
  }

  /** About how many rows are compared. */
  get rows(): number {
    return this.compared.queries * ROWS;
  }

  take(result: ComparisonResult | undefined): void {
    if (result !== undefined && result.id === this.#asked?.id) this.#suspects = result.rowids;
  }

  /** Call this when the copy has caught up. Returns the next query; undefined = none is left. Throws MIGRATION_FAILED. */
  advance(sql: InternalSql): ComparisonQuery | undefined {
    this.#judge(sql);
    if (this.hasPassed) return undefined;
    this.#asked ??= this.#nextQuery(sql);
    return { id: this.#asked.id, sql: this.#asked.sql };
  }

  #judge(sql: InternalSql): void {
    const { queries, shadows, end } = this.compared;
    const shadow = this.#shadows[shadows];
    const suspects = this.#suspects;
    this.#suspects = undefined;
    if (suspects === undefined || this.#asked === undefined) return;
    if (sql.count`select json_array_length(${suspects})` >= DIFFERENCES_MAX) return;
    const missed = sql.first(differing(sql, shadow, IN_LIST), suspects);
    if (missed !== undefined) throw wrongCopy(shadow, `at rowid ${missed[0]}`);
    const { high } = this.#asked;
    this.#asked = undefined;
    this.compared =
      high === end
        ? { ...NOTHING_COMPARED, queries: queries + 1, shadows: shadows + 1 }
        : { queries: queries + 1, shadows, low: `${BigInt(high) + 1n}`, end };
  }

  #nextQuery(sql: InternalSql): Query {
    const shadow = this.#shadows[this.compared.shadows];
    const { low, end = highestRowid(sql, shadow) } = this.compared;
    this.compared = { ...this.compared, end };
    const last = `select cast(_rowid_ as text) from ${shadow.name} where _rowid_ between ?1 and ?2 order by _rowid_ limit 1 offset ${ROWS - 1}`;
    const high = sql.texts(last, BigInt(low), BigInt(end))[0]?.[0] ?? end;
    const found = differing(sql, shadow, `between ${low} and ${high}`);
    return {
      id: `${this.#id} ${shadow.name} ${low}`,
      sql: `with found (id) as (${found} limit ${DIFFERENCES_MAX}) select json_group_array(id) as rowids from found`,
      high,
    };
  }
}

/** Looks at the table too, since the shadow might wrongly lack its last rows. */
function highestRowid(sql: InternalSql, { name, table }: Shadow): string {
  const both = `select max(_rowid_) as id from ${name} union all select max(_rowid_) from ${table}`;
  return sql.texts(`select cast(ifnull(max(id), 0) as text) from (${both})`)[0][0];
}

/** Returns a query for the rowids at which the shadow differs from its table, or lacks an entry in an index. */
function differing(sql: InternalSql, shadow: Shadow, among: string): string {
  const missing = IndexKeys.of(sql, shadow).map((keys) => keys.missing(among));
  return [shadow.differing(among), ...missing].join(' union ');
}

export function wrongCopy({ plan }: Shadow, where: string): QuorateError {
  const why = `the copy of ${plan.old.name} differs from the table ${where}, so it was not used. This is a bug in Quorate: please report it`;
  return new QuorateError('MIGRATION_FAILED', why);
}
