import { PAGE_SIZE_BYTES, QuorateError, sizeText } from '../../../common/base/index.ts';
import { quoteIdentifier } from '../../../common/sql/index.ts';
import type { InternalSql } from '../../engine/index.ts';
import type { Shadow } from './shadow.ts';
import type { ColumnShape } from './table-shape.ts';
import { TableTree } from './table-tree.ts';

/** Number of leaves from which the size of a table is estimated. */
const SAMPLES = 32;
/** Bytes that a row or an index entry takes beside its values. */
const ENTRY_BYTES = 8;
/** Keys that come in no order leave the pages of an index partly empty. */
const INDEX_SLACK = 1.25;
/** Bytes that a row takes in the journal of a sorted fill, for each index. */
const JOURNAL_BYTES = 8;

/** Throws MIGRATION_FAILED if the shadows would not fit into the free pages and the `growth` that is allowed. */
export function checkSpace(sql: InternalSql, shadows: readonly Shadow[], growth: number): void {
  const needed = shadows.reduce((sum, shadow) => sum + estimateBytes(sql, shadow), 0);
  const free = (growth + sql.count('pragma freelist_count')) * PAGE_SIZE_BYTES;
  if (needed <= free) return;
  const tables = shadows.map(({ plan }) => plan.old.name).join(', ');
  const why =
    `copying ${tables} online needs about ${sizeText(Math.ceil(needed))}, but the database has space for only ${sizeText(free)} more: ` +
    "delete some data, or enlarge the disks or the database's size limit";
  throw new QuorateError('MIGRATION_FAILED', why);
}

/** Follows evenly spread paths down the table's b-tree. Each leaf stands for the product of the branchings above it. */
function estimateBytes(sql: InternalSql, { plan, table }: Shadow): number {
  const bytesOf = (columns: readonly ColumnShape[]): string[] => [
    `${ENTRY_BYTES + columns.length}`,
    ...columns.map((column) => {
      return `ifnull(octet_length(${plan.constants.get(column) ?? quoteIdentifier(column.name)}), 0)`;
    }),
  ];
  const sumOf = (columns: readonly ColumnShape[]): string =>
    `(select sum(column1) from (values (${bytesOf(columns).join('), (')})))`;
  const indexes = plan.built.map(
    ({ inputs }) => ` + ${INDEX_SLACK} * ${sumOf(inputs)} + ${JOURNAL_BYTES}`,
  );
  const query = `select total(${sumOf(plan.columns)}${indexes.join('')}) from ${table} where _rowid_ between ?1 and ?2`;
  const tree = new TableTree(sql, plan.old.name);
  let bytes = 0;
  for (let sample = 0; sample < SAMPLES; sample++) {
    let [node, position, weight] = [tree.root, (sample + 0.5) / SAMPLES, 1 / SAMPLES];
    for (let { children } = tree.read(node); children.length > 0; { children } = tree.read(node)) {
      position *= children.length;
      node = children[Math.floor(position)];
      position %= 1;
      weight *= children.length;
    }
    bytes += weight * sql.count(query, node.low, node.high);
  }
  return bytes;
}
