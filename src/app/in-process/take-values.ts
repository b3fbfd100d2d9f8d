import type { LocalQuery, LocalResult } from '../../client/index.ts';
import type { Value } from '../../common/base/index.ts';
import { COLUMN_TYPE, type Statement } from '../../core/engine/index.ts';
import { parameterIndex, tooManyParameters } from '../../core/machine/index.ts';

/**
 * Runs a statement with the query's parameters, and returns its rows as JavaScript values. Throws QuorateError:
 * PARAMETERS, and SQLite's codes.
 */
export function takeValues(statement: Statement, query: LocalQuery): LocalResult {
  bind(statement, query.parameters);
  const rows: Value[][] = [];
  const { rowsMax, bigints } = query;
  let more = rowsMax > 0 && statement.step();
  // The columns are read after the first step, which compiles the statement again if the schema has changed.
  const { names, types } = statement.columns;
  const valueAt = (_name: string, column: number): Value =>
    bigints && statement.type(column) === COLUMN_TYPE.integer
      ? statement.bigint(column)
      : statement.value(column);
  while (more) {
    rows.push(names.map(valueAt));
    more = rows.length < rowsMax && statement.step();
  }
  return { columns: names, columnTypes: types, rows };
}

function bind(statement: Statement, parameters: LocalQuery['parameters']): void {
  statement.bindContext(parameters.context);
  if (parameters.kind === 'named') {
    for (const [name, value] of parameters.values) {
      statement.bind(parameterIndex(statement, name), value);
    }
    return;
  }
  const { values, exact = false } = parameters;
  if (values.length > statement.parameterCount) throw tooManyParameters(values.length, statement);
  values.forEach((value, i) => {
    if (exact && typeof value === 'number') statement.bindDouble(i + 1, value);
    else statement.bind(i + 1, value);
  });
}
