import { columnNames, type Table } from './catalog.ts';
import type { Snapshot } from './snapshot.ts';

/** A UNIQUE constraint is left out, since it also appears as an index. */
const CONSTRAINTS = `
  select conname as name, contype as type, pg_get_constraintdef(oid) as sql,
    ${columnNames('conrelid', 'conkey')} as columns, confrelid as parent, ${columnNames('confrelid', 'confkey')} as "parentColumns",
    confdeltype as "onDelete", confupdtype as "onUpdate", condeferred as "isDeferred"
  from pg_constraint where conrelid = $1 and conparentid = 0 and contype in ('p', 'f', 'c', 'x') order by conname`;

const INDEXES = `
  select relname as name, indisunique as "isUnique", pg_get_indexdef(indexrelid) as sql,
    ${columnNames('indrelid', '(indkey::int2[])[:indnkeyatts - 1]')} as columns,
    array(select option & 1 = 1 from unnest(indoption::int2[]) as option) as descending,
    pg_get_expr(indpred, indrelid) as condition,
    amname in ('btree', 'hash') and indexprs is null and pg_get_indexdef(indexrelid) !~ 'NULLS NOT DISTINCT' as "isPlain"
  from pg_index join pg_class as c on c.oid = indexrelid join pg_am as a on a.oid = relam
  where indrelid = $1 and indisvalid and not indisprimary and not indisexclusion order by 1`;

export interface Constraint {
  readonly name: string;
  /** p = primary key, f = foreign key, c = check, x = exclusion. */
  readonly type: string;
  readonly sql: string;
  readonly columns: readonly string[];
  /** The OID of the table that a foreign key refers to; otherwise 0. */
  readonly parent: number;
  readonly parentColumns: readonly string[];
  /** The letter of an action. */
  readonly onDelete: string;
  readonly onUpdate: string;
  readonly isDeferred: boolean;
}

export interface Index {
  readonly name: string;
  readonly isUnique: boolean;
  readonly sql: string;
  readonly columns: readonly string[];
  readonly descending: readonly boolean[];
  readonly condition: string | null;
  /** Whether it is an index of columns, of a kind that SQLite has too. */
  readonly isPlain: boolean;
}

export function readConstraints(snapshot: Snapshot, { oid }: Table): Promise<Constraint[]> {
  return snapshot.rows(CONSTRAINTS, oid);
}

export function readIndexes(snapshot: Snapshot, { oid }: Table): Promise<Index[]> {
  return snapshot.rows(INDEXES, oid);
}
