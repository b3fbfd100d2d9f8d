import { fillPlaceholders, type Query } from 'drizzle-orm';
import type { AnyDatabase, CallOptions, PlainRow, ResultSet } from '../../client/public.ts';
import type { Client, InValue } from '../libsql/index.ts';
import { optionsFor, Result } from '../libsql/results.ts';
import { toStatement, type ValueRules } from '../libsql/statements.ts';
import { correctBatches, type QuerySession } from './raw-rows.ts';

/** The internals of a query that `db.batch` would accept. */
interface Builder {
  _prepare(): ReturnType<QuerySession['prepareQuery']> & { getQuery(): Query };
}

/**
 * Returns `db.live`. Only in a batch do both versions of Drizzle map a result that the query has not fetched itself. So
 * each result passes through a batch of a session from `sessionOn`, whose client answers with that result.
 */
export function liveQueries(
  database: AnyDatabase,
  rules: ValueRules,
  sessionOn: (client: Pick<Client, 'batch'>) => QuerySession,
): (query: Builder, options?: CallOptions) => AsyncIterableIterator<unknown> {
  return (query, options) => {
    // A write would change its own table, and so run for ever.
    if (typeof query?._prepare !== 'function' || 'returning' in query) {
      throw new TypeError(
        'db.live takes a query that reads and has not been awaited or prepared, such as db.select().from(note), db.query.note.findMany() or db.all(sql`…`)',
      );
    }
    // Drizzle's builders change in place, so the query is built only once.
    const prepared = query._prepare();
    const built = prepared.getQuery();
    const values = fillPlaceholders(built.params, {}) as InValue[];
    const { sql, args } = toStatement(rules, built.sql, values);
    const mapResult = async (result: ResultSet<PlainRow>): Promise<unknown> => {
      const session = sessionOn({ batch: async () => [new Result(result, rules.intMode)] });
      correctBatches(session);
      const [mapped] = await session.batch([{ _prepare: () => prepared }]);
      return mapped;
    };
    const mapping = { ...options, ...optionsFor(rules.intMode), mapResult };
    return database.live(sql, args, mapping);
  };
}
