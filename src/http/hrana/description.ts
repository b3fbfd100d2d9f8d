import type { Database, DatabaseConnection, StatementInfo } from '../../client/index.ts';
import { quorateErrorOf } from '../../common/base/index.ts';
import { classify, descriptionIn, descriptionQuery } from '../../common/sql/index.ts';
import { describeAsSubquery } from '../dqlite/hrana/subquery-description.ts';
import { columnsJson } from './result-text.ts';

/** Describes a pragma that changes a setting of its connection. */
const SETTING: StatementInfo = { readonly: true, parameters: [], columns: [], columnTypes: [] };

/** Returns a description of a statement as JSON, without running it. Throws QuorateError if it has an error. */
export async function describe(
  sql: string,
  database: Database,
  connection: DatabaseConnection | undefined,
): Promise<string> {
  const isOpen = connection?.inTransaction === true;
  const { readonly, parameters, columns, columnTypes } = isOpen
    ? await describedWithin(sql, database, connection)
    : await database.prepare(sql).describe();
  const names = parameters.map((name) => ({ name: name || null }));
  const isExplain = classify(sql).kind === 'explain';
  return `{"params":${JSON.stringify(names)},"cols":${columnsJson(columns, columnTypes)},"is_explain":${isExplain},"is_readonly":${readonly}}`;
}

/** Describes a statement inside an open transaction, whose tables only its own connection sees. */
async function describedWithin(
  sql: string,
  database: Database,
  connection: DatabaseConnection,
): Promise<StatementInfo> {
  if (classify(sql).pragma !== undefined) {
    // Its columns depend on no table, and on the transaction's connection it would take effect.
    return await database
      .prepare(sql)
      .describe()
      .catch((error: unknown) =>
        quorateErrorOf(error)?.code === 'SESSION_STATE' ? SETTING : Promise.reject(error),
      );
  }
  const description = descriptionIn(
    await connection.execute(descriptionQuery(sql), [], { rows: 'indexed' }),
  );
  if (description === undefined) return await describeAsSubquery(sql, connection);
  return {
    ...description,
    columns: description.columns.map(({ name }) => name),
    columnTypes: description.columns.map(({ type }) => type ?? ''),
  };
}
