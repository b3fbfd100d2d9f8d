import { quoteText } from './quote.ts';

/**
 * The definition of `sqlite_stat1` if only automatic statistics have created it. The comment tells it from a table that
 * the application has asked for, so that dumps and lists of tables can leave it out. An ANALYZE removes the comment.
 */
export const AUTOMATIC_STATISTICS = 'CREATE TABLE sqlite_stat1(tbl,idx,stat/* automatic */)';

/** A condition that is true for the row of that table in `sqlite_schema`. */
export const IS_AUTOMATIC_STATISTICS: string = `(sql IS ${quoteText(AUTOMATIC_STATISTICS)})`;
