import { foldCase } from '../../../../common/sql/index.ts';
import type { RunningMigration } from '../context.ts';
import type { MigrationCheck } from './check.ts';

/**
 * Reads the AUTOINCREMENT counters before a migration. A rebuild lowers a counter to the highest id that still exists,
 * so running code could meet an id again. If older code goes on, the counters of rebuilt tables are raised to what they were.
 */
export function keptCounters({ sql, before, compatibility }: RunningMigration): MigrationCheck {
  const hasCounters = sql.has`select 1 from pragma_table_info('sqlite_sequence', 'main')`;
  const counters = hasCounters ? sql.rows`select name, seq from main.sqlite_sequence` : [];
  return {
    check(after, tableNames) {
      if (compatibility.entry.kind !== 'expand') return;
      for (const [name, counter] of counters) {
        const old = before.userTables.get(foldCase(String(name)));
        const now = old && after.userTables.get(foldCase(tableNames.get(old.written) ?? old.name));
        if (now === undefined || now.row === old?.row || !now.words.has('autoincrement')) continue;
        const [[highest]] =
          sql.rows`select max(${counter}, ifnull(max(seq), 0)) from main.sqlite_sequence where name = ${now.written}`;
        sql.rows`delete from main.sqlite_sequence where name = ${now.written}`;
        sql.rows`insert into main.sqlite_sequence (name, seq) values (${now.written}, ${highest})`;
      }
    },
  };
}
