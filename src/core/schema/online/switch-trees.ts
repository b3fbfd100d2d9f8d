import { assert, must, type Value } from '../../../common/base/index.ts';
import { find, quoteIdentifier, quoteText, wordsOf } from '../../../common/sql/index.ts';
import { executeUnchecked, type InternalSql } from '../../engine/index.ts';
import type { Shadow } from './shadow.ts';
import type { IndexShape, TableShape } from './table-shape.ts';

/** The names of two tables or indexes. */
export type Pair = readonly [string, string];

/**
 * Runs a migration's statements on empty tables, and then gives these the b-trees that were built for them. So SQLite
 * itself writes every definition. The shadows must have caught up, and nothing may have been written since.
 */
export function switchTrees(sql: InternalSql, shadows: readonly Shadow[], run: () => void): void {
  for (const { plan } of shadows) assertIndexes(sql, plan.old);
  const counters = shadows.map((shadow) => counterOf(sql, shadow));
  const parked = shadows.flatMap((shadow) =>
    shadow.plan.old.indexes.map((index) => parkedName(shadow, index)),
  );
  execute(sql, [
    ...shadows.map(({ oldRows }) => `create table ${oldRows} (x)`),
    // Such a table has the same kind of b-tree as an index.
    ...parked.map((name) => `create table ${name} (x primary key) without rowid`),
  ]);
  exchangeRoots(sql, shadows.flatMap(parking));
  run();
  for (const { plan } of shadows) {
    assertIndexes(sql, plan.now);
    assertEmpty(sql, plan.now.name);
  }
  exchangeRoots(sql, shadows.flatMap(filling));
  // A shadow that has only given away its indexes still has rows, which are deleted later like old ones.
  const full = shadows.filter(({ plan }) => plan.kind === 'none');
  exchangeRoots(
    sql,
    full.map(({ name, oldRows }) => [name, oldRows]),
  );
  for (const { name } of shadows) assertEmpty(sql, name);
  const unused = [...parked, ...shadows.map(({ name }) => name)];
  execute(
    sql,
    unused.map((name) => `drop table ${name}`),
  );
  for (const [i, shadow] of shadows.entries()) raiseCounter(sql, shadow, counters[i]);
}

function parkedName({ name, plan }: Shadow, index: IndexShape): string {
  return `${name}_old_${plan.old.indexes.indexOf(index)}`;
}

function parking(shadow: Shadow): Pair[] {
  const { name, indexes } = shadow.plan.old;
  return [
    [name, shadow.oldRows],
    ...indexes.map((index): Pair => [index.name, parkedName(shadow, index)]),
  ];
}

function filling(shadow: Shadow): Pair[] {
  const { now, kind, kept } = shadow.plan;
  const indexes = now.indexes.map((index): Pair => {
    const old = kept.get(index);
    return [index.name, old === undefined ? shadow.indexName(index) : parkedName(shadow, old)];
  });
  return [[now.name, kind === 'none' ? shadow.oldRows : shadow.name], ...indexes];
}

/** An index that the plan does not know would keep a b-tree that no longer fits its table. */
function assertIndexes(sql: InternalSql, { name, indexes }: TableShape): void {
  const found = sql.texts`select name from pragma_index_list(${name}, 'main')`.flat();
  const isSame =
    found.length === indexes.length && indexes.every((each) => found.includes(each.name));
  assert(isSame, `the indexes of ${name} are not those of its online migration's plan`);
}

function assertEmpty(sql: InternalSql, table: string): void {
  const hasRows = sql.has(`select 1 from main.${quoteIdentifier(table)} not indexed`);
  assert(!hasRows, `the switch of an online migration would lose rows of ${table}`);
}

/** Returns the root page of a table or index, and whether its b-tree has keys instead of rowids. */
function treeOf(sql: InternalSql, name: string): { root: Value; hasKeys: boolean } {
  const roots = sql.rows`select rootpage from main.sqlite_schema where rootpage <> 0 and name = ${name}`;
  assert(roots.length === 1, `${name} does not have exactly one b-tree`);
  return { root: roots[0][0], hasKeys: sql.has`select 1 from pragma_index_info(${name}, 'main')` };
}

/** Other connections notice this, because the transaction also creates and drops tables. */
export function exchangeRoots(sql: InternalSql, pairs: readonly Pair[]): void {
  assert(new Set(pairs.flat()).size === 2 * pairs.length, 'a b-tree would get two owners');
  const updates = pairs.flatMap((pair) => {
    const trees = pair.map((name) => treeOf(sql, name));
    assert(trees[0].hasKeys === trees[1].hasKeys, `${pair.join(' and ')} have unlike b-trees`);
    return pair.map((name, i) => {
      return `update main.sqlite_schema set rootpage = ${trees[1 - i].root} where rootpage <> 0 and name = ${quoteText(name)}`;
    });
  });
  sql.connection.withWritableShadowTables(() => {
    try {
      execute(sql, ['pragma writable_schema = on', ...updates]);
    } finally {
      execute(sql, ['pragma writable_schema = reset']);
    }
  });
}

/** The row log need not follow these statements, which leave every logged table in its place. */
function execute({ connection }: InternalSql, statements: readonly string[]): void {
  executeUnchecked(connection, statements.join(';\n'));
}

function counterOf(sql: InternalSql, { plan }: Shadow): Value {
  if (!hasCounter(plan.old)) return 0n;
  return must(
    sql.first`select ifnull(max(seq), 0) from main.sqlite_sequence where name = ${plan.old.name}`,
  )[0];
}

/** Call this after each statement. A rebuild copies no row, but later statements must see the counter as if it had. */
export function countCopiedRows(
  sql: InternalSql,
  shadows: readonly Shadow[],
  statement: string,
): void {
  for (const { name, plan } of shadows) {
    if (plan.filling?.statement !== statement || !hasCounter(plan.now)) continue;
    const highest = `select ifnull(max(_rowid_), 0) from main.${name}`;
    sql.rows(
      `update main.sqlite_sequence set seq = max(seq, (${highest})) where name = ?1`,
      plan.filling.table,
    );
  }
}

/** A rebuild never lowers the AUTOINCREMENT counter. */
function raiseCounter(sql: InternalSql, { plan: { kind, now } }: Shadow, old: Value): void {
  if (kind !== 'rebuild' || !hasCounter(now)) return;
  const highest = `select max(?2, ifnull(max(seq), 0), (select ifnull(max(_rowid_), 0) from main.${quoteIdentifier(now.name)}))
    from main.sqlite_sequence where name = ?1`;
  const [counter] = must(sql.first(highest, now.name, old));
  sql.rows`delete from main.sqlite_sequence where name = ${now.name}`;
  sql.rows`insert into main.sqlite_sequence (name, seq) values (${now.name}, cast(${counter} as integer))`;
}

function hasCounter({ definition }: TableShape): boolean {
  return find(wordsOf(definition), ['autoincrement']) >= 0;
}
