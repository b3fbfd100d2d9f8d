import type { StatementText } from '../../../client/index.ts';
import type { Value } from '../../../common/base/index.ts';
import type { Insert } from './inserts.ts';

/** All releases of C dqlite accept so many. */
const PARAMETERS_MAX = 255;

/** One statement for several rows, with the lines of the first and the last. */
export interface CombinedInsert extends StatementText {
  readonly firstLine: number;
  readonly lastLine: number;
}

/**
 * Combines consecutive rows that have the same columns. A leader that runs C dqlite needs a round trip for each
 * statement.
 */
export function combined(inserts: readonly Insert[]): CombinedInsert[] {
  const statements: CombinedInsert[] = [];
  for (let next = 0; next < inserts.length;) {
    const first = next;
    const { shape, line, parameters } = inserts[first];
    const values: Value[] = [];
    while (inserts[next]?.shape === shape && next - first < rowsMax(shape.fields.length))
      for (const value of inserts[next++].parameters.values) values.push(value);
    statements.push({
      sql: shape.sqlFor(next - first),
      parameters: { ...parameters, values },
      firstLine: line,
      lastLine: inserts[next - 1].line,
    });
  }
  return statements;
}

/** DEFAULT VALUES inserts only one row. */
function rowsMax(columns: number): number {
  return columns === 0 ? 1 : Math.max(1, Math.floor(PARAMETERS_MAX / columns));
}
