import { columnNames, type Table } from './catalog.ts';
import type { Snapshot } from './snapshot.ts';

const INDEX_KEY = '(indkey::int2[])[:indnkeyatts - 1]';
const listOf = (table: string, numbers: string): string =>
  `array_to_string(${columnNames(table, numbers, 'quote_ident(attname)')}, ', ')`;
const actionOf = (letter: string): string => `case ${letter}
  when 'r' then 'RESTRICT' when 'c' then 'CASCADE' when 'n' then 'SET NULL' when 'd' then 'SET DEFAULT' end`;

/** Constraint triggers are listed with the other triggers. */
const CONSTRAINTS = `
  select conname as name, contype as type, pg_get_constraintdef(oid) as sql,
    ${columnNames('conrelid', 'conkey')} as columns, confrelid as parent, ${columnNames('confrelid', 'confkey')} as "parentColumns",
    actions, condeferred as "isDeferred",
    case contype
      when 'n' then format('NOT NULL %s', own)
      when 'p' then format('PRIMARY KEY (%s)', own)
      when 'u' then format('UNIQUE (%s)', own)
      when 'f' then format('FOREIGN KEY (%s) REFERENCES %s(%s)%s%s', own, confrelid::regclass, ${listOf('confrelid', 'confkey')},
        actions, case when condeferred then ' DEFERRABLE INITIALLY DEFERRED' end)
    end as understood
  from pg_constraint, lateral (select ${listOf('conrelid', 'conkey')} as own,
    concat(' ON UPDATE ' || ${actionOf('confupdtype')}, ' ON DELETE ' || ${actionOf('confdeltype')}) as actions) as parts
  where conrelid = $1 and conparentid = 0 and contype <> 't' order by conname`;

const INDEXES = `
  select relname as name, indisunique as "isUnique", pg_get_indexdef(indexrelid) as sql,
    ${columnNames('indrelid', INDEX_KEY)} as columns,
    array(select option & 1 = 1 from unnest(indoption::int2[]) as option) as descending,
    pg_get_expr(indpred, indrelid) as condition,
    indisvalid and amname in ('btree', 'hash') and indexprs is null as "isPlain",
    exists (select from pg_constraint where conindid = indexrelid and contype = 'u') as "hasConstraint",
    format(' USING %s (%s)%s', amname,
      array_to_string(${columnNames('indrelid', INDEX_KEY, "concat(quote_ident(attname), case indoption[place - 1] & 1 when 1 then ' DESC' end)")}, ', '),
      ' WHERE ' || pg_get_expr(indpred, indrelid)) as understood
  from pg_index join pg_class as c on c.oid = indexrelid join pg_am as a on a.oid = relam
  where indrelid = $1 and not indisprimary and not indisexclusion order by 1`;

export interface Constraint {
  readonly name: string;
  /** p = primary key, u = unique, f = foreign key, n = not null. There are others. */
  readonly type: string;
  readonly sql: string;
  /** What `sql` would be if the fields below said all about the constraint. So a difference shows a clause that we do not know. */
  readonly understood: string | null;
  readonly columns: readonly string[];
  /** The OID of the table that a foreign key refers to; otherwise 0. */
  readonly parent: number;
  readonly parentColumns: readonly string[];
  /** The clauses ON UPDATE and ON DELETE, each after a space. */
  readonly actions: string;
  readonly isDeferred: boolean;
}

export interface Index {
  readonly name: string;
  readonly isUnique: boolean;
  readonly sql: string;
  /** How `sql` would end if the fields below said all about the index. */
  readonly understood: string;
  readonly columns: readonly string[];
  readonly descending: readonly boolean[];
  readonly condition: string | null;
  /** Whether it is a valid index of columns, of a kind that SQLite has too. */
  readonly isPlain: boolean;
  /** Whether it belongs to a UNIQUE constraint. */
  readonly hasConstraint: boolean;
}

export function readConstraints(snapshot: Snapshot, { oid }: Table): Promise<Constraint[]> {
  return snapshot.rows(CONSTRAINTS, oid);
}

export function readIndexes(snapshot: Snapshot, { oid }: Table): Promise<Index[]> {
  return snapshot.rows(INDEXES, oid);
}
