import { REBUILT_SUFFIX, type SchemaScript } from '../../../common/migration-rules/index.ts';
import {
  findOutside,
  foldCase,
  isAt,
  quoteIdentifier,
  ROWID_NAMES,
  wordsOf,
} from '../../../common/sql/index.ts';
import type { InternalSql } from '../../engine/index.ts';
import { readCatalog } from './catalog.ts';

/**
 * Returns the copy of `rebuildTable` with the rowids added, and any other statement as it is. A full-text index may refer to
 * the rowids. The generated SQL cannot name them: its checksum is recorded, and only the database knows the old table.
 */
export function keepingRowids(
  sql: InternalSql,
  { recreates }: SchemaScript,
  statement: string,
): string {
  const [table] = recreates;
  if (table === undefined) return statement;
  const head = `insert into ${quoteIdentifier(table + REBUILT_SUFFIX)} (`;
  if (!foldCase(statement).startsWith(head)) return statement;
  const words = wordsOf(statement).filter((_, at, all) => !isAt(all, at, ';'));
  const select = findOutside(words, ['select']);
  const copiesEachRow =
    isAt(words, words.length - 2, 'from') &&
    foldCase(words[words.length - 1].written) === table &&
    !isAt(words, select + 1, 'distinct');
  const { tables } = readCatalog(sql, new Set());
  const [old, fresh] = [tables.get(table), tables.get(table + REBUILT_SUFFIX)];
  if (!copiesEachRow || old === undefined || old.rowid === 'none' || fresh?.rowid !== 'hidden')
    return statement;
  const rowid = ROWID_NAMES.find((name) => !old.columns.has(name) && !fresh.columns.has(name));
  if (rowid === undefined) return statement;
  const { end } = words[select];
  return `${head}${rowid}, ${statement.slice(head.length, end)} ${rowid},${statement.slice(end)}`;
}
