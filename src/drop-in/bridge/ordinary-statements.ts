import { pragmaTablesIn, withoutInternalTables } from '../../adapters/index.ts';
import { TextCache } from '../../common/base/index.ts';
import { classify, PARAMETERS_MAX, placeholdersOf } from '../../common/sql/index.ts';
import { historyReadBy, historyWrittenBy } from '../guards/index.ts';

/** A statement that the bridge's thread would send as it is, and of which the guards need not know before it runs. */
export interface OrdinaryStatement {
  readonly kind: 'query' | 'write' | 'savepoint';
  readonly parameters: number;
}

const SAVEPOINT_KINDS: ReadonlySet<string> = new Set(['savepoint', 'release', 'rollback to']);
const known = new TextCache<OrdinaryStatement | false>();

/** Returns undefined for all other statements. */
export function ordinaryStatement(sql: string): OrdinaryStatement | undefined {
  let statement = known.get(sql);
  if (statement === undefined) {
    statement = examine(sql);
    known.set(sql, statement);
  }
  return statement || undefined;
}

function examine(sql: string): OrdinaryStatement | false {
  const { kind, isDml } = classify(sql);
  if (SAVEPOINT_KINDS.has(kind)) return { kind: 'savepoint', parameters: 0 };
  if (!isDml && kind !== 'select') return false;
  if ((historyReadBy(sql) ?? historyWrittenBy(sql)) !== undefined) return false;
  if (pragmaTablesIn(sql).length > 0 || withoutInternalTables(sql) !== sql) return false;
  const parameters = Math.min(placeholdersOf(sql).count, PARAMETERS_MAX);
  return { kind: isDml ? 'write' : 'query', parameters };
}
